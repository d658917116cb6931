// What a caller or a role may do. The node decides that; this only shows its answer.

import { path } from "./api.js";
import { h, fill, field, grid, is, query, to } from "./dom.js";
import { get, needs, refreshing } from "./refresh.js";
import { factList, link, titled } from "./parts.js";

const every = 3000; // milliseconds between refreshes
const powers = { view: "see the status", work: "give back tasks", operate: "keep it running", administer: "administer it", measure: "read /metrics" };
const kinds = { table: ["Tables", "some rows", "read", "write", "delete"], procedure: ["Procedures", "under conditions", "call"],
  topic: ["Topics", "some consumers", "read", "append", "consume"], function: ["Functions", "", "evaluate"] };
const capital = word => word[0].toUpperCase() + word.slice(1);

/** rights answers for the settings caller or role, and group. By default it asks about the present caller. @param {URLSearchParams} given */
export function rights(page, given, state) {
  const who = h("select"), where = h("select"),
    form = h("div", { class: "row", hidden: true }, field("rights-of", "Caller or role", "", who), field("rights-in", "Group", "", where));
  let subject = given.get("role") ? "role=" + given.get("role") : given.get("caller") && "caller=" + given.get("caller"), group = given.get("group");
  const asked = () => Object.fromEntries([subject.split("=")]);
  const answer = refreshing(every, async () => {
    const [auth, { tokens }, roles] = await Promise.all([get("/v1/auth"), get("/v1/auth/tokens"), get("/v1/roles")]);
    const groups = (state.status ?? await get("/v1/status")).groups.map(g => g.name), about = name => get(path("groups", name, "rights"), asked());
    if (!groups.length) return h("p", { class: "card empty" }, "Rights apply to groups, and the cluster has none yet.");
    subject ||= auth.caller ? "caller=" + auth.caller.id : "role=reader";
    offerChoices(who, subjects(tokens, roles), subject);
    form.hidden = false;
    let r = await about(group ?? groups[0]).finally(() => offerChoices(where, groups.map(g => [g, g]), group ?? groups[0]));
    if (!group && r.groups.length && !r.groups.includes(r.group)) r = await about(r.groups[0]);
    where.value = group ??= r.group;
    return [!auth.enabled && h("p", { class: "warning" }, "Authentication is off, so a request without a token may do everything. This is what a token may do."), shown(r)];
  }, needs("Only admins of the whole cluster may ask this. The page Access shows your own roles."));
  form.addEventListener("change", e => {
    [subject, group] = [who.value, e.target === where ? where.value : null];
    history.replaceState(null, "", to("access", "rights") + query({ ...asked(), group }));
    fill(answer, h("p", { class: "quiet" }, "Loading …"));
    answer.again();
  });
  page.append(h("p", null, link(["access"], {}, "All tokens and roles")), h("h1", { tabindex: -1 }, "What may this caller do?"), form, answer);
  return { title: "Rights" };
}

// subjects offers a name with several tokens also as a whole.
function subjects(tokens, roles) {
  const callers = [...Map.groupBy(tokens, t => t.name)].flatMap(([name, own]) => [...own.length > 1 ? [[`${name}, all tokens`, "caller=" + name]] : [],
    ...own.map(t => [name + (own.length > 1 ? ", " + t.id : "") + (t.expired ? " (expired)" : ""), "caller=" + t.id])]);
  return [...callers, ...[...roles.roles.map(r => r.role), ...roles.builtin].map(role => ["the role " + role, "role=" + role])];
}

function offerChoices(select, choices, chosen) {
  if (!choices.some(([, value]) => value === chosen)) choices = [[chosen.split("=").pop(), chosen], ...choices];
  fill(select, choices.map(([words, value]) => h("option", { value }, words)));
  if (select.value !== chosen) select.value = chosen;
}

function shown(r) {
  const may = list => list.map(p => powers[p] ?? p).join(", ") || "nothing";
  const names = (list, end = "") => list?.length && (list.includes("*") ? "all" : [...new Set(list)].map((p, i) => [i > 0 && ", ", h("code", null, p + end)]));
  const paths = list => list?.length && [names(list, "…"), r.reserved && list.some(p => p === "*" || r.reserved.startsWith(p) || p.startsWith(r.reserved))
    && [", but none below ", h("code", null, r.reserved)], r.files.when && ["; a role has the condition ", h("code", null, r.files.when)]];
  return [
    h("div", { class: "card" }, factList([
      ["Has a role in", r.groups.join(", ") || "no group"], ["The cluster", may(r.in_cluster)], ["Roles in " + r.group, r.roles.join(", ") || "none"],
      ["The group", r.in_group.length ? may(r.in_group) : r.roles.length ? "only what is listed below" : "nothing"],
      ["Reads files", paths([...r.files.read ?? [], ...r.files.write ?? []]) || "none"], ["Writes files", paths(r.files.write) || "none"],
      ["Emits to topics", names(r.emits) || "none"],
    ])),
    r.void?.map(why => h("p", { class: "warning" }, "A rule permits nothing here. ", why)),
    h("div", { class: "columns" }, Object.keys(kinds).map(kind => permits(kind, r.permits.filter(p => p.kind === kind)))),
  ];
}

// wrapped lets a long name break after its underscores, so that the answers stay in view.
const wrapped = name => name.split(/(?<=_)/).map(part => [part, h("wbr")]);

function permits(kind, list) {
  const [title, partly, ...actions] = kinds[kind];
  const cell = p => p?.extent === "always" ? is("available", "yes") : p?.extent === "sometimes" ? is("warning", partly) : is("notice", "no");
  return list.length > 0 && titled(title, null, grid([kind, ...actions].map(capital),
    [...Map.groupBy(list, p => p.name)].map(([name, own]) => [wrapped(name), ...actions.map(a => cell(own.find(p => p.action === a)))])));
}
