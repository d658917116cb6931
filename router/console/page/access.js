// Whether authentication is on, who has tokens, and creating and revoking them.

import { call, path } from "./api.js";
import { h, clock, field, is, number, settings } from "./dom.js";
import { act, ask, dialog, offer } from "./dialog.js";
import { get, needs, refreshing } from "./refresh.js";
import { builtIn, pending, roleEditor, roleList } from "./roles.js";
import { rights } from "./rights.js";
import { link, listing, moment, titled } from "./parts.js";

const every = 2000; // milliseconds between refreshes
const lifetimes = { "30 days": "30d", "1 day": "1d", "7 days": "7d", "90 days": "90d", "1 year": "365d", never: "" };
const limits = { rate: "requests/s", concurrency: "at a time", max_bytes: "bytes a request", cost: "cost units/s" };
let known = { roles: [], groups: [] }; // the choices for a new token

/** access shows the tokens and roles, a role's editor, or what a caller may do. @param {HTMLElement} page @param {string[]} segments */
export function access(page, [part, name], state) {
  if (part === "roles" && name) return roleEditor(page, name, state);
  if (part === "rights") return rights(page, settings(), state);
  const roles = roleList();
  const top = refreshing(every, async () => {
    const auth = await get("/v1/auth"), admin = !auth.enabled || auth.admins;
    roles.element.hidden = !admin;
    if (!admin) return [mode(auth), h("p", { class: "card empty" }, "Only admins of the whole cluster see tokens and roles. Ask one of them for more access.")];
    const [{ tokens }, list] = await Promise.all([get("/v1/auth/tokens"), get("/v1/roles")]);
    known = { roles: [...list.builtin, ...list.roles.map(r => r.role)], groups: state.status?.groups.map(g => g.name) ?? [] };
    roles.show(list, tokens);
    return [mode(auth), titled("Tokens", act("createToken", "Create a token …", "", {}, "main"),
      listing(["Name", "Roles", "Created", "Expires", "Actions"], tokens.map(t => row(t, auth.caller)),
        "There are no tokens yet. Create one for each colleague and application."))];
  }, problem => {
    roles.element.hidden = true;
    return needs("Only admins of the whole cluster see tokens and roles.")(problem);
  });
  page.append(h("h1", { tabindex: -1 }, "Access"), top, roles.element);
  return { title: "Access" };
}

const tags = roles => roles.map(r => [h("span", { class: "tag" }, r), " "]);

function mode({ enabled, caller, admins }) {
  if (!enabled) {
    return h("p", { class: "warning" }, h("strong", null, "Authentication is off."),
      " Anyone who reaches the cluster may do everything, with any token or none. Turn it on with ",
      h("code", null, "lockstep auth enable --out admin.token"), ".");
  }
  const meanings = admins ? [] : caller?.roles.map(r => r.split("@")).filter(([role]) => builtIn(role)) ?? [];
  return h("div", { class: "card" }, h("p", null, is("available", "Authentication is on."), " ",
    caller ? ["You are ", h("strong", null, caller.name), ", with ", tags(caller.roles),
      admins && link(["access", "rights"], { caller: caller.id }, "What may I do?")] : "You are not signed in."),
  meanings.map(([role, group]) => h("p", { class: "quiet" }, `In ${group ?? "all groups"}, ${role} ${builtIn(role)}.`)));
}

function row(t, me) {
  const own = t.id === me?.id, limited = Object.keys(limits).filter(key => t[key]).map(key => `${number(t[key])} ${limits[key]}`).join(", ");
  return [[t.name, " ", own && h("span", { class: "tag main" }, "you"), h("div", null, h("small", null, t.certificate ? "client certificate" : t.id))],
    [tags(t.roles), limited && h("div", null, h("small", null, limited))], clock(t.made), t.expired ? is("expired") : t.expires ? moment(t.expires) : "never",
    [link(["access", "rights"], { caller: t.id }, "What may it do?"), act("revokeToken", "Revoke …", `${t.name}, ${t.id}`, { name: t.id, caller: t.name, own })]];
}

