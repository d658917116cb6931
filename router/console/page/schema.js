// A group's schema: tables, references, procedures and the rest.

import { schemaOf } from "./api.js";
import { h, fill, busy, grid, clock, to } from "./dom.js";
import { columnsOf } from "./results.js";
import { stepList, text } from "./steps.js";
import { edit, hasDraft } from "./schemaedit.js";
import { changeProgress } from "./schemaplan.js";

const tag = (words, kind = "") => h("span", { class: "tag " + kind }, words);

/** schema is the page of a group's schema, or its editor. @param {Element} body @param {string} group @param {string[]} rest */
export function schema(body, group, [part]) {
  if (part === "edit") return edit(body, group);
  const notes = h("div", { class: "stack" }), place = h("div", { class: "stack schema" });
  let version, failed = false, loading = false;
  const load = async () => {
    loading = true;
    await busy(null, place, () => schemaOf(group).then(document => {
      failed = false;
      return whole(group, document);
    }, refused => {
      failed = refused.problem?.retryable;
      if (refused.problem?.code !== "not_found") throw refused;
      return h("p", { class: "card empty" }, "The group has no schema yet. ", h("a", { "data-needs": "administer", href: to("groups", group, "schema", "edit") }, "Write one"));
    }));
    loading = false;
  };
  body.append(notes, place);
  load();
  return {
    draw(g, status) {
      fill(notes, status.outdated ? h("p", { class: "warning" }, "The schema may have changed since this page read it.") : changeProgress(g.schema_change));
      version ??= g.schema_version;
      if (status.outdated || loading || !failed && version === g.schema_version) return;
      version = g.schema_version;
      load();
    },
  };
}

function whole(group, document) {
  const { derived, tables = {}, procedures = {}, ...others } = document, links = references(tables), editor = to("groups", group, "schema", "edit");
  const section = (title, ...content) => h("section", null, h("h2", null, title), content);
  return [
    h("div", { class: "head" }, h("span", { class: "quiet" }, `Language ${derived.language}`), hasDraft(group) && tag("You have an edit that is not applied", "warn"),
      h("a", { class: "button end", id: "edit", "data-needs": "administer", href: editor }, hasDraft(group) ? "Continue editing" : "Edit")),
    section("Tables", Object.keys(tables).length ? h("div", { class: "cards" }, Object.entries(tables).map(([name, t]) => table(group, name, t, links)))
      : h("p", { class: "card empty" }, "The schema has no tables.")),
    links.length > 0 && section("References", grid(["From", "To", "When the target is deleted"], links.map(r => [
      h("code", null, `${r.from} (${r.columns.join(", ")})`), h("code", null, `${r.table} (${tables[r.table]?.key.join(", ") ?? ""})`),
      { cascade: "the row is deleted too", set_null: "the reference becomes null" }[r.on_delete] ?? "the delete is refused"]))),
    section("Procedures", Object.keys(procedures).length ? h("div", { class: "card procedures" }, Object.keys(procedures).map(name => procedure(group, name, document)))
      : h("p", { class: "card empty" }, "The schema has no procedures.")),
    Object.entries(others).map(([name, all]) => section(name[0].toUpperCase() + name.slice(1).replaceAll("_", " "), definitions(all))),
    derived.conversions && section("Conversions", grid(["Column", "Converted", "Type", "From"], derived.conversions.map(c =>
      [`${c.table}.${c.column}`, c.time ? clock(c.time) : "", c.was ? `${c.was} to ${c.type}` : c.type, h("code", null, c.from ?? "")]))),
    derived.runs && section("Runs over tables", grid(["Procedure", "Table", "Run", "Last batch"], derived.runs.map(r =>
      [r.procedure + (r.dropped ? " (dropped)" : ""), r.table, `${r.run}, ${r.done ? "finished" : "unfinished"}`, clock(r.time)]))),
    derived.dropped && section("Dropped, and still kept", grid(["Name", "Dropped", "Kept until", "To bring it back"], derived.dropped.map(d =>
      [d.name, clock(d.time), clock(d.kept_until), h("code", null, `lockstep schema restore ${group} ${d.name} --revision ${d.revision}`)]))),
    asText(group),
  ];
}

