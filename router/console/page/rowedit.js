// Changes and deletes a row, but only if it is still as the user has seen it.

import { failure, Refused } from "./api.js";
import { readTyped, Unreadable } from "./cells.js";
import { ask } from "./dialog.js";
import { h, fill, field, number, refusal } from "./dom.js";
import { write } from "./exact.js";
import { differences } from "./rowhistory.js";
import { submission } from "./submit.js";
import { keyOf, typedParams, writable } from "./tableschema.js";

// guarded returns a transaction that expects the row's revision before its step.
function guarded(table, row, step, result) {
  const { fields, put, tuple } = typedParams(table), at = { table: table.name, key: tuple(table.key, keyOf(table, row)) };
  return submission(table.group, { steps: [{ expect: { ...at, revision: put(row._revision, "int") } }, step(at, put)], ...fields, return: result });
}

const conflicts = problem => problem.code === "conflict" && problem.step === "steps[0]";

// The user has never seen the steps of that transaction.
const withoutStep = problem => ({ ...problem, step: undefined });

// edited reads what the user has typed over a value.
function edited(column, text, old) {
  if (column.type !== "string" || !old?.includes("\r")) return readTyped(column, text);
  // A textarea turns every line end into \n.
  if (/[\r\n]/.test(old.replaceAll("\r\n", ""))) throw new Unreadable("this form would change the text's line ends; use a transaction");
  return text.replaceAll("\n", "\r\n");
}

// entry is the input of a column. An optional one has a box for null, which differs from the empty text.
function entry(column, value, draft) {
  const { name, type } = column, text = type === "json" ? write(value, 2) : value === null ? "" : String(value);
  const long = type === "json" || /[\r\n]/.test(text + (draft?.text ?? "")) || text.length > 60;
  const allowed = type === "bool" ? ["true", "false"] : type === "string" && column.one_of;
  const input = allowed ? h("select", null, allowed.map(v => h("option", { value: v }, v)))
    : h(long ? "textarea" : "input", { rows: long && 4, autocomplete: "off", autocapitalize: "off", spellcheck: "false" });
  const none = h("input", { type: "checkbox", id: "null-" + name, "aria-label": name + " is null", checked: value === null && type !== "json" });
  input.value = text;
  const state = () => ({ text: none.checked ? "" : input.value, none: none.checked }), first = write(state()); // as the browser has normalized it
  if (draft) [input.value, none.checked] = [draft.text, draft.none];
  input.addEventListener("input", () => { none.checked = false; });
  none.addEventListener("change", () => { if (none.checked) input.value = ""; });
  return {
    column, input, state, changed: () => write(state()) !== first, value: () => none.checked ? null : edited(column, input.value, value),
    element: h("div", { class: "entry" }, field("edit-" + name, name, type, input), column.optional && type !== "json" && h("label", { class: "check" }, none, "null")),
  };
}

/**
 * rowEditor is the form of a row. It sends only the changed columns. Tell it the row's present state with current.
 * @param {() => void} changed asks for that state
 * @param {(outcome?: object) => void} end is called after saving or cancelling
 */
export function rowEditor(table, row, changed, end) {
  const inputs = h("fieldset", { class: "stack", "aria-label": "Values" }), moved = h("div", { role: "status" }), result = h("div", { class: "stack" });
  const save = h("button", { class: "main", id: "save" }, "Save"), cancel = h("button", { type: "button", id: "cancel" }, "Cancel");
  const element = h("form", { class: "stack" }, inputs, result, moved, h("div", { class: "buttons" }, save, cancel));
  let entries = [], latest = row, pending = null, sending = false;

  function build() {
    const drafts = new Map(entries.filter(e => e.changed()).map(e => [e.column, e.state()]));
    entries = writable(table).filter(c => !table.key.includes(c.name)).map(c => entry(c, row[c.name], drafts.get(c)));
    inputs.replaceChildren(...entries.map(e => e.element));
  }

  function warn() {
    fill(moved, !pending && latest?._revision !== row._revision && h("div", { class: "warning stack" }, latest ? [
      h("p", null, `Revision ${number(latest._revision)} changed this row while you were editing.`), differences(table, row, latest),
      h("p", null, h("button", { type: "button", class: "small", id: "rebase" }, "Keep my edits on the new row")),
    ] : h("p", null, "This row was deleted while you were editing.")));
  }

  function prepare() {
    const values = [];
    for (const e of entries) e.input.removeAttribute("aria-invalid");
    for (const e of entries.filter(e => e.changed())) {
      try {
        values.push([e.column, e.value()]);
      } catch (wrong) {
        if (!(wrong instanceof Unreadable)) throw wrong;
        e.input.setAttribute("aria-invalid", true);
        e.input.focus();
        throw failure("Not saved", "invalid", `${e.column.name}: ${wrong.message}.`);
      }
    }
    return guarded(table, row, (at, put) => ({ update: { ...at, set: Object.fromEntries(values.map(([c, v]) => [c.name, put(v, c.type)])), as: "saved" } }), "saved");
  }

  function failed(problem) {
    if (!pending?.unknown) pending = null;
    fill(result, pending ? h("p", { class: "warning", role: "alert" }, `It is not known whether the edit was saved. Send it again: with its id ${pending.id}, it runs only once.`)
      : conflicts(problem) ? h("p", { class: "problem", role: "alert" }, "Not saved: the row has changed since you began to edit it.") : refusal(withoutStep(problem)));
    inputs.disabled = Boolean(pending);
    save.textContent = pending ? "Send again" : "Save";
    warn();
  }

  element.addEventListener("submit", async e => {
    e.preventDefault();
    if (sending) return;
    if (!pending && !entries.some(e => e.changed())) return end();
    try {
      pending ??= prepare();
      save.focus();
      sending = inputs.disabled = cancel.disabled = true;
      fill(result, h("p", { class: "quiet" }, "Saving …"));
      end(await pending.send());
    } catch (refused) {
      if (!refused.problem) throw refused;
      failed(refused.problem);
    }
    sending = cancel.disabled = false;
    changed();
  });
  cancel.addEventListener("click", () => end());
  moved.addEventListener("click", e => {
    if (!e.target.closest("button")) return;
    row = latest;
    build();
    fill(result);
    warn();
    save.focus();
  });
  build();
  return { element, dirty: () => entries.some(e => e.changed()), current(now) { latest = now; warn(); } };
}

/** deleteRow asks, and names what the references to the table will do. */
export function deleteRow(table, row, referrers, changed) {
  const pending = guarded(table, row, at => ({ delete: at }));
  const effects = { cascade: "are deleted too", set_null: "lose their reference" };
  ask("Delete this row?", "Delete", [
    h("p", null, "This deletes ", h("code", null, write(keyOf(table, row))), ` from ${table.name}, unless it has changed since revision ${number(row._revision)}. It can't be undone.`),
    referrers.map(({ from, reference }) => h("p", null, `Rows of ${from.name} that refer to it ${effects[reference.on_delete] ?? "prevent this"}.`)),
  ], async () => {
    try {
      return `Deleted at revision ${number((await pending.send()).revision)}.`;
    } catch (refused) {
      if (!refused.problem) throw refused;
      const say = (title, detail) => new Refused({ title, code: refused.problem.code, detail }, refused.status);
      if (pending.unknown) throw say("It is not known whether the row was deleted", `Press Delete again: with its id ${pending.id}, it runs only once.`);
      throw conflicts(refused.problem) ? say("Not deleted", "The row has changed meanwhile. Close this and look at it again.") : new Refused(withoutStep(refused.problem), refused.status);
    } finally {
      changed();
    }
  });
}
