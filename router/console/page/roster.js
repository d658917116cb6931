// What the pages of nodes, sites and mirrors share.

import { call } from "./api.js";
import { h } from "./dom.js";

const every = 2000, patience = 5000; // milliseconds

/** roster is a table that becomes a list on a phone. @param {string} label @param {string[]} heads @param {any[][]} rows */
export function roster(label, heads, rows) {
  const cell = (content, i) => h("td", { "data-of": heads[i + 1] !== "Actions" && heads[i + 1] }, content);
  return h("div", { class: "scroll roster", role: "region", "aria-label": label, tabindex: 0 }, h("table", { class: "list" },
    h("thead", null, h("tr", null, heads.map(t => h("th", { scope: "col" }, t)))),
    h("tbody", null, rows.map(([first, ...others]) => h("tr", null, h("th", { scope: "row" }, first), others.map(cell))))));
}

/** recipe is a command with the words that explain it. @param {any} words @param {string} command */
export const recipe = (words, command) => h("div", null, h("p", null, words), h("pre", null, command));

/** unknown stands for a list while the node doesn't answer. @param {string} what */
export const unknown = what => h("p", { class: "card empty" }, `The state of ${what} is unknown until this node answers again.`);

/**
 * renewed returns a function that gives the latest answer of a route, and asks again if that is old.
 * A refusal replaces the answer, so old data is never shown as current.
 * @param {string} route @param {() => void} changed @returns {() => {answer?: object, problem?: object}}
 */
export function renewed(route, changed) {
  let latest = {}, at = 0, asking = false;
  const ask = async () => {
    asking = true;
    try {
      latest = { answer: await call("GET", route, { patience }) };
    } catch (refused) {
      if (!refused.problem) throw refused;
      latest = { problem: refused.problem };
    } finally {
      [at, asking] = [Date.now(), false];
    }
    changed();
  };
  return () => {
    const age = Date.now() - at;
    if (!asking && age > every) ask();
    return age > 3 * patience ? {} : latest;
  };
}
