// Roles in plain words, and their editor.

import { call, failure, path } from "./api.js";
import { h, fill, busy, field, plural, query, to } from "./dom.js";
import { act, ask, keepsEdit, offer } from "./dialog.js";
import { mark } from "./policies.js";
import { get } from "./refresh.js";
import { link, listing, titled } from "./parts.js";

const meanings = new Map([
  ["reader", "may read all rows, topics and files, and change nothing"], ["writer", "may read and change all rows, topics and files, and call all procedures"],
  ["operator", "may manage nodes and groups, and sees no rows or files"], ["admin", "may do everything"], ["metrics", "may read only /metrics"],
  ["config-reader", "may read the configuration and the status, and sees no rows or files"],
]);
const example = (name, group) => `role: ${name}
group: ${JSON.stringify(group)}          # a name, or a pattern with *
read: ["*"]            # all tables, or: [{table: accounts, when: "row.owner == caller.name"}]
# write: [accounts]
# call: [{procedure: transfer, when: "params.amount <= 50"}]
# files: {read: [invoices/]}
`;

/** builtIn says what a built-in role is for. @param {string} role @returns {string|undefined} */
export const builtIn = role => meanings.get(role);

/** pending names the groups that don't have a change of rights yet. @param {{pending?: string[]}} result */
export const pending = result => result.pending?.length ? ` The nodes enforce this already, but it is not yet in the log of ${result.pending.join(", ")}.` : "";

/** roleList returns the section of roles, and show, which takes the answer of GET /v1/roles and the tokens. */
export function roleList() {
  const place = h("div", { class: "stack" }), name = h("input", { required: true, autocomplete: "off", placeholder: "name", pattern: "[A-Za-z0-9][A-Za-z0-9_.\\-]*" });
  const create = h("form", { class: "row" }, field("new-role", "New role", "", name), h("button", null, "Create")), element = titled("Roles", null, place, create);
  create.addEventListener("submit", e => {
    e.preventDefault();
    location.hash = to("access", "roles", name.value);
  });
  element.hidden = true;
  const show = (list, tokens) => {
    const count = role => String(holders(tokens, role).length), may = role => link(["access", "rights"], { role }, "What may it do?");
    fill(place, list.troubles?.map(t => h("p", { class: "warning" }, t.what, t.do && [". To fix it: ", t.do])), listing(["Role", "Groups", "Permits", "Tokens", "Actions"], [
      ...list.roles.map(r => [r.role, !r.group || r.group === "*" ? "all" : r.group,
        [rules(r), Object.hasOwn(list.broken ?? {}, r.role) && h("span", { class: "tag warn" }, "has broken rules")],
        count(r.role), [may(r.role), link(["access", "roles", r.role], {}, "Edit")]]),
      ...list.builtin.map(role => [[role, " ", h("span", { class: "tag" }, "built in")], "all, or as in the token", builtIn(role), count(role), may(role)]),
    ]));
  };
  return { element, show };
}

const holders = (tokens, role) => tokens.filter(t => !t.expired && t.roles.some(r => r.split("@")[0] === role));

// rules puts a role's document into words.
function rules(r) {
  const code = text => h("code", null, text), named = (name, all, kind = "") => name === "*" ? all : [kind, code(name)];
  const rows = (conditions, lead) => Object.entries(conditions ?? {}).map(([table, when]) => [lead, code(table), " where ", code(when)]);
  const each = (list, key, words) => (list ?? []).map(rule => typeof rule === "string" ? { [key]: rule } : rule).map(rule => h("div", null, words(rule),
    rule.when && [" if ", code(rule.when)], rows(rule.rows, ", on rows of "), rows(rule.writes, ", writing only rows of ")));
  const topic = x => named(x.topic, "all topics", "the topic "), files = x => named(x.prefix, "all files", "files that begin with ");
  const prefixes = (/** @type {string[] | undefined} */ list) => list?.map(prefix => ({ prefix, when: r.files.when }));
  return [
    each(r.call, "procedure", x => ["call ", named(x.procedure, "all procedures")]),
    each(r.read, "table", x => ["read ", x.topic ? topic(x) : named(x.table, "all tables")]),
    each(r.write, "table", x => ["read and write ", named(x.table, "all tables")]),
    each(r.emit, "topic", x => ["emit to ", topic(x)]), each(r.append, "topic", x => ["append to ", topic(x)]),
    each(r.functions, "name", x => ["evaluate ", named(x.name, "all functions")]),
    each(r.consume, "topic", x => ["consume ", topic(x), x.consumer && [" as ", code(x.consumer)]]),
    each(prefixes(r.files?.read), "prefix", x => ["read ", files(x)]), each(prefixes(r.files?.write), "prefix", x => ["read and write ", files(x)]),
    r.users === true && h("div", null, "issue sessions for users"), r.holds === true && h("div", null, "hold rows as a user"),
    Object.entries(r.lookups ?? {}).map(([name, l]) => h("div", null, code(name), " is the row ", code(`${l.table}[${l.key.join(", ")}]`))),
  ];
}

