// The records of one partition, from an offset or a time.
import {get} from "./api.js";
import {RECORD_COLUMNS, recordRows} from "./record_view.js";
import {table} from "./table.js";
import {badge, card, count, el, form, heading, input, link, millisecondsOf, muted, navigate, pathOf,
        timeInput} from "./ui.js";

const PAGE_RECORDS = 50;

function seekForm(query, addressOf) {
  const offset = input("From offset", "offset", {type: "number", min: 0, placeholder: "newest", value: query.get("offset") ?? ""});
  const at = timeInput("Or from time", "time", query.get("time"));
  offset.control.addEventListener("input", () => { at.control.value = ""; });
  at.control.addEventListener("input", () => { offset.control.value = ""; });
  const seek = values => values.time ? {time: millisecondsOf(values.time)} : values.offset ? {offset: values.offset} : {};
  return form(values => navigate(addressOf({partition: values.partition, ...seek(values)})),
    input("Partition", "partition", {type: "number", min: 0, required: "", value: query.get("partition") ?? 0}),
    offset, at, el("button", {}, "Show"));
}

function recordTable(page, addressOf) {
  const first = page.records[0]?.offset ?? page.next;
  const from = (text, offset, isEnabled) =>
    isEnabled ? el("a", {href: addressOf({partition: page.partition, offset})}, text) : muted(text);
  return [
    el("p", {class: "spread"},
       from("Older", Math.max(first - PAGE_RECORDS, page.start), first > page.start),
       muted(`The log starts at ${count(page.start)} and ends before ${count(page.end)}`),
       from("Newer", page.next, page.next < page.end)),
    table(RECORD_COLUMNS, page.records.map(record => ({...record, partition: page.partition})),
          "There are no records at this position.",
          {isTemporary: true, body: (columns, shown) => shown.map(record => recordRows(page.topic, columns, record))}),
  ];
}

export async function records(query, topic) {
  const path = pathOf("topics", topic, "records");
  const addressOf = parameters => `#/${path}?${new URLSearchParams(parameters)}`;
  const content = await get(`${path}?${query}`).then(
    page => recordTable(page, addressOf), error => [badge("error"), error.message]);
  return [heading(["Records of ", link(topic, "topics", topic)], link("Search all partitions", "topics", topic, "search")),
          card(null, seekForm(query, addressOf)), card(null, content)];
}
