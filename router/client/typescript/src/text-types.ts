import type { QueryDocument, Transaction } from "./documents.js";
import { hasCode, LockstepError, settled } from "./errors.js";
import { isObject, kindOf } from "./json.js";

export type TextType = "decimal" | "date" | "timestamp" | "duration";

/** A string that stands for another type. In JSON it is that string. */
export class Typed {
  constructor(
    readonly type: TextType,
    readonly text: string,
  ) {
    if (typeof text !== "string") throw new TypeError(`a ${type} is made of a string, not of ${kindOf(text)}`);
  }

  toString(): string {
    return this.text;
  }

  toJSON(): string {
    return this.text;
  }
}

/** Marks a param of steps as a decimal, such as "19.90". Plain strings are joined by +. */
export const decimal = (text: string): Typed => new Typed("decimal", text);
/** Marks a param of steps as a date, such as "2026-03-01". */
export const date = (text: string): Typed => new Typed("date", text);
/** Marks a param of steps as a timestamp in RFC 3339. A Date needs no mark. */
export const timestamp = (text: string): Typed => new Typed("timestamp", text);
/** Marks a param of steps as a duration, such as "1.5s". */
export const duration = (text: string): Typed => new Typed("duration", text);

/** A document with the types of its params, and what nodes without text_types may get instead. */
export interface Described {
  document: Transaction;
  older?: Transaction;
}

const inline = (one: QueryDocument) => one?.body || one?.steps;

/** Adds the types that JSON would lose. Procedures declare theirs. */
export function described(given: Transaction): Described {
  if (!isObject(given as unknown) || !(inline(given) || given.parts) || "toJSON" in given) return { document: given };
  let needed = false; // a Date has always been sent as a string, but a mark must not get lost

  function textTypes(value: unknown): unknown {
    if (value instanceof Date) return "timestamp";
    if (value instanceof Typed) {
      needed = true;
      return value.type;
    }
    if (Array.isArray(value)) {
      const items = value.map(textTypes);
      if (!items.some(Boolean)) return null;
      return new Set(items.map((item) => JSON.stringify(item))).size === 1 ? items.slice(0, 1) : items;
    }
    if (!isObject(value) || ArrayBuffer.isView(value) || "toJSON" in value) return null;
    const members = Object.entries(value).map(([name, member]) => [name, textTypes(member)]);
    const found = members.filter(([, types]) => types);
    return found.length > 0 ? Object.fromEntries(found) : null;
  }

  /** A marked param is declared, which earlier nodes understand too. */
  function describe<D extends QueryDocument>(one: D): [D, unknown] {
    if (!inline(one) || !isObject(one.params) || "toJSON" in one.params) return [one, null];
    const types: Record<string, unknown> = { ...one.types };
    const rest: Record<string, unknown> = {};
    for (const [name, value] of Object.entries(one.params)) {
      if (Object.hasOwn(types, name) || Object.hasOwn(types, `${name}?`)) continue;
      if (value instanceof Typed) types[name] = value.type;
      else rest[name] = value;
    }
    return [Object.keys(types).length > 0 ? { ...one, types } : one, textTypes(rest)];
  }

  let [document, found] = describe(given);
  if (Array.isArray(given.parts)) {
    const parts = given.parts.map(describe);
    document = { ...given, parts: parts.map(([part]) => part) };
    found = parts.some(([, types]) => types) && parts.map(([, types]) => types);
  }
  if (given.id !== document.id) document.id = given.id; // a copy lacks an inherited id
  if (!found || given.text_types) return { document };
  return { document: { ...document, text_types: found }, older: needed ? undefined : document };
}

/** Sends the older form if a node refuses the field. An id is valid for both. */
export async function sendDescribed<T>(
  { document, older }: Described,
  send: (document: Transaction, id?: string) => Promise<T>,
): Promise<T> {
  try {
    return await send(document);
  } catch (refusal) {
    if (!hasCode(refusal, "malformed") || !refusal.message.includes('unknown field "text_types"')) throw refusal;
    if (!older) {
      const detail = 'a node is too old for marks inside a list or an object: declare that param in "types"';
      throw new LockstepError({ ...refusal.problem, detail, errors: undefined }, refusal);
    }
    return send(older, refusal.id).catch((error) => {
      throw error instanceof LockstepError ? settled(error, refusal.id, refusal.outcome === "unknown") : error;
    });
  }
}
