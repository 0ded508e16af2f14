// The pages about links.
import {get} from "./api.js";
import {table} from "./table.js";
import {badge, bytes, card, count, heading, link, notice, pathOf, tiles} from "./ui.js";

const lag = row => row.lag === null ? "unknown" : count(row.lag);
const behind = row => `${(row.lag_ms / 1000).toFixed(1)} s`;
const state = row => row.problems.length ? badge("error", `${row.state}, with problems`) : badge(row.state);
const PROGRESS = [
  ["Partitions", row => count(row.partitions)], ["Size", row => bytes(row.bytes)],
  ["Lag in offsets", lag], ["Behind by", behind],
];

export async function links() {
  const found = await get("links");
  return [heading("Links"), card(null, table([
    ["Link", row => link(row.link, "links", row.link)], ["Source", row => row.source], ["State", state], ...PROGRESS,
  ], found.links, "There is no link. `strandlog migrate` and `strandlog link create` copy another cluster."))];
}

export async function oneLink(query, name) {
  const found = await get(pathOf("links", name));
  return [
    heading(`Link ${name}`, state(found)),
    tiles([["Source", found.source], ["Lag in offsets", lag(found)], ["Behind by", behind(found)], ["Groups", count(found.groups)]]),
    card("Read-only topics",
      notice("error", "problems", [...found.problems, ...found.waits].join("\n")),
      notice("warn", "notes", found.notes.join("\n")),
      table([["Topic", row => link(row.topic, "topics", row.topic)], ...PROGRESS], found.topics, "There are none.")),
  ];
}
