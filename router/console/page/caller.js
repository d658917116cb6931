// Who is signed in, and which actions are of no use to them. Hiding those is a courtesy: the node decides.

import { wantsToken } from "./api.js";
import { act, ask, dialog, offer } from "./dialog.js";
import { h, field, to } from "./dom.js";
import { get } from "./refresh.js";

/** @typedef {"change" | "write" | "operate" | "administer"} Need */

// A role of the user's own may permit changes of data, but never those of the cluster. It may be named metrics.
const helps = {
  change: role => role !== "reader",
  write: role => role !== "reader" && role !== "operator",
  operate: role => role === "operator" || role === "admin",
  administer: role => role === "admin",
};
let caller = null; // null if authentication is off, or before the first answer
let groups = []; // the names and patterns that its roles cover

/** askCaller learns the present roles. Without an answer, the last ones stay. */
export async function askCaller() {
  try {
    const auth = await get("/v1/auth");
    caller = auth.enabled ? auth.caller : null;
    groups = auth.groups ?? [];
  } catch (refused) {
    if (!refused.problem) throw refused;
  }
}

const covers = (pattern, group) => new RegExp(`^${pattern.split("*").map(part => part.replace(/\W/g, "\\$&")).join(".*")}$`).test(group);

/** lacks lists the needs that no role of the caller meets in a group, or without one, in the cluster. @param {string} [group] @returns {Need[]} */
export function lacks(group) {
  if (!caller) return [];
  // Only a role in all groups operates or administers the cluster.
  const applies = (pattern, need) => group ? covers(pattern, group) : pattern === "*" || need === "change" || need === "write";
  const grants = caller.roles.map(grant => grant.split("@"));
  return Object.keys(helps).filter(need => !grants.some(([role, pattern = "*"]) => helps[need](role) && applies(pattern, need)));
}

/** signedIn names the caller, and says why a page has no actions. @param {string} [group] */
export const signedIn = group => caller && !wantsToken() && [
  h("a", { id: "caller", href: "#/access", title: caller.roles.join(", ") }, caller.name), lacks(group).includes("change") && h("span", { class: "tag" }, "read only"),
];

/** ownGroups leads a caller who may not see the status to its groups. */
export function ownGroups() {
  const isPattern = name => name.includes("*"), patterns = groups.filter(isPattern);
  return groups.length > 0 && h("p", { id: "own-groups" }, "Your groups: ",
    groups.filter(name => !isPattern(name)).map(name => [h("a", { href: to("groups", name, "tables") }, name), " "]),
    patterns.length > 0 && act("openGroup", `Open one of ${patterns.join(", ")} …`));
}

// The node doesn't list the groups of a pattern, because those may be other tenants'.
offer({
  openGroup: () => ask("Open a group", "Open", [field("group-name", "Name", "", h("input", { name: "group", required: true }))], async (_, given) => {
    dialog.close();
    location.hash = to("groups", given.get("group").trim(), "tables");
  }),
});
