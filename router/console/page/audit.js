// The audit log, with filters and an export.

import { call } from "./api.js";
import { write } from "./exact.js";
import { h, busy, clock, download, is, number, plural } from "./dom.js";
import { listing } from "./parts.js";

const most = 10000; // the cluster keeps this many
const shown = 200; // rows at a time; a filter finds the others

export function audit(page) {
  const place = h("div", { class: "stack" }), text = h("input", { id: "search", type: "search", autocomplete: "off", spellcheck: "false", placeholder: "alice bank 403" });
  const since = h("select", { id: "since" }, Object.entries({ "": "any time", 1: "an hour ago", 24: "a day ago", 168: "a week ago" }).sort(([a], [b]) => a - b).map(([hours, words]) => h("option", { value: hours }, words)));
  const refused = h("input", { id: "refused", type: "checkbox" }), load = h("button", { type: "button" }, "Refresh"), save = h("button", { type: "button", id: "export", disabled: true }, "Export"), said = h("div", { role: "status" });
  const form = h("form", { class: "row" }, h("div", { class: "field" }, h("label", { for: "search" }, "Search"), text), h("div", { class: "field" }, h("label", { for: "since" }, "Since"), since),
    h("label", { class: "check" }, refused, "Only refused requests"), load, save);
  page.append(h("h1", { tabindex: -1 }, "Audit log"), h("p", { class: "quiet" }, "If authentication is on, administrative requests are recorded before they are executed. Export saves the matching entries, one JSON document per line."), form, said, place);

  let all = null, on = true;
  const found = () => {
    const words = text.value.toLowerCase().split(/\s+/).filter(Boolean), from = since.value && Date.now() - since.value * 3600000;
    return all.filter(a => (!from || Date.parse(a.time) >= from) && (!refused.checked || a.status >= 400) && words.every(w => lineOf(a).includes(w)));
  };
  const draw = () => all && place.replaceChildren(...table(found(), all.length, on));
  const ask = () => busy(load, place, async () => {
    [{ actions: all }, { enabled: on }] = await Promise.all([call("GET", "/v1/audit?limit=" + most), call("GET", "/v1/auth")]);
    save.disabled = false;
    all.reverse(); // the newest first
    return table(found(), all.length, on);
  });
  form.addEventListener("submit", e => e.preventDefault());
  form.addEventListener("input", draw);
  load.addEventListener("click", ask);
  save.addEventListener("click", () => {
    const list = found();
    download(`lockstep-audit-${new Date().toISOString().slice(0, 10)}.ndjson`, "application/x-ndjson", list.map(a => write(a) + "\n"));
    said.replaceChildren(h("p", { class: "done" }, `${plural(list.length, "line")} exported.`));
  });
  ask();
  return { title: "Audit" };
}

const lineOf = a => [a.time, a.caller || "unknown", a.from, a.node, a.action, a.group, a.target, a.status, a.detail, a.request].join(" ").toLowerCase();

function table(list, all, on) {
  const off = !on && h("p", { class: "card" }, "Authentication is off: everybody may do everything, and only changes of tokens and roles are recorded. ", h("code", null, "lockstep auth enable"), " turns it on.");
  if (!list.length) return [off, h("p", { class: "card empty" }, all ? "Nothing was found." : "Nothing is recorded yet.")].filter(Boolean);
  return [off,
    listing(["Time", "Caller", "Action", "Target", "Result", "Node"], list.slice(0, shown).map(a => [
      clock(a.time), [a.caller || "(unknown)", h("small", null, " " + a.from)], a.action.replaceAll("_", " "), [a.group, a.target].filter(Boolean).join(": "),
      [a.status ? is(a.status < 400 ? "available" : "unavailable", String(a.status)) : "unknown", a.detail && h("small", null, " " + a.detail)], a.node])),
    h("p", { class: "quiet" }, `${plural(list.length, "action")} of ${number(all)}` + (list.length > shown ? `; the last ${shown} are shown.` : "."))].filter(Boolean);
}
