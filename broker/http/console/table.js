// Tables with a filter and pages. Columns are [title, cell(row), class].
import {addressWith, button, count, el, muted} from "./ui.js";

const MAIN_ROWS = 100;
const PART_ROWS = 25;

export const tableRow = (columns, row) =>
  el("tr", {}, columns.map(([, cell, kind = ""]) => el("td", {class: kind}, cell(row))));
export const tableHead = columns =>
  el("thead", {}, el("tr", {}, columns.map(([title, , kind = ""]) => el("th", {class: kind}, title))));

/** Figures and buttons would match by accident. */
const textOf = (columns, row) => columns
  .filter(([title, , kind]) => title && kind !== "number")
  .map(([, cell]) => el("span", {}, cell(row)).textContent).join("\n").toLowerCase();

/**
 * The address keeps the filter and the page, so that they outlast a refresh, unless the table `isTemporary`.
 * Where a page has several tables, each has the name of its `part`. `body(columns, rows)` builds the rows.
 */
export function table(columns, rows, empty, {part, isTemporary, body} = {}) {
  if (rows.length === 0) return muted(empty);
  const [filterName, pageName] = ["filter", "page"].map(name => part ? `${part}_${name}` : name);
  const query = () => new URLSearchParams(isTemporary ? "" : location.hash.split("?")[1]);
  const filter = el("input", {name: filterName, type: "search", value: query().get(filterName) ?? ""});
  const pager = el("span", {class: "tools"}), content = el("table");
  const size = part ? PART_ROWS : MAIN_ROWS;
  let texts;

  function show(wantedPage) {
    const words = filter.value.toLowerCase().match(/\S+/g) ?? [];
    if (words.length) texts ??= rows.map(row => textOf(columns, row));
    const matches = rows.filter((_, i) => words.every(word => texts[i].includes(word)));
    const pages = Math.ceil(matches.length / size);
    const page = Math.max(Math.min(Math.floor(wantedPage) || 1, pages), 1);
    const first = (page - 1) * size, shown = matches.slice(first, first + size);
    const turn = (text, to) => Object.assign(button(text, () => change(to), "small"), {disabled: to < 1 || to > pages});
    const extent = `${count(first + 1)}–${count(first + shown.length)} of ${count(matches.length)}`;
    pager.replaceChildren(muted(pages ? extent : "No row matches."),
                          ...pages > 1 ? [turn("Previous", page - 1), turn("Next", page + 1)] : []);
    content.replaceChildren(tableHead(columns),
      ...body?.(columns, shown) ?? [el("tbody", {}, shown.map(row => tableRow(columns, row)))]);
  }

  function change(page) {
    if (!isTemporary) history.replaceState(null, "", addressWith(query(), {[filterName]: filter.value, [pageName]: page}));
    show(page);
  }

  filter.addEventListener("input", () => change(1));
  show(query().get(pageName));
  return [el("div", {class: "spread"}, el("label", {class: "filter"}, "Filter", filter), pager), content];
}
