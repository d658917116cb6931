// A group's tables, page by page.

import { call, path, schemaOf } from "./api.js";
import { h, fill, number, plural, busy, to, field, choice } from "./dom.js";
import { cell } from "./values.js";

const pageRows = 50;

export function tables(body, group, [wanted]) {
  const top = h("div", { class: "row" }), place = h("div");
  body.append(top, place);
  busy(null, place, async () => {
    const all = (await schemaOf(group)).tables ?? {}, names = Object.keys(all).sort();
    const name = names.includes(wanted) ? wanted : names[0];
    if (!name) return h("p", { class: "card empty" }, "The schema has no tables.");
    const table = all[name], orders = ["key: " + table.key.join(", "), ...Object.keys(table.indexes ?? {})];
    const order = h("select", null, orders.map(o => h("option", null, o))), prefix = h("input", { autocomplete: "off", spellcheck: "false" });
    const rows = h("div", { class: "stack" }), show = h("button", { class: "main" }, "Show");
    const form = h("form", { class: "row" }, choice("table", "Table", names, name, n => { location.hash = to("groups", group, "tables", n); }),
      field("order", "Order by", "", order), field("prefix", "First column equals", "", prefix), show);
    const page = after => busy(show, rows, async () => {
      const ask = new URLSearchParams({ limit: pageRows });
      if (order.selectedIndex > 0) ask.set("index", order.value);
      if (prefix.value) ask.set("prefix", prefix.value);
      if (after) ask.set("after", after);
      return rowTable(table, await call("GET", path("groups", group, "tables", name, "rows") + "?" + ask), after, page);
    });
    form.addEventListener("submit", e => { e.preventDefault(); page(); });
    fill(top); top.append(form);
    page();
    return rows;
  });
}

function rowTable(table, { revision, rows, next }, after, page) {
  const columns = [...table.key, ...Object.keys(table.columns).filter(c => !table.key.includes(c)), "_revision"];
  const more = (words, from) => { const b = h("button", null, words); b.addEventListener("click", () => page(from)); return b; };
  const numeric = c => c === "_revision" || /^u?int$|^double$|^decimal$/.test(table.columns[c].type);
  return [
    rows.length ? h("div", { class: "scroll", role: "region", tabindex: 0, "aria-label": "Rows" }, h("table", null,
      h("thead", null, h("tr", null, columns.map(c => h("th", { scope: "col", class: numeric(c) && "number" }, c === "_revision" ? "written by revision" : c)))),
      h("tbody", null, rows.map(r => h("tr", null, columns.map(c => h("td", { class: numeric(c) ? "cell number" : "cell" }, cell(r[c] ?? null, table.columns[c]?.type))))))))
      : h("p", { class: "card empty" }, after ? "There are no more rows." : "No rows."),
    h("div", { class: "buttons" }, after && more("First page"), next && more("Next page", next), h("span", { class: "quiet" }, `${plural(rows.length, "row")} at revision ${number(revision)}`)),
  ];
}
