// The plan of a schema change, and the progress of one that is running.

import { h, number, plural } from "./dom.js";

/** risks identifies what a plan destroys and breaks. Counts are left out, because traffic changes them. @param {object} plan @returns {string} */
export const risks = ({ lost = [], dependants = [], more_dependants: more }) =>
  JSON.stringify([lost.map(l => [l.place, l.deletes]).sort(), dependants.map(d => [d.kind, d.name, !d.name && d.count]).sort(), more]);

// conversions lists the columns whose values a plan replaces for good.
function conversions({ changes = [], passes = [] }) {
  const computed = place => passes.some(p => p.for.includes(`${place}.computed`));
  return changes.filter(place => /^tables\.[^.]+\.columns\.[^.]+$/.test(place) && !computed(place));
}

/** losesData tells whether a plan needs drops=allow. @param {object} plan @returns {boolean} */
export function losesData(plan) {
  const { lost = [], dependants = [], more_dependants: more = 0 } = plan;
  return lost.length > 0 || conversions(plan).length > 0 || dependants.some(d => d.kind === "messages") || more > 0;
}

function extent({ place, deletes, expired = 0, rows, all }) {
  if (deletes) return `${deletes}: ${all ? "" : "at least "}${plural(expired, "row")} at once, and ${all ? number(rows - expired) : "others"} later. They can't be restored`;
  if (place.startsWith("topics.")) return `${plural(rows, "message")} and all consumers. They can't be restored`;
  return (place.includes(".columns.") ? "its values in " : "") + (all ? "" : "more than ") + plural(rows, "row");
}

const code = words => h("code", null, words);
const list = lines => h("ul", null, lines.map(line => h("li", null, line)));
const consent = (id, words) => h("label", { class: "check" }, h("input", { type: "checkbox", id, required: true }), words);

/** planView shows a plan, with a required checkbox each for what it drops, overwrites and breaks. @param {object} plan @returns {any[]} */
export function planView({ adds = [], changes = [], drops = [], renames = [], retires = [], passes = [], warnings = [], lost = [], dependants = [], more_dependants: more }) {
  const converted = conversions({ changes, passes });
  const facts = [
    ["Removes", drops.filter(place => !lost.some(l => l.place === place)).map(code)],
    ["Renames", renames.map(r => [code(r.from), " to ", code(r.place), "; both names work"])],
    ["Retires", retires.map(r => [code(r.from), ", the old name of ", code(r.place)])],
    ["Changes", changes.filter(place => !converted.includes(place)).map(code)],
    ["Adds", adds.map(code)],
    ["Reads", passes.map(p => [`${p.all ? "" : "more than "}${plural(p.rows, "row")} of ${p.table}, for `, code(p.for.join(", "))])],
  ].filter(([, lines]) => lines.length);
  const restorable = lost.some(l => !l.deletes && !l.place.startsWith("topics."));
  return [
    lost.length > 0 && h("div", { class: "problem" }, h("h3", null, "It drops data"), list(lost.map(l => [code(l.place), ": ", extent(l)])),
      restorable && h("p", { class: "quiet" }, "From cluster format 3 on, ", code("lockstep schema restore"), " brings a table or column back for a day. ",
        adds.length > 0 && ["To rename instead, add ", code("renamed_from: OLD_NAME"), " under the new name."]),
      consent("drops", "Drop this data")),
    converted.length > 0 && h("div", { class: "problem" }, h("h3", null, "It replaces values in every row"), list(converted.map(code)),
      h("p", { class: "quiet" }, "The old values can't be restored. To keep them, compute a new column instead."), consent("converts", "Replace these values")),
    dependants.length > 0 && h("div", { class: "warning stack" }, h("h3", null, "It breaks what depends on the schema"),
      list([...dependants.map(d => d.detail), ...more ? [`${number(more)} more`] : []]), consent("breaks", "Break these")),
    warnings.length > 0 && h("div", { class: "warning" }, list(warnings)),
    facts.length > 0 && h("dl", { class: "facts" }, facts.map(([title, lines]) => [h("dt", null, title), h("dd", null, lines.map(line => h("div", null, line)))])),
    !lost.length && !converted.length && !dependants.length && h("p", { class: "quiet" }, "It drops no data and breaks nothing."),
  ];
}

/** changeProgress shows a running change. @param {object | undefined} change @returns {Element | undefined} */
export function changeProgress(change) {
  if (!change) return undefined;
  const { rows_done: done, rows_total: total, state } = change;
  return h("div", { class: "card stack" },
    h("p", null, h("strong", null, state === "failed" ? "A schema change has failed and is being undone." : "A schema change is running."),
      ` It has read ${total ? `${number(done)} of about ${plural(total, "row")}` : plural(done, "row")}. Transactions continue with the present schema.`),
    h("progress", { value: total > 0 && Math.min(done / total, 1), max: 1, "aria-label": "Progress of the schema change" }));
}
