// Elements and formats. Strings only ever become text nodes, so no name or record can be markup.

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children.flat(Infinity).filter(child => child !== null && child !== undefined));
  return element;
}

export const el = (tag, attributes = {}, ...children) =>
  fill(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

export const pathOf = (...segments) => segments.map(encodeURIComponent).join("/");
export const link = (text, ...segments) => el("a", {href: `#/${pathOf(...segments)}`}, text);
export const muted = text => el("span", {class: "muted"}, text);
export const card = (title, ...children) =>
  el("section", {}, title ? el("h2", {}, title) : null, children);
export const tiles = entries => el("div", {class: "columns"}, entries.map(([title, figure]) =>
  el("section", {}, muted(title), el("div", {class: "figure"}, figure))));
export const heading = (title, ...tools) =>
  el("div", {class: "spread"}, el("h1", {}, title), el("span", {class: "tools"}, tools));

export function button(text, onClick, kind = "") {
  const element = el("button", {type: "button", class: kind}, text);
  element.addEventListener("click", onClick);
  return element;
}

export const input = (label, name, attributes = {}) => el("label", {}, label, el("input", {name, ...attributes}));

/** Its value is in UTC. `milliseconds` is a parameter of the address, or null. */
export function timeInput(label, name, milliseconds) {
  const date = new Date(Number(milliseconds || NaN));
  return input(`${label} (UTC)`, name,
               {type: "datetime-local", step: "any", value: isNaN(date) ? "" : date.toISOString().slice(0, -1)});
}
export const millisecondsOf = timeValue => timeValue && Date.parse(`${timeValue}Z`);

/** `options` are [value, text]. */
export const select = (label, name, options, chosen) => el("label", {}, label, el("select", {name},
  options.map(([value, text = value]) => el("option", value === chosen ? {value, selected: ""} : {value}, text))));

/** `onSubmit` gets the values of the named fields. */
export function form(onSubmit, ...children) {
  const element = el("form", {}, children);
  element.addEventListener("submit", event => {
    event.preventDefault();
    const fields = [...element.elements].filter(field => field.name);
    onSubmit(Object.fromEntries(fields.map(field => [field.name, field.value])));
  });
  return element;
}

/** The address of this page with some parameters changed. */
export const addressWith = (query, changes) =>
  `${location.hash.split("?")[0] || "#/"}?${new URLSearchParams({...Object.fromEntries(query), ...changes})}`;

/** Loads the page again if it is shown already. */
export function navigate(address) {
  if (address === location.hash) dispatchEvent(new Event("hashchange"));
  location.hash = address;
}

export const pause = milliseconds => new Promise(resolve => setTimeout(resolve, milliseconds));

const TONES = {
  good: ["healthy", "alive", "in_sync", "stable", "balanced", "allow", "done", "promoted"],
  accent: ["leader", "controller", "copying", "balancing", "learner", "running", "decoded"],
  warn: ["degraded", "behind", "rebalancing", "queued", "waiting", "paused", "draining", "leaving",
         "starting", "rebuilding", "warn", "failed-over"],
  bad: ["unavailable", "unreachable", "offline", "lost", "faulty", "no_leader", "error", "deny"],
};

export function badge(state, text = state.replaceAll("_", " ")) {
  const tone = Object.keys(TONES).find(name => TONES[name].includes(state)) ?? "";
  return el("span", {class: `badge ${tone}`}, text);
}

export const notice = (tone, title, text) => text ? el("p", {class: "lines"}, badge(tone, title), text) : null;

export const count = value => value?.toLocaleString("en-US") ?? "-";

export function bytes(value) {
  if (value === null || value === undefined) return "-";
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), units.length - 1);
  return `${(value / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power]}`;
}

export function duration(milliseconds) {
  if (milliseconds === null || milliseconds === undefined) return "-";
  const [size, unit] = [[86400e3, "d"], [3600e3, "h"], [60e3, "min"]].find(([size]) => milliseconds >= 2 * size) ?? [1e3, "s"];
  return `${Math.floor(milliseconds / size)} ${unit}`;
}

/** The stored value of a topic setting, and what it amounts to. */
export function settingValue(name, value) {
  const number = Number(value);
  const isUnlimited = number >= 2 ** 63 || (number === -1 && name.startsWith("retention."));
  const inTime = () => number < 1000 ? `${number} ms` : duration(number);
  const meaning = isUnlimited ? "unlimited" : !(number > 0) ? null
    : name.endsWith(".ms") ? inTime() : name.endsWith(".bytes") ? bytes(number) : null;
  return meaning ? [value, " ", muted(`(${meaning})`)] : value;
}

export function time(milliseconds) {
  const date = new Date(milliseconds);
  const text = isNaN(date) ? String(milliseconds) : date.toISOString().replace("T", " ");
  return el("span", {class: "nowrap"}, text);
}

/** `points` are [time in ms, value], oldest first. The chart ends at the newest. */
export function chart(title, points, format, tone, spanMs) {
  const peak = Math.max(0, ...points.map(([, value]) => value));
  const [newest, current] = points.at(-1) ?? [0, null];
  const width = Math.min(Math.max(newest - (points[0]?.[0] ?? 0), 20000), spanMs);
  const line = points.map(([at, value]) =>
    [100 - 100 * (newest - at) / width, 99 - 92 * value / (peak || 1)]);
  const area = line.length ? [[line[0][0], 100], ...line, [100, 100]] : [];
  return el("section", {},
    el("div", {class: "spread"}, el("h2", {}, title),
       el("span", {class: "figure"}, current === null ? "-" : format(current))),
    svg("svg", {class: `chart ${tone}`, viewBox: "0 0 100 100", preserveAspectRatio: "none",
                role: "img", "aria-label": title},
        svg("polygon", {points: area.join(" ")}), svg("polyline", {points: line.join(" ")})),
    el("div", {class: "spread muted"}, el("span", {}, `last ${Math.round(width / 1000)} s`),
       el("span", {}, `peak ${format(peak)}`)));
}
