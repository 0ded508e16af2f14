// One row for each record, which opens to the full width.
import {get} from "./api.js";
import {bytesOf, hex, summaryOf, viewsOf} from "./field_views.js";
import {tableRow} from "./table.js";
import {badge, button, bytes, el, muted, pathOf, time} from "./ui.js";

const MAX_SAVED_BYTES = 16 << 20;
const MAX_SHOWN_BYTES = 1 << 20;

function download(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, {type: "application/octet-stream"}));
  el("a", {href, download: name}).click();
  URL.revokeObjectURL(href);
}

async function readRecord(topic, {partition, offset}, field_bytes) {
  const query = new URLSearchParams({partition, offset, limit: 1, field_bytes});
  const [record] = (await get(`${pathOf("topics", topic, "records")}?${query}`)).records;
  if (record?.offset !== offset) throw new Error("the record is no longer in the log");
  if (record.error) throw new Error(record.error);
  return record;
}

const readField = async (topic, record, name, size) => (await readRecord(topic, record, size))[name];

async function saveField(topic, record, name) {
  const field = await readField(topic, record, name, MAX_SAVED_BYTES);
  if (field.truncated) throw new Error(`the ${name} is too large`);
  download(`${topic}-${record.partition}-${record.offset}${name === "key" ? "-key" : ""}.bin`, [bytesOf(field)]);
}

const isIncomplete = record => record.headers.length < record.header_count ||
  [record.key, record.value, ...record.headers.flatMap(Object.values)].some(field => field?.truncated);

function lineFields({key, value}) {
  const encoding = field => field?.encoding === "base64" ? "base64" : undefined;
  return {key: key?.data ?? null, key_encoding: encoding(key), value: value?.data ?? null, encoding: encoding(value)};
}

/**
 * Whole records, oldest first, as `strandlog produce --format jsonl` reads them. That would commit the records
 * of open and aborted transactions, so they are left out. Returns their number.
 */
export async function downloadRecords(topic, records) {
  const lines = [];
  for (const shown of records.filter(record => !record.transaction).sort((a, b) => a.partition - b.partition || a.offset - b.offset)) {
    const {partition, offset} = shown;
    const record = isIncomplete(shown) ? await readRecord(topic, shown, MAX_SAVED_BYTES) : shown;
    if (isIncomplete(record)) throw new Error(`${partition}/${offset} is too large to download: use strandlog cat -o jsonl`);
    const timestamp = record.timestamp_ms >= 0 ? new Date(record.timestamp_ms).toJSON() : null;
    lines.push(`${JSON.stringify({topic, partition, offset, timestamp, ...lineFields(record), headers: record.headers.map(lineFields)})}\n`);
  }
  download(`${topic}.jsonl`, lines);
  return records.length - lines.length;
}

function summary(field) {
  if (field === null) return muted("null");
  if (field.bytes === 0) return muted("empty");
  const {line, label} = summaryOf(field);
  return [label && badge(field.decoded ? "decoded" : label, label), label && " ", line];
}

/** Most 64-bit integers look as if they had a schema ID. */
const mayBeInteger = field => field.bytes === 8;

function schemaNote(field) {
  const {schema_id, schema_guid, schema_type, decoded, decode_error} = field;
  if (decoded) return badge("decoded", `${schema_type.toLowerCase()} schema ${schema_guid ?? schema_id}`);
  if (mayBeInteger(field)) return decode_error && muted(`Probably an integer (${decode_error})`);
  if (decode_error) return [badge("warn", "not decoded"), decode_error];
  return schema_id && muted(`It may have schema ${schema_id}. Set schema.registry.url to decode it.`);
}

/** `name` is "key" or "value". */
function fieldPanel(topic, record, name) {
  let field = record[name];
  if (field === null) return el("h3", {}, name, " ", muted("null"));
  const panel = el("div", {class: name}), problem = el("p", {role: "alert"});
  const action = (text, run) => button(text, () => run().catch(error => { problem.textContent = error.message; }), "small");

  function show(chosen) {
    const views = viewsOf(field);
    const view = views[chosen] ? chosen : summaryOf(field).view;
    const isDecoded = view === "JSON" && field.decoded;
    const isCut = isDecoded ? field.decoded_truncated : field.truncated;
    const tab = one => Object.assign(button(one, () => show(one), "small"), {disabled: !views[one], ariaPressed: one === view});
    const showMore = async () => {
      field = await readField(topic, record, name, MAX_SHOWN_BYTES);
      show(view);
    };
    const text = views[view]();
    panel.replaceChildren(
      el("div", {class: "spread"},
         el("span", {}, el("h3", {}, name), " ", muted(bytes(field.bytes)), " ", schemaNote(field)),
         el("span", {class: "tools"},
            isCut ? badge("warn", isDecoded ? "first part" : `first part of ${bytes(field.bytes)}`) : null,
            isCut && field === record[name] ? action("Show more", showMore) : null,
            el("span", {class: "tabs"}, Object.keys(views).map(tab)),
            navigator.clipboard && action("Copy", () => navigator.clipboard.writeText(view === "Hex" ? hex(bytesOf(field)) : text)),
            action(`Save ${name}`, () => saveField(topic, record, name)))),
      el("pre", {class: "data"}, text), problem);
  }

  show();
  return panel;
}

function headerPanel({headers, header_count}) {
  if (header_count === 0) return null;
  const more = header_count - headers.length;
  return el("div", {}, el("h3", {}, "headers"), el("div", {class: "data"},
    headers.map(({key, value}) => el("div", {}, summary(key), ": ", summary(value), value?.truncated ? "…" : null)),
    more > 0 ? muted(`and ${more} more`) : null));
}

const isGap = record => record.error || record.marker;
const unlessGap = cell => record => isGap(record) ? null : cell(record);

function valueCell({error, marker, transaction, value}) {
  if (error) return [badge("error", "unreadable"), error];
  if (marker) return badge("internal", `${marker} marker`);
  return [transaction && badge("warn", `${transaction} transaction`), " ",
          value?.decode_error && !mayBeInteger(value) ? badge("warn", "not decoded") : null, summary(value)];
}

export const RECORD_COLUMNS = [
  ["Offset", record => record.offset, "number"],
  ["Timestamp (UTC)", unlessGap(record => time(record.timestamp_ms))],
  ["Key", unlessGap(record => summary(record.key)), "line key"],
  ["Value", valueCell, "line value"],
  ["Headers", unlessGap(record => record.header_count || null), "number"],
  ["Size", unlessGap(record => bytes(record.value?.bytes)), "number"],
];

/** A tbody for a record that has a `partition`. */
export function recordRows(topic, columns, record) {
  const row = tableRow(columns, record), body = el("tbody", {class: isGap(record) ? "gap" : "record"}, row);
  if (isGap(record)) return body;
  const toggle = () => {
    row.ariaExpanded = !row.nextSibling;
    if (row.nextSibling) return row.nextSibling.remove();
    body.append(el("tr", {}, el("td", {class: "details", colspan: columns.length},
      fieldPanel(topic, record, "key"), fieldPanel(topic, record, "value"), headerPanel(record))));
  };
  Object.assign(row, {tabIndex: 0, ariaExpanded: false});
  row.addEventListener("click", ({target}) => !target.closest("a") && getSelection().isCollapsed && toggle());
  row.addEventListener("keydown", ({target, key}) => target === row && key === "Enter" && toggle());
  return body;
}
