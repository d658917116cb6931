import { isObject, stringify, toInt } from "./json.js";

export type Scalar =
  "bool" | "int" | "uint" | "double" | "decimal" | "string" | "bytes" | "date" | "timestamp" | "duration" | "json";

/** Describes a type as plain data. Answers have large ints and bytes as strings, and a shape says which those are. */
export type Shape =
  Scalar | { readonly list: Shape } | { readonly map: Shape } | { readonly fields: { readonly [name: string]: Shape } };

/**
 * Converts a value of an answer: an int becomes a number or a bigint, and bytes become a Uint8Array.
 * Null fits every shape. Fields that the shape doesn't name stay as they are.
 */
export function decode<T = unknown>(shape: Shape, value: unknown): T {
  return convert(shape, value, "value") as T;
}

function convert(shape: Shape, value: unknown, place: string): unknown {
  if (value === null || value === undefined) return value;
  const converted = typeof shape === "string" ? scalar(shape, value) : composite(shape, value, place);
  if (converted !== undefined) return converted;
  throw new TypeError(
    `${place} is ${typeof value === "object" ? "a list or an object" : String(value).slice(0, 80)}, which doesn't fit the shape ${stringify(shape).slice(0, 80)}: compare the shape with the schema`,
  );
}

function composite(shape: Exclude<Shape, Scalar>, value: unknown, place: string): unknown {
  if ("list" in shape) {
    return Array.isArray(value) ? value.map((item, i) => convert(shape.list, item, `${place}[${i}]`)) : undefined;
  }
  if (!("map" in shape || "fields" in shape)) throw unknownShape(shape);
  if (!isObject(value)) return undefined;
  const copy = { ...value }; // it has each member already, so even __proto__ can be assigned
  for (const name of Object.keys(copy)) {
    const inner = "map" in shape ? shape.map : Object.hasOwn(shape.fields, name) && shape.fields[name];
    if (inner) copy[name] = convert(inner, copy[name], `${place}.${name}`);
  }
  return copy;
}

function scalar(shape: Scalar, value: unknown): unknown {
  switch (shape) {
    case "json":
      return value;
    case "bool":
      return typeof value === "boolean" ? value : undefined;
    case "int":
    case "uint":
      if (typeof value === "bigint" || (typeof value === "string" && /^-?\d+$/.test(value)))
        return toInt(BigInt(value));
      return Number.isSafeInteger(value) ? value : undefined;
    case "double": // a large double is written without an exponent, so it was read as a bigint
      return typeof value === "number" || typeof value === "bigint" ? Number(value) : undefined;
    case "bytes":
      if (typeof value !== "string" || value.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(value))
        return undefined;
      return Uint8Array.from(atob(value), (char) => char.charCodeAt(0));
    case "decimal": // it stays text, because a number would round it
      return typeof value === "string" && /^-?\d+(\.\d+)?$/.test(value) ? value : undefined;
    case "date": // it stays text, because a Date is another day in some time zones
      return typeof value === "string" && /^\d{4}-\d\d-\d\d$/.test(value) ? value : undefined;
    case "string":
    case "timestamp":
    case "duration":
      return typeof value === "string" ? value : undefined;
    default:
      throw unknownShape(shape);
  }
}

/** Prepares a value for stringify, which refuses a large number unless it is known to be a double. */
export function encode(shape: Shape | undefined, value: unknown): unknown {
  if (shape === "double") return isRounded(value) ? BigInt(value) : value;
  if (shape === undefined || typeof shape === "string") return value;
  if ("list" in shape) return Array.isArray(value) ? value.map((item) => encode(shape.list, item)) : value;
  if (
    Object.prototype.toString.call(value) !== "[object Object]" ||
    !isObject(value) ||
    typeof value.toJSON === "function"
  )
    return value;
  const inner = (name: string) =>
    "map" in shape ? shape.map : Object.hasOwn(shape.fields, name) ? shape.fields[name] : undefined;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, encode(inner(name), member)]));
}

/** Reports whether a number is too large to be an exact int, but not too large to be taken for one. */
export function isRounded(value: unknown): value is number {
  return typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) <= 2 ** 64;
}

function unknownShape(shape: unknown): TypeError {
  return new TypeError(`${stringify(shape)} is not a shape: use a type's name, {list}, {map} or {fields}`);
}
