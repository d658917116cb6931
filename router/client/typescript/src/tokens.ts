import { messageOf } from "./errors.js";
import { isObject, kindOf } from "./json.js";
import { Scope, until } from "./time.js";
import { Unreachable } from "./transport.js";

/** A token, or a function that gets one. It is called at first, and again whenever the cluster refuses its token. */
export type Token = string | (() => string | Promise<string>);

/** After this time, a token function that hasn't returned is called again. */
const patience = 10_000;

/** The program gave something that is no token. Another attempt would get the same. */
export class BadToken extends TypeError {}

/** The program's function has thrown the cause, or hasn't returned in time. */
export class TokenFailed extends Error {}

/** Keeps the current token. Concurrent requests share one call of the function. */
export class Tokens {
  readonly #source: Token | undefined;
  #token: string | undefined;
  #pending: Promise<string> | undefined;

  constructor(source: Token | undefined) {
    this.#source = source;
    if (source !== undefined && typeof source !== "function") this.#token = checked(source);
  }

  /** Reports whether get returns no promise. */
  get ready(): boolean {
    return this.#token !== undefined || typeof this.#source !== "function";
  }

  /** Returns a promise only if the function must be asked. */
  get(scope: Scope): string | undefined | Promise<string> {
    if (this.#token !== undefined || typeof this.#source !== "function") return this.#token;
    return this.#ask(this.#source, scope.signal);
  }

  async #ask(source: () => string | Promise<string>, signal: AbortSignal): Promise<string> {
    this.#pending ??= this.#renew(source).finally(() => {
      this.#pending = undefined;
    });
    try {
      return await until(this.#pending, signal);
    } catch (cause) {
      if (cause instanceof BadToken) throw new Unreachable(cause, true);
      throw new Unreachable(new TokenFailed(`the token function failed: ${messageOf(cause)}`, { cause }), true);
    }
  }

  /** Forgets a token that was refused, and reports whether there can be another. */
  refused(token: string | undefined): boolean {
    if (typeof this.#source !== "function") return false;
    if (this.#token === token) this.#token = undefined;
    return true;
  }

  /** Forgets the current token, because a stream was told that it has expired. */
  expired(): boolean {
    return this.refused(this.#token);
  }

  async #renew(source: () => string | Promise<string>): Promise<string> {
    const scope = new Scope().limit(patience);
    try {
      this.#token = checked(await until(Promise.resolve(source()), scope.signal));
      return this.#token;
    } finally {
      scope.close();
    }
  }
}

/** The error doesn't show the token, because errors end up in logs. */
function checked(token: unknown): string {
  if (typeof token !== "string") {
    const got = isObject(token) ? `an object with the fields {${Object.keys(token).slice(0, 8)}}` : kindOf(token);
    throw new BadToken(`a token must be a string, but got ${got}: of a session, use the field token`);
  }
  const text = token.trim(); // a token file ends with a line break
  if (!/^[!-~]+$/.test(text)) throw new BadToken("a token must be a string of printable ASCII without spaces");
  return text;
}
