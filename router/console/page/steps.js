// A procedure's steps as text, with the values of a trace beside them.

import { write } from "./exact.js";
import { h, plural } from "./dom.js";
import { named } from "./results.js";

const openRounds = 3; // of a longer loop, only the last round is unfolded
const listedRounds = 10; // of a longer one, the earlier rounds share one line
const marks = { good: ["✓", "done"], bad: ["✗", "failed"], idle: ["·", "not reached"] };

/** text shows a part of a schema in one line, without quotes. @param {any} v @returns {string} */
export const text = v => typeof v === "string" ? v : Array.isArray(v) ? `[${v.map(text).join(", ")}]` : v && typeof v === "object" ? `{${pairs(v)}}` : write(v);
const pairs = fields => Object.entries(fields).map(([name, v]) => `${name}: ${text(v)}`).join(", ");

/** parts returns the kind of a step and its fields. @param {object} step @returns {[string, object]} */
export function parts(step) {
  const [kind, what] = Object.entries(step)[0];
  return [kind, what && typeof what === "object" ? what : { expr: what }];
}

/**
 * line shows a step, or the place "return", as the node has printed it. An older node sends no lines.
 * @param {object} schema @param {string} procedure @param {string} at a path as for stepAt @returns {Element}
 */
export function line(schema, procedure, at) {
  const [, called = procedure, place] = /^(?:.* > (\w+)\.)?(.*)$/.exec(at);
  const step = place === "return" ? { return: schema.procedures?.[called]?.return } : stepAt(schema, called, place) ?? {};
  const [kind, fields] = Object.entries(step)[0] ?? [], head = kind === "if" ? fields.expr : kind === "each" ? `${fields.as} in ${text(fields.in)}` : fields;
  const printed = schema.derived?.lines?.[called]?.[place] || (kind ? `${kind} ${text(head)}` : "");
  return printed.split(" ")[0] === kind ? h("code", null, h("b", null, kind), printed.slice(kind.length)) : h("code", null, printed);
}

/**
 * stepAt finds the step that a path like "steps[1].do[0] > charge.steps[0]" names.
 * @param {object} schema @param {string} procedure @param {string} at @returns {object | undefined}
 */
export function stepAt(schema, procedure, at) {
  let step;
  for (const [i, hop] of at.split(" > ").entries()) {
    if (i > 0 && !hop.startsWith((procedure = step.call?.procedure) + ".")) return undefined;
    step = undefined;
    for (const [, list, n] of hop.matchAll(/(\w+)\[(\d+)\]/g)) {
      step = (step ? parts(step)[1] : schema.procedures?.[procedure])?.[list]?.[n];
      if (!step) return undefined;
    }
    if (!step) return undefined;
  }
  return step;
}

/**
 * stepList shows a procedure's steps, and how far a run came. used has the values that the failed step refers to.
 * @param {object} schema @param {string} name
 * @param {{params?: object, failed?: string, trace?: object[], cut?: boolean}} [run] cut says that the trace lacks steps
 * @returns {{list: Element, used: [string, any][]}}
 */
export function stepList(schema, name, run) {
  const procedure = schema.procedures?.[name] ?? {}, trace = run?.trace ?? [];
  const walk = { schema, name, run, trace, next: 0, used: [], exact: trace.length > 0 && !run.cut, last: new Map(trace.filter(e => e.kind !== "round").map(e => [e.step, e])) };
  const scope = new Map([["params", run?.params]]), items = block(walk, procedure.steps, "steps", scope);
  if (procedure.return !== undefined) {
    if (run?.failed === "return") walk.used = referred(procedure.return, scope);
    items.push(item(run && ending(walk), line(schema, name, "return")));
  }
  return { list: items.length ? h("ol", { class: "steps" }, items) : h("p", { class: "quiet" }, "No steps."), used: walk.used };
}

// ending says what became of the last return, or nothing if that is unknown.
function ending({ schema, name, run, trace, exact }) {
  if (run.failed) return run.failed === "return" ? "bad" : "idle";
  if (trace.some(e => e.kind === "return" && !e.step.includes(" > "))) return "idle";
  return exact || !mayReturn(schema.procedures[name].steps) ? "good" : undefined;
}

const mayReturn = steps => (steps ?? []).some(s => s.return || [s.if?.then, s.if?.else, s.each?.do].some(mayReturn));

function item(went, words, values, ...nested) {
  return h("li", null, h("div", { class: "step " + (went ?? "") }, h("span", went && { role: "img", "aria-label": marks[went][1] }, marks[went]?.[0]), words, values), nested);
}

const nest = items => items.length > 0 && h("ol", { class: "steps" }, items);
const take = (walk, at, round) => walk.trace[walk.next]?.step === at && (walk.trace[walk.next].kind === "round") === round ? walk.trace[walk.next++] : null;

