// Saves the rows of a view as CSV or JSON Lines, in the bytes that lockstep export writes.

import { failure } from "./api.js";
import { needsGuard, textual } from "./cells.js";
import { ask } from "./dialog.js";
import { h, download, field, number, plural, size } from "./dom.js";
import { write } from "./exact.js";
import { query, scanOf, viewOf } from "./tableview.js";

// The file is built in the tab's memory.
const mostRows = 100000, mostBytes = 100e6, mostRequests = 500, requestRows = 2000;

function byCodePoints(a, b) {
  let i = 0;
  while (i < a.length && a[i] === b[i]) i++;
  return (a.codePointAt(i) ?? -1) - (b.codePointAt(i) ?? -1);
}

// json sorts names as the node does. JavaScript would put those that are numbers first.
function json(v) {
  if (v === null || typeof v !== "object") return write(v);
  return Array.isArray(v) ? `[${v.map(json)}]` : `{${Object.keys(v).sort(byCodePoints).map(name => write(name) + ":" + json(v[name]))}}`;
}

const isGuarded = (value, type) => textual({ type }) && value !== null && needsGuard(value);

function csvField(value, type) {
  if (value === null) return "";
  const text = typeof value === "string" && type !== "json" ? value : json(value);
  const safe = isGuarded(value, type) ? "'" + text : text;
  return /^$|[\0-\x1f",;|]|^[\p{White_Space}\ufeff]|\p{White_Space}$|^\\\.$/u.test(text) ? `"${safe.replaceAll('"', '""')}"` : safe;
}

const formats = {
  csv: { type: "text/csv", head: columns => columns.map(c => c.name) + "\r\n", line: (columns, row) => columns.map(c => csvField(row[c.name], c.type)) + "\r\n" },
  jsonl: { type: "application/x-ndjson", head: () => "", line: (columns, row) => `{${columns.map(c => `"${c.name}":${json(row[c.name])}`)}}\n` },
};

// collect reads all pages at one revision. It returns null if the dialog was closed.
async function collect(view, format, tell) {
  const { table } = view, body = scanOf(view);
  const columns = [...table.key, ...table.columns.map(c => c.name).filter(c => !table.key.includes(c)).sort()].map(table.column);
  const file = { parts: [format.head(columns)], rows: 0, bytes: 0, guarded: 0 };
  for (let i = 0; i < mostRequests && file.rows < mostRows && file.bytes < mostBytes; i++) {
    const answer = await query(table.group, body, { limit: Math.min(requestRows, mostRows - file.rows), after: file.next, at_revision: file.revision });
    const part = new Blob(answer.result.map(row => format.line(columns, row)));
    file.parts.push(part);
    if (format === formats.csv) file.guarded += answer.result.flatMap(row => columns.filter(c => isGuarded(row[c.name], c.type))).length;
    Object.assign(file, { rows: file.rows + answer.result.length, bytes: file.bytes + part.size, next: answer.next, revision: answer.revision });
    if (!tell(`${plural(file.rows, "row")} so far`)) return null;
    if (!file.next) break;
  }
  return file;
}

/** exportView asks for the format, and saves all pages of the view that the settings describe. */
export function exportView(table, settings) {
  const command = `lockstep export ${table.group} ${table.name}`;
  for (const page of ["after", "before"]) settings.delete(page);
  ask("Export " + table.name, "Export", [
    h("p", null, `The file gets all pages with the present filters and order, up to ${number(mostRows)} rows or ${size(mostBytes)}. For a whole table of any size, use `,
      h("code", null, command), "."),
    field("format", "Format", "", h("select", { name: "format" }, h("option", { value: "csv" }, "CSV"), h("option", { value: "jsonl" }, "JSON Lines"))),
  ], async (tell, given) => {
    const ending = given.get("format"), file = await collect(viewOf(table, settings), formats[ending], tell);
    if (!file) return null;
    const name = `${table.name}${file.next ? "-incomplete" : ""}.${ending}`, said = `${name} has ${plural(file.rows, "row")} of revision ${number(file.revision)}.`;
    download(name, formats[ending].type, file.parts);
    if (file.next) throw failure("The export stopped at its limit", "too_large", `${said} Narrow the filters, or use ${command}.`);
    if (!file.guarded) return said;
    return `${said} ${plural(file.guarded, "text")} got a ' in front, so that a spreadsheet runs no formula. An import removes it, and JSON Lines has none.`;
  });
}
