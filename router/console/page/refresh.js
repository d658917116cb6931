// Parts of a page that ask the node again and again.

import { call } from "./api.js";
import { h, fill, query, refusal } from "./dom.js";
import { dialog } from "./dialog.js";

const patience = 10000; // milliseconds until an old answer gives way to a refusal
const renewal = 2000; // milliseconds for which renewed keeps an answer

/**
 * refreshing returns an element with the latest result of look. A refusal replaces that, so nothing old passes for current.
 * It ends when it leaves the page. again() asks at once, as does the end of a dialog.
 * @param {number} every milliseconds
 * @param {() => Promise<any>} look returns the children
 * @param {(problem: object) => any} [refused] shows a problem
 * @returns {HTMLElement & {again: () => void}}
 */
export function refreshing(every, look, refused = refusal) {
  const place = h("div", { class: "stack" }, h("p", { class: "quiet" }, "Loading …"));
  let timer, round = 0;
  place.again = async () => {
    clearTimeout(timer);
    if (round > 0 && !place.isConnected) return dialog.removeEventListener("close", place.again);
    const mine = ++round;
    let shown;
    try {
      shown = await look();
    } catch (e) {
      if (!e.problem) throw e;
      shown = refused(e.problem);
    }
    if (mine !== round) return;
    fill(place, shown);
    timer = setTimeout(place.again, document.hidden ? 10 * every : every);
  };
  dialog.addEventListener("close", place.again);
  queueMicrotask(place.again); // the caller's variables are set by then
  return place;
}

/** get reads for a refreshing part. @param {string} address @param {Record<string, any>} [given] */
export const get = (address, given = {}) => call("GET", address + query(given), { patience });

/** needs returns a way to show problems that adds a hint to a 403. @param {string} hint */
export const needs = hint => problem => [refusal(problem), problem.code === "forbidden" && h("p", { class: "quiet" }, hint)];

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
      latest = { answer: await call("GET", route, { patience: patience / 2 }) };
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
    if (!asking && age > renewal) ask();
    return age > 1.5 * patience ? {} : latest;
  };
}
