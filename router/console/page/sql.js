// A group's SQL editor, with a list of its tables and columns.

import { call, failure, path, schemaOf } from "./api.js";
import { h, busy } from "./dom.js";
import { result } from "./sqlresult.js";
import { writes } from "./sqlsplit.js";
import { preview } from "./sqlwrite.js";

const drafts = new Map(); // group → the editor's text, kept while the user visits other pages

// SQLite accepts these words as names only in quotes.
const reserved = new Set(`add all alter and as autoincrement between case cast check collate commit constraint create current_date current_time
  current_timestamp default deferrable delete distinct drop else escape except exists foreign from group having in index insert intersect into is isnull
  join limit not nothing notnull null on or order primary raise references returning select set table then to transaction union unique update using
  values when where`.split(/\s+/));
const quoted = name => reserved.has(name.toLowerCase()) ? `"${name}"` : name;

export function sql(body, group) {
  const text = h("textarea", { id: "sql", rows: 7, spellcheck: "false", autocapitalize: "off", required: true }, drafts.get(group));
  const run = h("button", { id: "run", class: "main" }, "Run"), explain = h("button", { id: "explain" }, "Explain");
  const cancel = h("button", { id: "cancel", type: "button", hidden: true }, "Cancel"), place = h("div", { class: "stack" }), names = h("div");
  const form = h("form", { class: "stack" }, h("div", { class: "field" }, h("label", { for: "sql" }, "Statement", h("small", null, "in SQLite's dialect; Ctrl+Enter runs a SELECT, and previews a write")), text),
    h("div", { class: "buttons" }, run, explain, cancel));
  body.append(h("div", { class: "sql" }, h("div", { class: "stack" }, form, place), h("section", { class: "card names" }, h("h2", null, "Tables"), names)));

  let running = null, previewing = null; // previewing is the last run that had writes
  const lock = locked => {
    text.readOnly = run.disabled = explain.disabled = locked;
    if (!locked && document.activeElement === document.body) text.focus(); // the pressed button is gone
  };
  busy(null, names, async () => {
    const tables = (await schemaOf(group)).tables ?? {}, sorted = Object.keys(tables).sort();
    if (!sorted.length) return h("p", { class: "quiet" }, "The schema has no tables.");
    text.value ||= `select * from ${quoted(sorted[0])} limit 100`;
    return sorted.map(name => columnList(name, tables[name]));
  });
  names.addEventListener("click", e => {
    const name = e.target.closest("button")?.value;
    if (!name || text.readOnly) return;
    const space = /[\w",]/.test(text.value[text.selectionStart - 1] ?? "") ? " " : "";
    text.setRangeText(space + quoted(name), text.selectionStart, text.selectionEnd, "end");
    text.focus();
    previewing?.abort();
  });
  text.addEventListener("input", () => previewing?.abort());
  text.addEventListener("keydown", e => { if (e.key === "Enter" && (e.ctrlKey || e.metaKey)) form.requestSubmit(); });
  cancel.addEventListener("click", () => running.abort());
  addEventListener("hashchange", () => { drafts.set(group, text.value); running?.abort(); }, { once: true });
  form.addEventListener("submit", e => {
    e.preventDefault();
    if (text.readOnly) return;
    running?.abort();
    const { signal } = running = new AbortController(), plan = e.submitter === explain, began = performance.now();
    cancel.hidden = false;
    busy(null, place, async () => {
      try {
        const statements = writes(text.value);
        if (statements && plan) throw failure("Nothing was sent", "invalid", "Explain takes only a SELECT. Press Run to preview a write.");
        previewing = statements && running;
        if (statements) return await preview({ group, statements, place, signal, lock });
        const answer = await call("POST", path("groups", group, "sql") + (plan ? "?explain=true" : ""), { body: { sql: text.value }, headers: { Prefer: "order=written" }, signal });
        return [...(answer.warnings ?? []).map(warning => h("p", { class: "warning" }, warning)), result(group, answer, { ms: performance.now() - began, plan })];
      } catch (refused) {
        if (!signal.aborted) throw refused;
        return h("p", { class: "quiet", role: "status" }, "The statement was cancelled.");
      } finally {
        if (running.signal === signal) cancel.hidden = true;
      }
    });
  });
}

function columnList(name, { key, columns }) {
  return h("details", null, h("summary", null, name), [...new Set([...key, ...Object.keys(columns)])].map(c =>
    h("button", { value: c, title: "Insert this name" }, h("code", null, c), h("small", null, columns[c].type, columns[c].optional && "?", key.includes(c) && ", key"))));
}
