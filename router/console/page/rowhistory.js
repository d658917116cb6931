// The history of a row, from the change feed.

import { h, fill, clock, number } from "./dom.js";
import { write } from "./exact.js";
import { changes } from "./feed.js";
import { cell } from "./values.js";

const keptChanges = 50;
const readMs = 20000; // the feed may have a gigabyte; after this time, the user decides whether to go on

// The feed's filter has no params. So a literal has only letters, digits and escapes, whatever the key contains.
const literal = text => '"' + text.replace(/[^a-zA-Z0-9]/gu, c => "\\U" + c.codePointAt(0).toString(16).padStart(8, "0")) + '"';

const sameKey = key => key.map((v, i) => `string(key[${i}]) == ${literal(String(v))}`).join(" && ");

/** differences lists the columns in which two states of a row differ. The earlier one may be missing. */
export function differences(table, before, after) {
  const changed = table.columns.filter(c => !table.key.includes(c.name) && (!before || write(before[c.name]) !== write(after[c.name])) && c.name in after);
  return changed.length > 0 && h("dl", { class: "facts" }, changed.map(c => [h("dt", null, c.name),
    h("dd", null, before && [h("del", null, cell(before[c.name], c.type)), " → "], cell(after[c.name], c.type))]));
}

/** rowHistory draws into a place. Call update with the row's revision, or 0 if it is missing. */
export function rowHistory(place, table, key, signal) {
  let list = [], from = 0, begins = 0, cut = false, wanted, done, state = "reading", problem, running = false;

  async function read() {
    const limit = AbortSignal.timeout(readMs);
    for await (const event of changes(table, { from, follow: false, where: sameKey(key) }, AbortSignal.any([signal, limit]))) {
      const change = event.changes?.find(c => c.key.every((v, i) => String(v) === String(key[i])));
      if (change) list.unshift({ ...change, revision: event.revision, time: event.time, id: event.id });
      cut ||= list.length > keptChanges;
      list = list.slice(0, keptChanges);
      from = event.revision;
    }
    return limit.aborted ? "stopped" : "complete";
  }

  async function catchUp() {
    running = true;
    for (let attempt = 0; attempt < 3 && !signal.aborted; attempt++) { // the beginning of the feed moves on meanwhile
      const target = wanted;
      try {
        [state, problem] = [await read(), null];
        // This copy may not have the row's last change yet. Then the next update reads on.
        if (from >= target) done = target;
        if (target === wanted) break;
      } catch (refused) {
        if (!refused.problem) throw refused;
        [state, problem] = ["failed", refused.problem];
        if (problem.code === "forbidden") state = "forbidden";
        if (problem.code !== "compacted") break;
        [list, cut] = [[], false];
        from = begins = problem.revision;
      }
    }
    running = false;
    draw();
  }

  function remark() {
    if (state === "reading") return "Reading the change feed …";
    if (state === "forbidden") return "A history needs the right to read all rows of the table.";
    if (state === "failed") return "The history may be incomplete: " + problem.detail;
    if (state === "stopped") return [`The feed is read up to revision ${number(from)}; later changes are missing. `, h("button", { class: "small" }, "Read on")];
    if (cut) return `These are the last ${keptChanges} changes.`;
    if (begins) return `The change feed reaches back only to revision ${number(begins)}. Earlier changes are not kept.`;
    return list.length ? null : "The change feed has no change of this row.";
  }

  function draw() {
    const words = { insert: "Inserted", update: "Updated", delete: "Deleted" }, said = remark();
    fill(place, h("h3", null, "History"), h("ol", { class: "history" }, list.map(c => h("li", null,
      h("p", null, h("b", null, words[c.op]), " ", h("small", { title: "Transaction " + c.id }, clock(c.time), `, revision ${number(c.revision)}`)),
      differences(table, c.new && c.old, c.new ?? c.old ?? {})))), said && h("p", { class: "quiet" }, said));
  }

  place.addEventListener("click", e => {
    if (!e.target.closest("button") || running) return;
    state = "reading";
    draw();
    catchUp();
  });
  draw();
  return {
    update(revision) {
      wanted = revision;
      if (!running && done !== wanted && !["forbidden", "stopped"].includes(state)) catchUp();
    },
  };
}
