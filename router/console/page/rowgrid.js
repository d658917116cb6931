// The grid of a table: headers that sort, a filter for each column, and rows that update in place.

import { numeric } from "./cells.js";
import { h, fill } from "./dom.js";
import { write } from "./exact.js";
import { keyOf } from "./tableschema.js";
import { filterPrefix } from "./tableview.js";
import { cell } from "./values.js";

/**
 * rowGrid returns the element, and functions that draw its parts.
 * @param {(changes: object) => string} link returns the address with changed settings
 * @param {(changes: object) => void} go goes there
 */
export function rowGrid(table, link, go) {
  const heads = h("tr"), body = h("tbody"), shown = new Map(); // key → its tr and revision
  const filter = (name, input) => input.value.trim() !== input.dataset.applied && go({ [filterPrefix + name]: input.value.trim(), after: null, before: null });
  const inputs = table.columns.map(c => {
    const input = h("input", { id: "filter-" + c.name, "aria-label": "Filter " + c.name, placeholder: "filter", autocomplete: "off", autocapitalize: "off", spellcheck: "false", size: 6 });
    input.addEventListener("change", () => filter(c.name, input));
    input.addEventListener("keydown", e => e.key === "Enter" && filter(c.name, input));
    return input;
  });
  heads.addEventListener("click", e => {
    const th = e.target.closest("button")?.parentNode;
    if (th) go({ sort: th.dataset.column, order: th.getAttribute("aria-sort") === "ascending" && "desc", after: null, before: null });
  });
  body.addEventListener("click", e => { // the whole row opens its panel, unless the user selects text
    if (!e.target.closest("a") && getSelection().isCollapsed) e.target.closest("tr")?.querySelector("a").click();
  });
  return {
    element: h("div", { class: "scroll rows", role: "region", tabindex: 0, "aria-label": "Rows" },
      h("table", null, h("thead", null, heads, h("tr", { class: "filters" }, inputs.map(input => h("td", null, input)))), body)),
    head(settings, view, wrong) {
      fill(heads, table.columns.map(c => head(table, c, view)));
      table.columns.forEach(({ name }, i) => {
        const text = settings.get(filterPrefix + name) ?? "";
        if (inputs[i].dataset.applied !== text) inputs[i].value = inputs[i].dataset.applied = text; // otherwise the user may be typing
        inputs[i].setAttribute("aria-invalid", name === wrong);
      });
    },
    rows: (rows, open, flash) => drawRows(body, shown, rows.map(row => {
      const key = write(keyOf(table, row));
      return { key, revision: row._revision, open: key === open, cells: cells(table, row, link({ row: key })) };
    }), flash),
    focus: key => (shown.get(key)?.tr.querySelector("a") ?? inputs[0]).focus(),
  };
}

function head(table, column, view) {
  const { name, type, optional } = column, words = [name, " ", h("small", null, type + (optional ? "?" : "") + (table.key.includes(name) ? ", key" : ""))];
  const sorted = view?.sort === name && (view.descending ? "descending" : "ascending");
  return h("th", { scope: "col", class: numeric(column) && "number", "data-column": name, "aria-sort": sorted },
    view?.sortable.has(name) ? h("button", { type: "button", title: "Sort by " + name }, words) : words);
}

const cells = (table, row, href) => table.columns.map((c, i) => {
  const value = cell(row[c.name], c.type);
  return h("td", { class: numeric(c) ? "cell number" : "cell" }, i ? value : h("a", { href, "data-here": true }, value));
});

// drawRows keeps each row's element, so the focus stays on its row when others come and go.
function drawRows(body, shown, rows, flash) {
  const focused = body.contains(document.activeElement) && document.activeElement, keys = new Set(rows.map(r => r.key));
  for (const [key, { tr }] of shown) {
    if (keys.has(key)) continue;
    tr.remove();
    shown.delete(key);
  }
  rows.forEach(({ key, revision, open, cells }, i) => {
    const old = shown.get(key), tr = old?.tr ?? h("tr");
    fill(tr, cells);
    tr.setAttribute("aria-current", open);
    if (flash && old?.revision !== revision) {
      tr.classList.add("fresh");
      tr.addEventListener("animationend", () => tr.classList.remove("fresh"), { once: true });
    }
    shown.set(key, { tr, revision });
    if (body.children[i] !== tr) body.insertBefore(tr, body.children[i] ?? null);
  });
  if (focused && focused !== document.activeElement) (focused.isConnected ? focused : body.closest(".scroll")).focus({ preventScroll: true });
}