// block reads the trace in step with the definition. scope has the names that are bound so far.
function block(walk, steps, list, scope) {
  return (steps ?? []).map((step, i) => {
    const at = `${list}[${i}]`, entry = take(walk, at, false), went = progress(walk, at, entry), [kind, fields] = parts(step);
    if (went === "bad" && walk.run.failed === at) walk.used = referred(kind === "require" || kind === "if" ? fields.expr : kind === "each" ? fields.scan ?? fields.in : fields, scope);
    const nested = inside[kind]?.(walk, fields, at, entry, scope, went);
    const bound = kind === "let" ? Object.keys(fields) : [{ each: fields.into, var: fields.name, assign: fields.name }[kind] ?? (kind !== "each" && fields.as)];
    for (const name of bound) if (name && entry) scope.set(name, entry.values?.[name]);
    return item(went, line(walk.schema, walk.name, at), entry && values(walk, kind === "call" ? inCallOrder(walk.schema, fields.procedure, entry) : entry, kind === "if"), nested);
  });
}

// progress says what became of a step, or nothing if that is unknown.
function progress({ schema, name, run, trace, exact, last }, at, entry) {
  if (!run) return undefined;
  const failed = run.failed ?? "", leadsThere = failed === at || failed.startsWith(at + ".") || failed.startsWith(at + " > ");
  if (exact) return !entry ? "idle" : leadsThere && last.get(at) === entry ? "bad" : "good";
  if (leadsThere) return trace.length && at.includes(".do[") ? undefined : "bad"; // a round of a cut trace may be an earlier one
  const place = /^steps\[(\d+)\]$/.exec(at), end = /^steps\[(\d+)\]/.exec(failed);
  if (!place || failed && !end && failed !== "return") return entry ? "good" : undefined; // it may have failed before its first step
  if (!failed && !entry && mayReturn(schema.procedures[name].steps.slice(0, Number(place[1])))) return undefined;
  return end && Number(place[1]) > Number(end[1]) ? "idle" : "good";
}

// inside shows the nested steps of each kind that has some.
const inside = {
  if(walk, fields, at, entry, scope) {
    const taken = entry?.values?.expr, otherwise = taken !== true && fields.else?.length > 0;
    return [taken !== false && nest(block(walk, fields.then, at + ".then", scope)),
      otherwise && [h("div", { class: "step" }, h("span"), h("code", null, h("b", null, "else"), ":")), nest(block(walk, fields.else, at + ".else", scope))]];
  },
  each(walk, fields, at, _entry, scope) {
    const rounds = [];
    for (let round; (round = take(walk, at, true));) {
      const local = new Map([...scope, ...Object.entries(round.values ?? {})]);
      rounds.push([values(walk, round), nest(block(walk, fields.do, at + ".do", local))]);
      for (const name of scope.keys()) scope.set(name, local.get(name)); // a round may assign variables
    }
    if (!rounds.length) return nest(block(walk, fields.do, at + ".do", new Map(scope)));
    const all = rounds.map(([bound, steps], i) => {
      const long = bound.querySelector(".long") !== null;
      return h("details", { class: "round", open: rounds.length <= openRounds || i === rounds.length - 1 },
        h("summary", null, `Position ${i} `, !long && bound), long && bound, steps);
    });
    if (all.length <= listedRounds) return all;
    return [h("details", { class: "round" }, h("summary", null, `Positions 0 to ${all.length - 2}`), all.slice(0, -1)), all.at(-1)];
  },
  call(walk, { procedure }, at, entry, _scope, went) {
    if (!entry && (went !== "bad" || walk.run.failed === at)) return null;
    return nest(block(walk, walk.schema.procedures?.[procedure]?.steps, `${at} > ${procedure}.steps`, new Map([["params", entry?.values?.params]])));
  },
};

// inCallOrder puts the params of a call before its result, and in the schema's order.
function inCallOrder(schema, procedure, entry) {
  const { params, ...bound } = entry.values ?? {}, names = Object.keys({ ...schema.procedures?.[procedure]?.params, ...params });
  return params ? { ...entry, values: { params: Object.fromEntries(names.filter(p => Object.hasOwn(params, p)).map(p => [p, params[p]])), ...bound } } : entry;
}

function values({ schema }, { values: all = {}, oversized = [] }, condition) {
  return h("span", { class: "values" }, Object.entries(all).map(([name, v]) => condition ? h("code", null, write(v)) : named(schema, name, v)),
    oversized.length > 0 && h("small", null, `${plural(oversized.length, "value")} too large to show: ${oversized.join(", ")}`));
}

// referred returns the names and fields that some expressions use, with their values.
function referred(expressions, scope) {
  const sources = v => typeof v === "string" ? [v] : v && typeof v === "object" ? Object.values(v).flatMap(sources) : [];
  const { table: _table, as: _as, index: _index, topic: _topic, procedure: _procedure, ...fields } = typeof expressions === "object" ? expressions ?? {} : { expressions };
  const found = new Map();
  for (const source of sources(fields)) {
    for (const [chain] of source.replace(/'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"/g, "''").matchAll(/(?<![\w.])[A-Za-z_]\w*(?:\.\w+)*/g)) {
      const [first, ...rest] = chain.split(".");
      let name = first, v = scope.get(first);
      for (const field of rest) {
        if (!v || typeof v !== "object" || !Object.hasOwn(v, field)) break;
        [name, v] = [`${name}.${field}`, v[field]];
      }
      if (v !== undefined) found.set(name, v);
    }
  }
  return [...found];
}
