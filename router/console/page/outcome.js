// Why a transaction aborted, and the outcome of an earlier one by its id.

import { call, path } from "./api.js";
import { h, clock, number, to } from "./dom.js";
import { named, result } from "./results.js";
import { line, parts, stepAt, text } from "./steps.js";

const mostCandidates = 10;

// definition shows what the schema has at the place of a source.
function definition(schema, place) {
  const [, procedure, at] = /^procedures\.([^.]+)\.(.+)$/.exec(place) ?? [], [, table, n] = /^tables\.([^.]+)\.checks\[(\d+)\]/.exec(place) ?? [];
  const known = at === "return" ? schema.procedures?.[procedure] : at && stepAt(schema, procedure, at);
  const check = table && schema.tables?.[table]?.checks?.[n];
  return known ? line(schema, procedure, at) : check && h("code", null, h("b", null, "check"), ` ${text(check.expr)} else ${check.code}`);
}

/**
 * abort explains an abort with the schema's lines, outermost first, and the values that its step used.
 * @param {object} schema @param {string} title @param {{code: string, message?: string, detail?: string, step?: string, source?: object[]}} why
 * @param {[string, any][]} used @param {...any} notes @returns {Element}
 */
export function abort(schema, title, { code, message, detail, step, source }, used, ...notes) {
  return h("div", { class: "problem", role: "alert" },
    h("p", null, h("strong", null, title), " ", h("code", null, code)), h("p", null, message ?? detail),
    source?.length ? source.map(s => h("div", { class: "source" },
      h("small", null, h("b", null, s.file ? `${s.file}:${s.line}` : `line ${s.line}`, s.column && `${s.file ? ":" : ", column "}${s.column}`), " ", s.place), definition(schema, s.place)))
      : step && h("p", null, "At ", h("code", null, step)),
    used.length > 0 && h("div", { class: "source used" },
      h("small", null, "The step's values"), h("span", { class: "values" }, used.map(([name, v]) => named(schema, name, v)))),
    notes);
}

// candidates returns the procedures that can abort with a code at a step. An outcome doesn't name its procedure.
function candidates(schema, { code, step: at }) {
  const all = Object.entries(schema.procedures ?? {}).filter(([, p]) => !p.private).map(([name]) => [name, stepAt(schema, name, at ?? "")]).filter(([, step]) => step);
  const raises = step => {
    const [kind, fields] = parts(step);
    if (kind === "require") return fields.code === code;
    if (code === "not_found") return ["get", "update", "delete"].includes(kind) && !fields.optional;
    if (code === "already_exists") return kind === "insert";
    if (code === "conflict") return kind === "expect";
    if (!["insert", "update", "upsert", "delete"].includes(kind)) return false;
    return code.endsWith("_violation") || schema.tables?.[fields.table]?.checks?.some(c => c.code === code);
  };
  return all.filter(([, step]) => raises(step)).slice(0, mostCandidates);
}

function aborted(schema, group, found, when) {
  const possible = candidates(schema, found);
  return abort(schema, "Aborted", found, [], when,
    possible.length > 0 && h("p", null, "In the present schema, this step and code fit:"),
    possible.map(([name]) => h("div", { class: "source" }, h("a", { href: to("groups", group, "transact", name) }, name), line(schema, name, found.step))),
    h("p", { class: "quiet" }, "An outcome doesn't record the procedure or its params. A dry run with the same params shows the values as they are now."));
}

/** lookUp shows the recorded outcome of a transaction. @param {object} schema @param {string} group @param {{id: string, owner: string}} wanted @returns {Promise<any>} */
export async function lookUp(schema, group, { id, owner }) {
  let found;
  try {
    found = await call("GET", path("groups", group, "transactions", id, ...owner ? ["owners", owner] : []));
  } catch (refused) {
    if (refused.problem?.code !== "unknown_transaction") throw refused;
    return h("div", { class: "warning stack" }, h("p", null, h("strong", null, "No outcome is recorded for "), h("code", null, id), "."),
      h("p", null, "It may still be on its way, or be too old, or belong to another group. ",
        "An id belongs to the caller that sent it. An admin of the group can enter that caller's name."));
  }
  const when = h("p", { class: "quiet" }, "Id ", h("code", null, found.id), found.revision > 0 && `, revision ${number(found.revision)}`, found.time && [", at ", clock(found.time)],
    found.part !== undefined && `, in part ${found.part}`);
  if (found.status === "aborted") return aborted(found.part === undefined ? schema : {}, group, found, when);
  if (found.status === "committed") return [h("p", { class: "done" }, h("strong", null, "Committed")), result(schema, found.result ?? found.parts ?? null), when];
  return [h("p", { class: "warning" }, h("strong", null, `It is ${found.status}`), " and has no outcome yet. ",
    found.expires && ["Its hold ends at ", clock(found.expires), "."]), when];
}
