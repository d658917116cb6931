import { isObject, kindOf } from "./json.js";
import { Scope, until } from "./time.js";

/**
 * A token, or a function that gets one. The answer of an async function serves all calls, until the cluster refuses it
 * or you call forgetToken. So a server with many users gives their sessions through the option headers.
 */
export type Token = string | (() => string | Promise<string>);

/** After this time, a token function that hasn't returned is called again. */
const patience = 10_000;

/** The program gave something that is no token. Another attempt would get the same. */
export class BadToken extends TypeError {}

/** The program's function has thrown the cause, or hasn't returned in time. */
export class TokenFailed extends Error {}

/**
 * Turns the option token into Authorization headers.
 *
 * A function that returns one of the cluster's tokens at once has only looked it up, so each call asks it. Any other
 * may fetch or sign a new token each time, so all calls share its answer until that is refused.
 */
export class Tokens {
  /** Ends when the client has replaced this object. Running calls still use it. */
  readonly forgotten = new Scope();
  readonly #source: Token | undefined;
  #use: "unknown" | "shared" | "each call" = "unknown";
  #kept: string | Promise<string> | undefined;

  constructor(source: Token | undefined) {
    this.#source = source;
    if (source !== undefined && typeof source !== "function") this.#kept = headerOf(source);
  }

  get exists(): boolean {
    return this.#source !== undefined;
  }

  get renews(): boolean {
    return typeof this.#source === "function";
  }

  get isShared(): boolean {
    return this.#use === "shared";
  }

  /** The function's errors become a rejected promise. */
  get(): string | undefined | Promise<string> {
    const source = this.#source;
    if (this.#kept !== undefined || typeof source !== "function") return this.#kept;
    try {
      const given = source();
      const header = isPromise(given) ? awaited(given) : headerOf(given);
      if (typeof header === "string" && header.startsWith("Bearer lockstep_")) this.#use = "each call";
      if (this.#use === "each call") return header;
      this.#use = "shared";
      this.#kept = typeof header === "string" ? header : this.#keep(header);
      return this.#kept;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Drops a header that was refused, and reports whether there can be another. */
  refused(header: string | undefined): boolean {
    if (this.renews && this.#kept === header) this.#kept = undefined;
    return this.renews;
  }

  /** Reports whether any call was refused with this shared header. */
  hasDropped(header: string): boolean {
    return this.isShared && this.#kept !== header;
  }

  async #keep(pending: Promise<string>): Promise<string> {
    try {
      this.#kept = await pending;
      return this.#kept;
    } catch (error) {
      this.#kept = undefined;
      throw error;
    }
  }
}

function isPromise(given: unknown): given is Promise<string> {
  return typeof (given as Promise<string> | undefined)?.then === "function";
}

async function awaited(token: Promise<string>): Promise<string> {
  const scope = new Scope().limit(patience);
  try {
    return headerOf(await until(Promise.resolve(token), scope.signal));
  } finally {
    scope.close();
  }
}

/** The error doesn't show the token, because errors end up in logs. */
function headerOf(token: unknown): string {
  if (typeof token !== "string") {
    const got = isObject(token) ? `an object with the fields {${Object.keys(token).slice(0, 8)}}` : kindOf(token);
    throw new BadToken(`a token must be a string, but got ${got}: of a session, use the field token`);
  }
  const text = token.trim(); // a token file ends with a line break
  if (!/^[!-~]+$/.test(text)) throw new BadToken("a token must be a string of printable ASCII without spaces");
  return `Bearer ${text}`;
}