function createToken() {
  const select = (name, options) => h("select", { name }, options.map(([words, value]) => h("option", { value, selected: value === "reader" && name === "role" }, words)));
  const role = select("role", known.roles.map(r => [r, r])), meaning = h("p", { class: "quiet", id: "token-meaning" });
  const explain = () => { meaning.textContent = builtIn(role.value) ? `${role.value} ${builtIn(role.value)}.` : `${role.value} is one of your own roles.`; };
  const name = h("input", { name: "name", required: true, autocomplete: "off", maxlength: 64, pattern: "[A-Za-z0-9][A-Za-z0-9_.\\-]*", title: "Letters, digits, - _ and ." });
  role.addEventListener("change", explain);
  role.setAttribute("aria-describedby", meaning.id);
  explain();
  const fields = h("div", { class: "stack" }, field("token-name", "Name", "of the person or application; letters, digits, - _ and .", name), field("token-role", "Role", "", role), meaning,
    field("token-group", "In", "", select("group", [["all groups", ""], ...known.groups.map(g => ["only " + g, g])])),
    field("token-more", "More roles", "optional, such as writer@shop", h("input", { name: "more", autocomplete: "off", spellcheck: "false" })),
    field("token-expires", "Expires after", "", select("expires", Object.entries(lifetimes))));
  ask("Create a token", "Create", fields, async (_, form) => {
    const roles = [[form.get("role"), form.get("group")].filter(Boolean).join("@"), ...form.get("more").split(/[\s,]+/).filter(Boolean)];
    const made = await call("POST", "/v1/auth/tokens", { body: { name: form.get("name"), roles, expires: form.get("expires") } });
    if (dialog.open && fields.isConnected) fields.replaceWith(secret(made));
    else reveal(made);
    return created(made);
  });
  name.focus();
}

const scoped = grant => grant.includes("@") || !builtIn(grant) ? grant.replace("@", " in ") : grant + " in all groups";
const created = made => `The token of ${made.name} is created, with ${made.roles.map(scoped).join(", ")}.` + pending(made);

// reveal shows a token whose dialog was closed before the answer came. There is no second chance to see it.
function reveal(made) {
  if (dialog.open) dialog.addEventListener("close", () => reveal(made), { once: true });
  else ask("Create a token", null, [secret(made), h("p", { class: "done" }, created(made))]);
}

// secret shows a new token, and takes it out of the page when the dialog closes.
function secret(made) {
  const text = h("code", { id: "new-token" }, made.token), copy = h("button", { type: "button", id: "copy-token" }, "Copy"), said = h("small", { role: "status" });
  copy.addEventListener("click", async () => {
    getSelection().selectAllChildren(text);
    // navigator.clipboard needs a secure context, which plain HTTP on a private network isn't.
    const copied = await navigator.clipboard?.writeText(made.token).then(() => true, () => false) || document.execCommand("copy");
    said.textContent = copied ? "Copied." : "The browser refused. The token is selected, so copy it with the keyboard.";
  });
  dialog.addEventListener("close", function forget() {
    if (dialog.open) return; // the event is that of an earlier dialog
    text.remove();
    dialog.removeEventListener("close", forget);
  });
  return h("div", { class: "stack" }, h("p", null, h("strong", null, "Copy the token now."), " It is not shown again."), h("div", { class: "secret" }, text, copy), said,
    h("p", { class: "quiet" }, `${made.name} enters it to sign in to this console, or sets `, h("code", null, "LOCKSTEP_TOKEN"), " for the command line."));
}

const revokeToken = ({ name: id, caller, own }) => ask(`Revoke this token of ${caller}?`, "Revoke", [
  h("p", null, "The token ", h("code", null, id), " and its sessions stop working at once. This can't be undone. Calls that it has delayed still run."),
  own !== undefined && h("p", { class: "warning" }, h("strong", null, "This is your own token."), " You will be signed out, and need another one to sign in again."),
], async () => "The token is revoked." + pending(await call("DELETE", path("auth", "tokens", id))));

offer({ createToken, revokeToken });
