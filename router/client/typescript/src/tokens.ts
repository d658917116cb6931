import { inBrowser } from "./context.js";
import { isObject, kindOf } from "./json.js";
import { Scope, until } from "./time.js";

/**
 * A token, or a function that gets one. The option shareToken says whether the function's answer serves all calls.
 */
export type Token = string | TokenFunction;
type TokenFunction = () => string | Promise<string>;

/** After this time, a token function that hasn't returned is called again. */
const patience = 10_000;

/** The program gave something that is no token. Another attempt would get the same. */
export class BadToken extends TypeError {}

/** The program's function has thrown the cause, or hasn't returned in time. */
export class TokenFailed extends Error {}

/**
 * Turns the option token into Authorization headers.
 *
 * Nothing shows whether a function's answer depends on who is calling, so each call asks. Calls share an answer only if
 * the program says so, or in a page, which has one visitor.
 */
export class Tokens {
  /** Ends when the client has replaced this object. Running calls still use it. */
  readonly forgotten = new Scope();
  readonly #source: Token | undefined;
  #use: "shared" | "shared by a page" | "each call" = inBrowser() ? "shared by a page" : "each call";
  #kept: string | undefined;
  #pending: Promise<string> | undefined;

  constructor(source: Token | undefined, share: boolean | undefined) {
    this.#source = source;
    if (share !== undefined) {
      if (typeof share !== "boolean") throw new TypeError("the option shareToken must be true or false");
      if (!this.renews) throw new TypeError("the option shareToken needs a function as the option token");
      this.#use = share ? "shared" : "each call";
    }
    if (source !== undefined && typeof source !== "function") this.#kept = headerOf(source);
  }

  get exists(): boolean {
    return this.#source !== undefined;
  }

  get renews(): boolean {
    return typeof this.#source === "function";
  }

  /** Returns a replacement without the kept token. What is known about the function stays. */
  emptied(): Tokens {
    const next = new Tokens(this.#source, undefined);
    next.#use = this.#use;
    return next;
  }

  /** Call it in the call's async context. The function's errors become a rejected promise. */
  get(): string | undefined | Promise<string> {
    const source = this.#source;
    if (typeof source !== "function") return this.#kept;
    if (this.#use === "each call") return this.#ask(source);
    return this.#kept ?? this.#pending ?? this.#ask(source);
  }

  /** Drops a header that was refused, and reports whether there can be another. */
  refused(header: string | undefined): boolean {
    if (this.renews && this.#kept === header) this.#kept = undefined;
    return this.renews;
  }

  /** Reports whether any call was refused with this shared header. */
  hasDropped(header: string): boolean {
    return this.#use !== "each call" && this.#kept !== header;
  }

  /** Whether two calls that wait for a token may get different ones. */
  get mayDiffer(): boolean {
    return this.renews && this.#use === "each call";
  }

  #ask(source: TokenFunction): string | Promise<string> {
    try {
      const given = source();
      if (isPromise(given)) return this.#use === "each call" ? awaited(given) : this.#expect(given);
      const header = headerOf(given);
      // The function has only looked its token up, so asking again costs nothing.
      if (this.#use === "shared by a page" && header.startsWith("Bearer lockstep_")) this.#use = "each call";
      return this.#note(header);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #expect(token: Promise<string>): Promise<string> {
    const pending = awaited(token)
      .then((header) => this.#note(header))
      .finally(() => {
        this.#pending = undefined;
      });
    this.#pending = pending;
    return pending;
  }

  /** Keeps an answer if it may serve other calls. */
  #note(header: string): string {
    if (this.#use !== "each call") this.#kept = header;
    return header;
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