/** roleEditor creates or changes a role, but never overwrites a version that it hasn't shown. @param {HTMLElement} page @param {string} name */
export function roleEditor(page, name, state) {
  const text = h("textarea", { rows: 14, spellcheck: "false" }), place = h("div", { class: "stack", role: "status" }), rebind = h("input", { type: "checkbox" });
  const check = h("button", { type: "button" }, "Check"), apply = h("button", { class: "main" }, "Apply");
  const stored = h("span", { class: "buttons", hidden: true }, act("deleteRole", "Delete …", "", { name }, null),
    link(["access", "rights"], { role: name }, "What may it do?"));
  const renamed = h("label", { class: "check", hidden: true }, rebind, "Let its names cover what has taken the name of something renamed");
  const form = h("form", { class: "stack", hidden: true }, field("role", "Document", "YAML", text), renamed, h("div", { class: "buttons" }, apply, check, stored));
  let tag, saved = ""; // saved is the text that leaving doesn't lose
  const put = (button, dry) => busy(button, place, async () => {
    const sent = text.value;
    const headers = tag ? { "If-Match": tag } : { "If-None-Match": "*" };
    const r = await call("PUT", path("roles", name) + query({ dry_run: dry, rebind: rebind.checked }),
      { body: sent, type: "application/yaml", headers }).catch(refused => {
      throw refused.problem?.code === "changed" ? failure("The role has changed", "changed", "Somebody changed it meanwhile. Copy your text, and reload the page.") : refused;
    });
    if (!dry) [tag, saved, stored.hidden] = [`"${r.version}"`, sent, false];
    return [h("p", { class: "done" },
      !r.changed ? "The role is valid and already applied." : dry ? "The role is valid, but not applied yet." : "The role is applied." + pending(r)),
      ...(r.warnings ?? []).map(text => h("p", { class: "warning" }, text)),
      r.unchecked && h("p", { class: "warning" }, `This node could not check it against the schema of ${r.unchecked.join(", ")}.`),
        h("div", { class: "card" }, rules(r.document))];
  }).then(() => mark(text, place));
  check.addEventListener("click", () => put(check, true));
  form.addEventListener("submit", e => {
    e.preventDefault();
    put(apply, false);
  });
  text.addEventListener("input", () => !apply.disabled && !place.querySelector(".problem") && busy(null, place, () => null)); // errors stay while they are fixed
  page.append(h("p", null, link(["access"], {}, "All tokens and roles")), h("h1", { tabindex: -1 }, "Role " + name), h("div", { class: "stack" }, form, place));
  busy(null, place, async () => {
    const list = await get("/v1/roles"), there = list.roles.some(r => r.role === name);
    if (list.builtin.includes(name)) return h("p", null, `${name} is built in, and can't be changed. It ${builtIn(name)}.`);
    ({ tag, text: text.value } = there ? await call("GET", path("roles", name), { accept: "application/yaml", raw: true }) : { text: example(name, state.status?.groups[0]?.name ?? "*") });
    saved = text.value;
    [form.hidden, stored.hidden, renamed.hidden] = [false, !there, !Object.hasOwn(list.broken ?? {}, name)];
    return h("p", { class: "quiet" }, there ? "A change applies at once to all who have the role." : "This role doesn't exist yet. Here is an example to begin with.");
  });
  return { title: "Role " + name, objects: keepsEdit("the role " + name, () => text.value !== saved) };
}

async function deleteRole({ name }) {
  const users = await get("/v1/auth/tokens").then(({ tokens }) => [...new Set(holders(tokens, name).map(t => t.name))], () => null);
  ask(`Delete the role ${name}?`, "Delete", [
    h("p", null, "Tokens and tasks that have it lose its rights at once. They get those of a new role with this name."),
    users?.length > 0 && h("p", { class: "warning" },
      `It is the role of ${plural(users.length, "caller")}: ${users.slice(0, 10).join(", ")}${users.length > 10 ? " …" : "."}`),
  ], async () => {
    const result = await call("DELETE", path("roles", name));
    location.hash = to("access");
    return `The role ${name} is deleted.` + pending(result);
  });
}

offer({ deleteRole });
