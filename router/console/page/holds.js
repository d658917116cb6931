// The holds that a group coordinates, and those of other groups that hold its rows.

import { call, path } from "./api.js";
import { h, fill, query, settings } from "./dom.js";
import { act, ask, offer } from "./dialog.js";
import { get, needs, refreshing } from "./refresh.js";
import { link, listing, moment, pager, titled } from "./parts.js";

const every = 1000, listed = 100; // milliseconds between refreshes, and holds of a page

/** holds takes the rows from the status, because the list of holds has none. @param {HTMLElement} body @param {string} group */
export function holds(body, group) {
  const after = settings().get("after"), others = h("div");
  let doubts = [];
  const list = refreshing(every, async () => {
    const page = await get(path("groups", group, "holds"), { after, limit: listed });
    return [listing(["Transaction", "Owner", "Holds", "Since", "Expires", "Actions"], page.holds.map(hold => row(group, hold, doubts)),
      "No transaction waits for a decision."),
      pager(["groups", group, "holds"], { after }, page.next)];
  }, needs("Operators and admins of this group may list and abort its holds."));
  body.append(titled("Holds", null, h("p", { class: "quiet" },
    "A hold is a prepared transaction that waits for its owner to commit or abort it. Until then, others can't change its rows."), list), others);
  return {
    draw(_, status) {
      doubts = status.in_doubt ?? [];
      const foreign = doubts.filter(d => d.group === group && d.coordinator !== group);
      fill(others, foreign.length > 0 && titled("Decided in other groups", null, listing(["Transaction", "Coordinator", "Holds", "Since", "Expires"],
        foreign.map(d => [d.id, link(["groups", d.coordinator, "holds"], {}, d.coordinator), [held(d), d.remedy && h("p", { class: "warn" }, d.remedy)],
          moment(d.since), d.expires && moment(d.expires)]))));
    },
  };
}

// Only admins see the keys of rows, and the status has only each group's oldest holds.
const held = part => (part?.rows ?? part?.tables ?? []).map((name, i) => [i > 0 && ", ", h("code", null, name)]);

function row(group, { id, owner, groups, since, expires }, doubts) {
  const parts = groups.map(name => {
    const part = doubts.find(d => d.group === name && d.coordinator === group && d.id === id && (d.owner ?? "") === owner), names = held(part);
    return h("div", null, names.length ? [name, ": ", names] : "rows of " + name);
  });
  return [id, owner || h("span", { class: "null" }, "none"), parts, moment(since), moment(expires),
    act("abortHold", "Abort …", id, { group, name: owner + "/" + id, id, owner, groups: groups.join(", ") })];
}

offer({
  abortHold: ({ group, id, owner, groups }) => ask(`Abort ${id}?`, "Abort the transaction", [
    h("p", null, `None of its changes are made in ${groups}, and its rows become free at once. This can't be undone.`),
    h("p", { class: "warning" }, `If ${owner || "its sender"} commits it later, that fails with `, h("code", null, "aborted_by_operator"),
      ". What it has done elsewhere in the meantime, such as charging a card, stays done."),
  ], async () => {
    await call("POST", path("groups", group, "holds", id, "abort") + query({ owner }), { body: {} });
    return `${id} is aborted.`;
  }),
}, "operate");
