// What the pages are made of: lists, sections, links and times.

import { ahead } from "./api.js";
import { h, clock, query, span, to } from "./dom.js";

/** link leads to a page with settings. @param {string[]} segments @param {Record<string, any>} given */
export const link = (segments, given, ...words) => h("a", { href: to(...segments) + query(given) }, words);

/**
 * listing is a table that becomes a list on a phone. The first cell of a row is its header.
 * @param {string[]} heads @param {any[][]} rows @param {any} [empty] stands for a table without rows @param {string} [look] its class
 */
export function listing(heads, rows, empty, look = "listing") {
  if (!rows.length) return h("p", { class: "card empty" }, empty);
  const row = ([first, ...others]) => h("tr", null, h("th", { scope: "row" }, first),
    others.map((o, i) => heads[i + 1] === "Actions" ? h("td", null, o && h("div", { class: "buttons" }, o)) : h("td", { "data-of": heads[i + 1] }, o)));
  return h("div", { class: "scroll " + look, tabindex: 0 }, h("table", { class: "list" },
    h("thead", null, h("tr", null, heads.map(t => h("th", { scope: "col" }, t)))), h("tbody", null, rows.map(row))));
}

/** roster is a listing with short lines. @param {string[]} heads @param {any[][]} rows */
export const roster = (heads, rows) => listing(heads, rows, "", "roster");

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

/** recipe is a command with the words that explain it. @param {any} words @param {string} command */
export const recipe = (words, command) => h("div", null, h("p", null, words), h("pre", null, command));

/** unknown stands for a list while the node doesn't answer. @param {string} what */
export const unknown = what => h("p", { class: "card empty" }, `The state of ${what} is unknown until this node answers again.`);
