// Who is signed in, and which actions are of no use to them. Hiding those is a courtesy: the node decides.

import { h } from "./dom.js";
import { get } from "./refresh.js";

/** @typedef {"change" | "write" | "operate" | "administer"} Need */

// A role of the user's own may permit changes of data, but never those of the cluster.
const helps = {
  change: role => !["reader", "metrics"].includes(role),
  write: role => !["reader", "metrics", "operator"].includes(role),
  operate: role => role === "operator" || role === "admin",
  administer: role => role === "admin",
};
let caller = null; // null if authentication is off, or before the first answer

/** askCaller learns the present roles. Without an answer, the last ones stay. */
export async function askCaller() {
  try {
    const auth = await get("/v1/auth");
    caller = auth.enabled ? auth.caller : null;
  } catch (refused) {
    if (!refused.problem) throw refused;
  }
}

const covers = (pattern, group) => new RegExp(`^${pattern.split("*").map(part => part.replace(/\W/g, "\\$&")).join(".*")}$`).test(group);

/** lacks lists the needs that no role of the caller meets in a group, or without one, anywhere. @param {string} [group] @returns {Need[]} */
export function lacks(group) {
  if (!caller) return [];
  const roles = caller.roles.map(grant => grant.split("@")).filter(([, pattern = "*"]) => !group || covers(pattern, group)).map(([role]) => role);
  return Object.keys(helps).filter(need => !roles.some(helps[need]));
}

/** signedIn names the caller, and says why a page has no actions. @param {string} [group] */
export const signedIn = group => caller && [
  h("a", { id: "caller", href: "#/access", title: caller.roles.join(", ") }, caller.name), lacks(group).includes("change") && h("span", { class: "tag" }, "read only"),
];
