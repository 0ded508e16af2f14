// The ways to read a key, a value or a header of the JSON API, as plain strings.

const MAX_INDENT = 16;
const HEX_ROW = 16;
const STRING = /"[^"\\]*(?:\\[^][^"\\]*)*"?/g;  // a truncated field can end inside one
const TOKEN = new RegExp(String.raw`${STRING.source}|\{\s*\}|\[\s*\]|[{}[\],:]|\s+`, "g");

export const bytesOf = ({data, encoding}) =>
  encoding === "utf8" ? new TextEncoder().encode(data) : Uint8Array.from(atob(data), letter => letter.charCodeAt(0));

function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Only strings are parsed: parsing it all would round large numbers and drop repeated keys. */
const withoutEscapes = json => json.replace(STRING, string => JSON.stringify(parse(string)) ?? string);

function indent(json) {
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(Math.max(depth, 0), MAX_INDENT))}`;
  return json.replace(TOKEN, token => {
    switch (token) {
      case "{": case "[": ++depth; return token + newLine();
      case "}": case "]": --depth; return newLine() + token;
      case ",": return token + newLine();
      case ":": return ": ";
      default: return token.trim();
    }
  });
}

/** Undefined if it is not JSON. The broker decides the form, and its search finds each of these views. */
const jsonOf = field => field.form === "json" ? field.decoded ?? withoutEscapes(field.data) : undefined;

export const hex = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join(" ");

function hexDump(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += HEX_ROW) {
    const row = bytes.subarray(at, at + HEX_ROW);
    const letters = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    lines.push(`${at.toString(16).padStart(8, "0")}  ${hex(row).padEnd(3 * HEX_ROW)} ${letters}`);
  }
  return lines.join("\n");
}

/** Control characters become their Unicode pictures. */
const visible = text => text.replace(/[\0-\x08\v\f\x0e-\x1f]/g, letter => String.fromCharCode(0x2400 + letter.charCodeAt(0)));

/** By name, a function that returns the text, or false if the view does not apply. */
export function viewsOf(field) {
  const json = jsonOf(field);
  return {
    JSON: json !== undefined && (() => indent(json)),
    Text: () => visible(new TextDecoder().decode(bytesOf(field))),
    Hex: () => hexDump(bytesOf(field)),
    Integer: field.integer !== undefined && (() => field.integer),
  };
}

/** The name of the most likely view, the field in one line, and a `label` unless that is its own text. */
export function summaryOf(field) {
  const json = jsonOf(field);
  if (json !== undefined) return {view: "JSON", line: json, label: field.schema_type?.toLowerCase()};
  if (field.form === "text") return {view: "Text", line: visible(field.data)};
  if (field.form === "integer") return {view: "Integer", line: field.integer, label: `int${8 * field.bytes}`};
  return {view: "Hex", line: hex(bytesOf(field).subarray(0, 1024)), label: "hex"};
}
