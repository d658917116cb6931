// Splits the text of the SQL editor into statements. The node parses them; this only finds their ends.

import { failure } from "./api.js";

const tokens = /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|\w+|\S/g;
const opens = /^(begin( deferred| immediate| exclusive)?( transaction)?|start transaction)$/, closes = /^(commit|end)( transaction)?$/;

/** @typedef {{sql: string, line: number, verb: string}} Statement */

// split gives each statement its words outside parentheses, in lower case.
function split(text) {
  const list = [];
  let open = null, depth = 0, line = 1, counted = 0;
  for (const { 0: token, index } of text.matchAll(tokens)) {
    if (token === ";") open = null;
    if (/^(;|--|\/\*)/.test(token)) continue;
    if (!open) {
      line += text.slice(counted, index).split("\n").length - 1;
      [counted, depth] = [index, 0];
      list.push(open = { line, words: [] });
    }
    open.sql = text.slice(counted, index + token.length);
    depth += (token === "(") - (token === ")");
    if (depth <= 0) open.words.push(token.toLowerCase());
  }
  return list;
}

// verb says what a statement does. After WITH, that is the first word behind the definitions.
const verb = words => words[0] !== "with" ? words[0] : words.find((word, i) => words[i - 1] === ")" && word !== "as" && word !== ",");

/** writes returns the statements of a transaction, without BEGIN and COMMIT, or null for a query. @param {string} text @returns {Statement[] | null} */
export function writes(text) {
  let list = split(text).map(s => ({ ...s, verb: verb(s.words) }));
  if (!list.some(s => ["insert", "update", "delete", "replace", "begin", "start"].includes(s.verb))) return null;
  if (list.length > 2 && opens.test(list[0].words.join(" ")) && closes.test(list.at(-1).words.join(" "))) list = list.slice(1, -1);
  const stray = list.find(s => ["begin", "start", "commit", "end", "rollback"].includes(s.verb));
  if (!stray) return list;
  throw failure("Nothing was sent", "invalid",
    `Line ${stray.line} has ${stray.verb.toUpperCase()}, but the whole text is one transaction. Write BEGIN; first and COMMIT; last, or leave out both.`);
}