// references lists those of single columns and those of tables in one form.
const references = tables => Object.entries(tables).flatMap(([from, t]) => [
  ...Object.entries(t.columns).filter(([, c]) => c.references).map(([name, c]) => ({ from, columns: [name], table: c.references, on_delete: c.on_delete })),
  ...Object.values(t.references ?? {}).map(r => ({ from, ...r })),
]);

const settingsOf = fields => Object.entries(fields).map(([name, v]) => [h("i", null, name), v !== true || name === "default" ? ` ${text(v)} ` : " "]);

function table(group, name, t, links) {
  const { columns, key, indexes = {}, checks = [], references: _references, ...others } = t, users = [...new Set(links.filter(r => r.table === name).map(r => r.from))];
  const fact = (title, lines) => lines.length > 0 && [h("dt", null, title), h("dd", null, lines.map(line => h("div", null, line)))];
  const facts = [
    fact("Indexes", Object.entries(indexes).map(([index, { columns: on, ...rest }]) => h("code", null, `${index} (${on.join(", ")}) `, settingsOf(rest)))),
    fact("Checks", checks.map(({ expr, code }) => h("code", null, `${text(expr)} `, code && settingsOf({ code })))),
    fact("Used by", users.length ? [users.join(", ")] : []), Object.entries(others).map(([setting, v]) => fact(setting, [h("code", null, text(v))])),
  ].flat(2).filter(Boolean);
  return h("div", { class: "card stack" },
    h("div", { class: "line" }, h("h3", null, h("a", { href: to("groups", group, "tables", name) }, name)), editLink(group, "tables", name)),
    h("table", { "aria-label": "Columns of " + name }, h("tbody", null, columnsOf(t).map(c => {
      const { type, optional, references: _target, on_delete: _onDelete, ...rest } = columns[c];
      return h("tr", null, h("th", { scope: "row" }, c, " ", key.includes(c) && tag(key.length > 1 ? `key ${key.indexOf(c) + 1}` : "key")),
        h("td", null, h("code", null, type, " ", settingsOf({ ...optional && { optional }, ...rest }),
          links.filter(r => r.from === name && r.columns.includes(c)).map(r => `→ ${r.table} `))));
    }))),
    facts.length > 0 && h("dl", { class: "facts" }, facts));
}

const editLink = (group, section, name) => h("a", {
  class: "quiet", "data-needs": "administer", href: to("groups", group, "schema", "edit") + "?" + new URLSearchParams({ at: `/${section}/${name}` }), "aria-label": "Edit " + name,
}, "Edit");

function procedure(group, name, document) {
  const { params = {}, private: hidden } = document.procedures[name], { params: types = {}, result, reads_only: reads } = document.derived.procedures[name];
  const signature = Object.entries(params).map(([p, type]) => `${p}: ${types[p] ?? text(type)}`).join(", ");
  return h("details", null,
    h("summary", null, h("code", null, h("b", null, name), `(${signature})`, result !== "null" && h("i", null, " → " + result)),
      " ", reads && tag("only reads"), " ", hidden && tag("private")),
    h("div", { class: "stack" }, stepList(document, name).list,
      h("div", { class: "buttons" }, !hidden && h("a", { href: to("groups", group, "transact", name), "aria-label": "Try " + name }, "Try"),
        editLink(group, "procedures", name))));
}

// definitions shows any other section, such as topics, schedules or functions.
function definitions(all) {
  if (Array.isArray(all) || typeof all !== "object") return h("p", { class: "card" }, [all].flat().map(text).join(", "));
  return h("div", { class: "card stack" }, Object.entries(all).map(([name, fields]) => h("div", null, h("code", null, h("b", null, name), " ",
    fields && typeof fields === "object" ? settingsOf(fields) : text(fields)))));
}

function asText(group) {
  const place = h("div"), details = h("details", null, h("summary", null, "The whole document"), place);
  details.addEventListener("toggle", () => details.open && busy(null, place, async () =>
    h("pre", { tabindex: 0, role: "group", "aria-label": "The schema's document" }, (await schemaOf(group, "application/yaml")).replace(/^derived:\n(?: .*\n)*/m, ""))));
  return details;
}
