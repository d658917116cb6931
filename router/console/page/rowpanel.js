// The panel of a row: its values, its links along references, and its history.

import { h, fill, button, number, refusal } from "./dom.js";
import { write } from "./exact.js";
import { exactly } from "./filters.js";
import { deleteRow, rowEditor } from "./rowedit.js";
import { rowHistory } from "./rowhistory.js";
import { typedParams, writable } from "./tableschema.js";
import { addressOf, filterPrefix, query, tupleOf } from "./tableview.js";
import { cell } from "./values.js";

/**
 * rowPanel shows the row with a key. Its owner calls refresh, which returns the revision that it has read.
 * @param {string} text the key as the address has it
 * @param {{close: () => void, changed: () => void}} owner
 */
export function rowPanel(all, table, text, { close, changed }) {
  const title = h("h2", { id: "row-title", tabindex: -1 }), notice = h("div", { role: "status" }), values = h("div", { class: "stack" }), form = h("div");
  const links = h("div", { class: "stack" }), past = h("div", { class: "stack" }), left = new AbortController();
  const referrers = all.flatMap(from => from.references.filter(r => r.table === table.name).map(reference => ({ from, reference })));
  const edit = button({ id: "edit", class: "small" }, "Edit", begin), actions = h("div", { class: "buttons", hidden: true, "data-needs": "write" }, edit,
    button({ id: "delete", class: "small" }, "Delete …", () => deleteRow(table, row, referrers, changed)));
  const element = h("section", { class: "card stack panel", "aria-labelledby": "row-title" },
    h("div", { class: "line" }, title, button({ id: "close-row", class: "small" }, "Close", close)), notice, values, form, actions, links, past);
  let key, row, editor, history;
  try {
    key = tupleOf(text, table.key);
    history = rowHistory(past, table, key, left.signal);
  } catch (refused) {
    if (!refused.problem) throw refused;
    fill(values, refusal(refused.problem));
  }
  fill(title, table.name, " ", key?.map((v, i) => [i > 0 && ", ", cell(v, table.column(table.key[i]).type)]));
  element.addEventListener("keydown", e => e.key === "Escape" && close());

  function begin() {
    fill(notice);
    editor = rowEditor(table, row, changed, outcome => {
      editor = null;
      form.replaceChildren();
      fill(notice, outcome && h("p", { class: "done" }, `Saved at revision ${number(outcome.revision)}.`));
      if (outcome) row = outcome.result ?? row;
      draw();
      (row ? edit : title).focus();
    });
    form.replaceChildren(editor.element);
    draw();
    form.querySelector("input:enabled, textarea:enabled, select:enabled, button").focus();
  }

  function draw(problem) {
    values.hidden = Boolean(editor);
    actions.hidden = Boolean(editor) || !row;
    edit.hidden = writable(table).length === table.key.length; // a key can't be changed
    fill(values, problem && (row ? h("p", { class: "warning" }, "These values may be old. ", problem.detail) : refusal(problem)),
      row ? facts(all, table, row) : !problem && h("p", { class: "warning" }, "There is no such row now. It may have been deleted."));
    fill(links, row && referrers.length > 0 && [h("h3", null, "Rows that refer to it"), h("ul", null, referrers.map(r => referring(r, table, key)))]);
  }

  async function refresh(signal) {
    if (!key) return null;
    const { fields, tuple } = typedParams(table), get = { table: table.name, key: tuple(table.key, key), optional: true, as: "found" };
    try {
      const { result, revision } = await query(table.group, { steps: [{ get }], ...fields, return: "found" }, {}, signal);
      if (signal.aborted) return null;
      row = result;
      editor?.current(row);
      draw();
      history.update(row?._revision ?? 0);
      return revision;
    } catch (refused) {
      if (!refused.problem) throw refused;
      if (!signal.aborted) draw(refused.problem);
      return null;
    }
  }

  return {
    element, key: text, refresh, focus: () => title.focus(), leave: () => left.abort(), editing: () => Boolean(editor),
    // objects keeps the panel open if closing it would lose an edit.
    objects() {
      if (!editor?.dirty()) return false;
      fill(notice, h("p", { class: "warning" }, "Save or cancel your edit first."));
      title.focus();
      return true;
    },
  };
}

function facts(all, table, row) {
  const target = r => all.find(t => t.name === r.table);
  const link = r => h("a", { href: addressOf(target(r), { row: write(r.columns.map(c => row[c])) }) }, "Open in " + r.table);
  const links = name => table.references.filter(r => r.columns.at(-1) === name && target(r) && r.columns.every(c => row[c] !== null)).map(r => [" ", link(r)]);
  return [
    h("dl", { class: "facts" }, table.columns.map(c => [h("dt", null, c.name), h("dd", null, cell(row[c.name], c.type), links(c.name))])),
    h("p", { class: "quiet" }, `Written by revision ${number(row._revision)}.`),
  ];
}

function referring({ from, reference }, table, key) {
  const filters = reference.columns.map((c, i) => [filterPrefix + c, exactly(table.column(table.key[i]), key[i])]);
  return h("li", null, h("a", { href: addressOf(from, Object.fromEntries(filters)) }, from.name), " ", h("small", null, "by " + reference.columns.join(", ")));
}
