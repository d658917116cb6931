// The dialog in which an action asks for confirmation and shows its progress.
// A button names its action in data-do.

import { h, fill, refusal } from "./dom.js";

export const dialog = document.getElementById("dialog");
export const pause = ms => new Promise(done => setTimeout(done, ms));
let work = 0; // counts dialogs, so that polling ends when its dialog closes
const actions = { close: () => dialog.close() };
const needs = new Map(); // action → what caller.js hides its buttons without

/**
 * offer adds actions. Each gets the data attributes of its button.
 * @param {Record<string, (data: DOMStringMap) => void>} more @param {import("./caller.js").Need} [need]
 */
export function offer(more, need) {
  Object.assign(actions, more);
  for (const name of Object.keys(more)) needs.set(name, need);
}

/** act is the button of an action. data.name must tell it from its neighbours. @param {string} about for screen readers */
export const act = (action, words, about, data = {}, look = "small") => h("button", {
  type: "button", class: look, "data-do": action, "data-needs": needs.get(action), "aria-label": about && `${words} (${about})`,
  ...Object.fromEntries(Object.entries(data).map(([key, value]) => ["data-" + key, value])),
}, words);

// follow polls and shows progress until judge returns the final text or the dialog is closed.
export async function follow(tell, look, judge) {
  for (;;) {
    const found = judge(await look());
    if (typeof found === "string") return found;
    if (!tell(found.says, found.done)) return null;
    await pause(400);
  }
}

// ask opens a confirmation dialog, and calls run if the user confirms.
export function ask(title, go, words, run) {
  const mine = ++work, state = h("div", { role: "status", class: "stack" });
  const close = h("button", { type: "button", "data-do": "close" }, go ? "Cancel" : "Close"), start = go && h("button", { class: "main" }, go);
  const form = h("form", { method: "dialog" }, h("h2", { id: "dialog-title" }, title), words, state, h("div", { class: "buttons" }, close, start));
  form.addEventListener("submit", async e => {
    e.preventDefault();
    const given = new FormData(form), tell = (says, done) => {
      if (mine !== work) return false;
      fill(state, h("p", null, says + " …"), h("progress", { value: done, max: 1, "aria-label": "Progress" }));
      return true;
    };
    start.disabled = true;
    for (const input of form.querySelectorAll("input, select")) input.disabled = true;
    tell("Working");
    close.textContent = "Close";
    close.title = "Closing doesn't cancel the action";
    let end;
    try {
      end = h("p", { class: "done" }, await run(tell, given));
      start.remove();
    } catch (refused) {
      if (!refused.problem) throw refused;
      end = refusal(refused.problem);
      start.disabled = false;
      for (const input of form.querySelectorAll("input, select")) input.disabled = false;
    }
    if (mine !== work) return;
    fill(state, end);
    close.focus();
  });
  dialog.replaceChildren(form);
  dialog.showModal();
  (start || close).focus();
}

// askToLift asks for the consent to end a require of a policy, and then calls send with the query that gives it.
// It throws any other refusal again.
export function askToLift(refused, go, send) {
  if (refused.problem?.code !== "lifts_require") throw refused;
  const [harm] = refused.problem.detail.split(". To accept that");
  ask("End a requirement?", go + " anyway", [h("p", null, `If you go on, ${harm}.`)], async () => {
    try {
      return await send(""); // the consent is for what was shown, and the dialog may have been open for long
    } catch (again) {
      const isAsShown = again.problem?.detail === refused.problem.detail;
      return isAsShown ? send("?lifts=allow") : askToLift(again, go, send);
    }
  });
}

/**
 * keepsEdit returns a page's function objects, which asks before an edit is lost. Without an address, the browser asks.
 * @param {string} what @param {() => boolean} isUnsaved @returns {(address?: string) => boolean}
 */
export function keepsEdit(what, isUnsaved) {
  let discarded = false;
  return address => {
    if (discarded || !isUnsaved()) return false;
    if (address) {
      ask("Discard your changes?", "Discard", [h("p", null, `Your changes to ${what} are not applied.`)], async () => {
        discarded = true;
        dialog.close();
        location.href = address;
      });
    }
    return true;
  };
}

dialog.addEventListener("close", () => { // this event is delayed, so another dialog may be open
  if (!dialog.open) work++;
});
document.addEventListener("click", e => {
  const button = e.target.closest("[data-do]");
  if (button) actions[button.dataset.do]?.(button.dataset);
});
