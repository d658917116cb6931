// The result of a statement: a sortable table with pages, and downloads.

import { needsGuard, numeric, textual } from "./cells.js";
import { write } from "./exact.js";
import { h, fill, button, number, plural, span, download } from "./dom.js";
import { cell } from "./values.js";
import { chart } from "./sqlchart.js";

const pageRows = 100;

// exact turns a large integer, which the node sends as text, into a BigInt.
const exact = (v, column) => typeof v === "string" && column.type !== "decimal" && (numeric(column) || column.type === "any" && /^-?[1-9]\d{15,19}$/.test(v)) ? BigInt(v) : v;

// sortKey returns a rank and a value. As in SQLite, null comes before numbers, and numbers before text.
function sortKey(v, { type }) {
  if (v === null) return [0, 0];
  if (typeof v === "object") return [2, write(v)];
  if (typeof v !== "string") return [1, v];
  if (type === "decimal") return [1, BigInt(v.replace(/\.(\d*)$|$/, (_, fraction = "") => fraction.padEnd(38, "0")))];
  if (type !== "timestamp" && type !== "duration") return [2, type === "bytes" ? atob(v) : v];
  const [whole, fraction = ""] = v.slice(0, -1).split("."), padded = whole + fraction.padEnd(9, "0");
  return [1, type === "duration" ? BigInt(padded) : padded];
}

function sorted(rows, i, column, direction) {
  return rows.map(row => [...sortKey(exact(row[i], column), column), row])
    .sort((a, b) => direction * (a[0] - b[0] || (a[1] > b[1]) - (a[1] < b[1]))).map(keyed => keyed[2]);
}

// csv has the node's format: null is an empty field, and empty text has quotes. guarded counts the texts that got a '.
function csv(columns, rows) {
  const quote = text => /^$|^\s|\s$|[",;|\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  let guarded = 0;
  const escape = text => {
    if (!needsGuard(text)) return text;
    guarded++;
    return "'" + text;
  };
  const isText = (v, type) => textual({ type }) || !/^-[\d.]+s?$/.test(v);
  const plain = (v, type) => typeof v !== "string" || type === "json" ? write(v) : isText(v, type) ? escape(v) : v;
  const field = (v, i) => v === null ? "" : quote(plain(v, columns[i].type));
  const lines = [columns.map(c => quote(escape(c.name))), ...rows.map(row => row.map(field))].map(fields => fields.join(",") + "\r\n");
  return { lines, guarded };
}

// result shows rows. part is the title of one among several results, which has no chart and no ids.
export function result(group, { revision, columns, rows }, { ms, plan, part }) {
  let first = 0;
  const body = h("tbody"), range = h("span", { class: "quiet" });
  const previous = button(null, "Previous page", () => show(first - pageRows)), next = button({ id: !part && "next" }, "Next page", () => show(first + pageRows));
  const heads = columns.map((c, i) => h("th", { scope: "col", class: numeric(c) && "number" }, button({ title: `Sort by this column (${c.type})` }, c.name, () => sort(i))));
  const table = h("div", { class: "scroll sortable", role: "region", tabindex: 0, "aria-label": part ?? "Rows" }, h("table", null, h("thead", null, h("tr", null, heads)), body));

  function show(from) {
    const end = Math.min(from + pageRows, rows.length);
    first = from;
    fill(body, rows.slice(from, end).map(row => h("tr", null, columns.map((c, i) => h("td", { class: plan ? null : numeric(c) ? "cell number" : "cell" }, cell(exact(row[i], c), c.type))))));
    fill(range, `Rows ${number(from + 1)} to ${number(end)}`);
    previous.disabled = from === 0;
    next.disabled = end === rows.length;
    table.scrollTop = 0;
  }

  function sort(i) {
    const descending = heads[i].getAttribute("aria-sort") === "ascending";
    for (const head of heads) head.removeAttribute("aria-sort");
    heads[i].setAttribute("aria-sort", descending ? "descending" : "ascending");
    rows = sorted(rows, i, columns[i], descending ? -1 : 1);
    show(0);
  }

  const notice = h("div", { class: "quiet guards", role: "status" });
  function downloadCSV() {
    const { lines, guarded } = csv(columns, rows);
    download(`${group}-${revision}.csv`, "text/csv", lines);
    fill(notice, guarded > 0 && `${plural(guarded, "text")} got a ' in front, so that a spreadsheet runs no formula. JSON has none.`);
  }

  show(0);
  return [
    h("div", { class: "head" }, h("h2", null, part ?? (plan ? "Plan" : "Result")), h("span", { class: "quiet", role: !part && "status" }, plural(rows.length, "row"), !part && ` at revision ${number(revision)}, in ${span(ms)}`),
      h("div", { class: "buttons end" },
        button({ id: !part && "csv", class: "small" }, "Download CSV", downloadCSV),
        button({ id: !part && "json", class: "small" }, "Download JSON", () => download(`${group}-${revision}.json`, "application/json", [write({ revision, columns, rows })])))),
    notice, !plan && !part && chart(columns, rows), table, rows.length > pageRows && h("div", { class: "buttons" }, previous, next, range),
  ];
}
