// The conditions of the brokers, and their runbooks.
import {get} from "./api.js";
import {table} from "./table.js";
import {badge, card, el, heading, link, muted, pathOf} from "./ui.js";

export const conditionTable = conditions => table([
  ["Condition", row => badge("warn", row.condition)],
  ["Cause", row => `Broker ${row.broker} ${row.cause}`],
  ["", row => link("Runbook", "runbooks", row.condition)],
], conditions, "", {part: "conditions"});

/** A link becomes its text and its page, because the broker has only a part of the manual. */
const inline = text => text
  .replace(/\[([^\]]+)\]\(([^)#]*)[^)]*\)/g, (_, label, page) => page ? `${label} (${page.replace("../", "")})` : label)
  .split(/(`[^`]+`|\*\*.+?\*\*)/s)
  .map((piece, i) => i % 2 === 0 ? piece
    : piece[0] === "`" ? el("code", {}, piece.slice(1, -1)) : el("strong", {}, inline(piece.slice(2, -2))));

function block(text) {
  if (text.startsWith("<!--")) return null;
  if (text.startsWith("#")) return el("h2", {}, inline(text.replace(/^#+ /, "")));
  if (text.startsWith("|")) {
    const [titles, , ...rows] = text.split("\n").map(line => line.split(/(?<!\\)\|/).slice(1, -1).map(inline));
    const row = tag => cells => el("tr", {}, cells.map(cell => el(tag, {}, cell)));
    return el("table", {}, row("th")(titles), rows.map(row("td")));
  }
  const [before, ...items] = text.split(/^(?:-|\d+\.) /m);
  const list = items.map(item => el("li", {}, inline(item)));
  return [el("p", {}, inline(before)), parseInt(text) ? el("ol", {start: parseInt(text)}, list) : el("ul", {}, list)];
}

/** As much Markdown as the runbooks use. */
const markdown = text => text.split(/^ *```.*\n/m).map((piece, i) =>
  i % 2 ? el("pre", {class: "data"}, piece) : piece.trim().split(/\n{2,}/).map(block));

export async function runbook(query, condition) {
  const found = await get(pathOf("runbooks", condition));
  return [heading(found.meaning, muted(found.runbook)), card(null, markdown(found.markdown))];
}
