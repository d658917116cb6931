// Parts of a page that ask the node again and again, and what they have in common.

import { ahead, call } from "./api.js";
import { h, fill, clock, refusal, span, to } from "./dom.js";
import { dialog } from "./dialog.js";

const patience = 10000; // milliseconds until an old answer gives way to a refusal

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

/** query returns the settings that have a value, with their question mark. @param {Record<string, any>} given */
export const query = given => ("?" + new URLSearchParams(Object.entries(given).filter(([, value]) => value))).replace(/\?$/, "");

/** get reads for a refreshing part. @param {string} address @param {Record<string, any>} [given] */
export const get = (address, given = {}) => call("GET", address + query(given), { patience });

/** link leads to a page with settings. @param {string[]} segments @param {Record<string, any>} given */
export const link = (segments, given, ...words) => h("a", { href: to(...segments) + query(given) }, words);

/** act is a button for an action of dialog.js. data.name must tell it from its neighbours. @param {string} about for screen readers */
export const act = (action, words, about, data = {}, look = "small") => h("button", {
  type: "button", class: look, "data-do": action, "aria-label": about && `${words} (${about})`,
  ...Object.fromEntries(Object.entries(data).map(([key, value]) => ["data-" + key, value])),
}, words);

/** listing is a table that becomes a list on a phone. The first cell of a row is its header. @param {string[]} heads @param {any[][]} rows */
export function listing(heads, rows, empty) {
  if (!rows.length) return h("p", { class: "card empty" }, empty);
  const row = ([first, ...others]) => h("tr", null, h("th", { scope: "row" }, first),
    others.map((o, i) => heads[i + 1] === "Actions" ? h("td", null, o && h("div", { class: "buttons" }, o)) : h("td", { "data-of": heads[i + 1] }, o)));
  return h("div", { class: "scroll", tabindex: 0 }, h("table", { class: "list listing" },
    h("thead", null, h("tr", null, heads.map(t => h("th", { scope: "col" }, t)))), h("tbody", null, rows.map(row))));
}

/** titled is a section whose heading may have buttons at its end. @param {string} title */
export const titled = (title, buttons, ...children) => h("section", { class: "titled" },
  h("div", { class: "head" }, h("h2", null, title), buttons && h("div", { class: "buttons end" }, buttons)), h("div", { class: "stack" }, children));

/** factList leaves out the facts without a value. @param {[string, any][]} facts */
export const factList = facts => h("dl", { class: "facts" }, facts.filter(([, value]) => value).map(([name, value]) => [h("dt", null, name), h("dd", null, value)]));

/** moment shows a time, and how far away it is by the node's clock. @param {string} time */
export function moment(time) {
  const left = Date.parse(time) - Date.now() - ahead();
  return [clock(time), " ", h("small", null, Math.abs(left) < 1000 ? "now" : left > 0 ? "in " + span(left) : span(-left) + " ago")];
}

/** pager links to the first and the next page. given.after is where this one begins. @param {string} [next] */
export const pager = (segments, given, next) => (given.after || next) && h("p", { class: "buttons pager" },
  given.after && link(segments, { ...given, after: "" }, "First page"), next && link(segments, { ...given, after: next }, "Next page"));

/** needs returns a way to show problems that adds a hint to a 403. @param {string} hint */
export const needs = hint => problem => [refusal(problem), problem.code === "forbidden" && h("p", { class: "quiet" }, hint)];
