/** An int or uint: a number, or a bigint beyond ±(2^53-1). */
export type Int = number | bigint;

/** A value of the type json. An integer beyond ±(2^53-1) is a bigint. */
export type Json = null | boolean | Int | string | Json[] | { [name: string]: Json };

/** Returns a number if that is exact. */
export function toInt(value: bigint): Int {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

/** A finite number that is written with an exponent, so that SQL takes it for a double. */
export class Double {
  constructor(readonly value: number) {}
}

/** V8 finds this several times faster than \d{16}. */
const manyDigits = /\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d/;

/** Reads JSON like JSON.parse, but an integer beyond ±(2^53-1) becomes a bigint. */
export function parse(text: string): unknown {
  const value: unknown = JSON.parse(text);
  return manyDigits.test(text) ? parseExactly(text) : value;
}

/**
 * Reads valid JSON token by token. A reviver would be no faster and fails on deep nesting, and older browsers
 * don't show it the digits of a number.
 */
function parseExactly(text: string): unknown {
  const token = /[[\]{}"]|[^\s,:[\]{}"]+/g;
  const outer: unknown[][] = [];
  let items: unknown[] = [];
  for (let match = token.exec(text); match; match = token.exec(text)) {
    const word = match[0];
    if (word === "[" || word === "{") {
      outer.push(items);
      items = [];
    } else if (word === "]" || word === "}") {
      const value = word === "]" ? items : objectOf(items);
      items = outer.pop() ?? [];
      items.push(value);
    } else if (word === '"') {
      let end = token.lastIndex;
      while (text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
      token.lastIndex = end + 1;
      items.push(JSON.parse(text.slice(match.index, end + 1)));
    } else {
      items.push(/^-?\d{16,}$/.test(word) ? toInt(BigInt(word)) : JSON.parse(word));
    }
  }
  return items[0];
}

function objectOf(items: unknown[]): object {
  const entries: [string, unknown][] = [];
  for (let i = 0; i < items.length; i += 2) entries.push([items[i] as string, items[i + 1]]);
  return Object.fromEntries(entries); // unlike assignments, this keeps a member named __proto__
}

/**
 * Writes JSON like JSON.stringify, with bigint as digits and Uint8Array as base64. It refuses what
 * JSON.stringify would silently change, such as NaN or a Map.
 */
export function stringify(value: unknown, place = ""): string {
  return isPlain(value) ? JSON.stringify(value) : write(value, place);
}

/** Reports whether JSON.stringify, which is much faster, gives the same text as write. */
function isPlain(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object") return typeof value === "string" || typeof value === "boolean";
  if (value === null) return true;
  if ("toJSON" in value) return false;
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlain(item)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const name in value) {
    const member = (value as Record<string, unknown>)[name];
    if (member !== undefined && !isPlain(member)) return false;
  }
  return true;
}

/** Reports whether a value comes from JSON.rawJSON, which older browsers lack. */
function isRawJson(value: object): value is { rawJSON: string } {
  return (JSON as { isRawJSON?(value: object): boolean }).isRawJSON?.(value) === true;
}

function write(value: unknown, place: string): string {
  const refuse = (why: string) => new TypeError(`${place || "the value"} ${why}`);
  switch (typeof value) {
    case "string":
    case "boolean":
      return JSON.stringify(value);
    case "bigint":
      return value.toString();
    case "number":
      if (!Number.isFinite(value)) throw refuse(`is ${value}, which JSON can't express`);
      if (Math.abs(value) <= Number.MAX_SAFE_INTEGER) return String(value);
      // Nodes accept it as an int, although it may have been rounded already. A larger one can only be a double.
      if (Math.abs(value) <= 2 ** 64) {
        const inSql = `for a double column in SQL, pass the string "${value.toExponential()}"`;
        throw refuse(
          `is ${value}, which may have been rounded: pass it as a bigint, or name a double in paramShape; ${inSql}`,
        );
      }
      return value.toExponential();
    case "object":
      break;
    default:
      throw refuse(`has the type ${typeof value}, which JSON can't express`);
  }
  if (value === null) return "null";
  if (isRawJson(value)) return value.rawJSON;
  if (value instanceof Double) return value.value.toExponential();
  if (value instanceof Uint8Array) return `"${toBase64(value)}"`;
  if (value instanceof Date && Number.isNaN(value.getTime())) throw refuse("is an invalid Date");
  if (Array.isArray(value)) return `[${Array.from(value, (item, i) => write(item, `${place}[${i}]`)).join(",")}]`;
  if ("toJSON" in value && typeof value.toJSON === "function") return write(value.toJSON(), place);
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  if (kind !== "Object") throw refuse(`is a ${kind}: use a plain object, an array or a Uint8Array`);
  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .map(([name, member]) => `${JSON.stringify(name)}:${write(member, place ? `${place}.${name}` : name)}`);
  return `{${members.join(",")}}`;
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Names the type of a value for a message, without showing the value. */
export function kindOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  return Array.isArray(value) ? "an array" : "an object";
}

export function toBase64(bytes: Uint8Array): string {
  let binary = "";
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return btoa(binary);
}

export function toBase64Url(bytes: Uint8Array): string {
  return toBase64(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
