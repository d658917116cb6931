// The column types that Drizzle lacks. Each reads a column's value, and also what SQL computes from that.
import { customType } from "drizzle-orm/sqlite-core";
import { type Int, type Json, parse, stringify, toInt } from "./json.js";

/** Drizzle 0.45 passes the null of a placeholder to toDriver. */
function unlessNull<Data, Sent>(toDriver: (data: Data) => Sent): (data: Data) => Sent {
  return (data) => (data === null ? (null as Sent) : toDriver(data));
}

/** A column of the type bool. Drizzle's own mode stores false for the null of a placeholder. */
export const bool = customType<{ data: boolean; driverData: number }>({
  dataType: () => "integer",
  toDriver: unlessNull(Number),
  fromDriver: Boolean,
});

/** A column of the type int or uint: a number, or a bigint beyond ±(2^53-1). */
export const int = customType<{ data: Int; driverData: Int | string }>({
  dataType: () => "integer",
  fromDriver: (value) => (typeof value === "string" ? toInt(BigInt(value)) : value), // SQL has a large uint as text
});

/** A Date that keeps the digits after its milliseconds, so that it still finds its row. Changing it drops them. */
class ExactDate extends Date {
  /** Libraries copy a Date with its own constructor, so that stays the usual one. */
  #read: { text: string; time: number } | undefined;

  static of(text: string): ExactDate {
    const date = new ExactDate(text);
    date.#read = { text, time: date.getTime() };
    return date;
  }

  override toISOString(): string {
    return this.#read?.time === this.getTime() ? this.#read.text : super.toISOString();
  }
}

function dateOf(text: string): Date {
  const exact = asInAnswers(text);
  return /\.\d{4,}Z$/.test(exact) ? ExactDate.of(exact) : new Date(exact);
}

const dateTimestamp = customType<{
  data: Date;
  driverData: string;
  config: { mode?: "date"; [other: string]: unknown };
}>({
  dataType: () => "timestamp",
  toDriver: unlessNull((date) => date.toISOString()),
  fromDriver: dateOf,
});

const stringTimestamp = customType<{
  data: string;
  driverData: string;
  config: { mode: "string" };
  configRequired: true;
}>({
  dataType: () => "timestamp",
  fromDriver: asInAnswers,
});

/**
 * A column of the type timestamp. It is a Date, or text with the mode "string". A Date that was read keeps finer digits
 * than milliseconds for toISOString, JSON and queries. Drizzle's own timestamp modes are for columns of the type int.
 */
export const timestamp = ((...args: (string | { mode?: string })[]) => {
  const config = args.find((arg) => typeof arg === "object");
  const build = config?.mode === "string" ? stringTimestamp : dateTimestamp;
  return Reflect.apply(build, undefined, args);
}) as typeof stringTimestamp & typeof dateTimestamp;

/** Returns a time as plain rows have it: RFC 3339 in UTC, without zeros at the end of the fraction. Other text stays. */
function asInAnswers(text: string): string {
  const fraction = /\.\d+/.exec(text)?.[0] ?? "";
  const whole = new Date(withZone(text.replace(fraction, "")));
  if (Number.isNaN(whole.getTime())) return text;
  return whole.toISOString().replace(".000", withoutEndingZeros(fraction));
}

const withoutEndingZeros = (fraction: string) => fraction.replace(/\.?0*$/, "");

/** SQL's date functions give UTC without saying so. A Date would take that for the program's zone. */
function withZone(text: string): string {
  return /^\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d(\.\d+)?)?$/.test(text) ? `${text.replace(" ", "T")}Z` : text;
}

/** A column of the type duration, as text such as "1.5s". */
export const duration = customType<{ data: string; driverData: Int | string }>({
  dataType: () => "duration",
  fromDriver: (value) => (typeof value === "string" ? value : secondsOf(value)),
});

function secondsOf(nanoseconds: Int): string {
  const whole = typeof nanoseconds === "bigint" ? nanoseconds : BigInt(Math.round(nanoseconds));
  const digits = (whole < 0 ? -whole : whole).toString().padStart(10, "0");
  const fraction = withoutEndingZeros(`.${digits.slice(-9)}`);
  return `${whole < 0 ? "-" : ""}${digits.slice(0, -9)}${fraction}s`;
}

/** A column of the type json. Unlike Drizzle's own mode, it keeps large ints. */
export const json = customType<{ data: Json; driverData: string }>({
  dataType: () => "json",
  toDriver: unlessNull((value) => stringify(value)),
  fromDriver: (text) => parse(text) as Json,
});

/** A column of the type bytes. It needs no Buffer. */
export const bytes = customType<{ data: Uint8Array; driverData: Uint8Array }>({
  dataType: () => "blob",
  fromDriver: (value) => new Uint8Array(value),
});
