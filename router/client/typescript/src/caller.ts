// The only place that decides whose credentials a request has. All other modules carry a Caller.

import { type Context, captureContext, inBrowser } from "./context.js";
import { cancelled, LockstepError, messageOf } from "./errors.js";
import { complete } from "./handlers.js";
import { type HeaderSource, type HeaderValues, merged, traceHeaders } from "./headers.js";
import { isAnonymous, succession } from "./succession.js";
import { type Scope, until } from "./time.js";
import { BadToken, TokenFailed, type Tokens } from "./tokens.js";
import { Unreachable } from "./transport.js";

/** Where a call's Authorization header comes from. */
type Origin = "call's headers" | "client's headers" | "token";

/**
 * The credentials of one call, however many requests that takes. They are resolved when the call is made. The
 * program's functions may be asked again, in the call's async context, but another user's answer is never used.
 */
export class Caller {
  readonly context: Context = captureContext();
  readonly #tokens: Tokens;
  readonly #source: HeaderSource | undefined;
  #own: HeaderValues | undefined;
  #origin: Origin = "token";
  #headers: HeaderValues | undefined;
  #authorization: string | undefined;
  #refused: string | undefined;
  /** The first answers of async functions. They also keep an error until the first request. */
  #firstHeaders: Promise<void> | undefined;
  #firstToken: Promise<string> | undefined;
  #requests = 0;
  /** The program's last answer was another caller's, and the present credentials were refused. */
  #superseded = false;
  /** The next headers decide who is calling. */
  #undecided = false;

  /** own are the headers in the call's options. */
  constructor(tokens: Tokens, source: HeaderSource | undefined, own: HeaderValues | undefined) {
    this.#tokens = tokens;
    this.#source = source;
    try {
      this.#own = own && merged(own);
      const given = typeof source === "function" ? source() : source;
      if (isPlain(given)) this.#begin(given);
      else this.#firstHeaders = complete(given).then((headers) => this.#begin(headers));
    } catch (error) {
      this.#firstHeaders = Promise.reject(error);
    }
    // Late headers leave the origin open. The token function may itself make a call with its own Authorization.
    if (this.#origin === "token" && this.#own?.authorization === undefined) {
      const token = tokens.get();
      if (typeof token === "object") this.#firstToken = token;
      else this.#authorization = token;
    }
    // An iterator that nobody reads makes no request.
    this.#firstHeaders?.catch(() => {});
    this.#firstToken?.catch(() => {});
  }

  /** The program's headers, without Authorization. */
  get headers(): HeaderValues | undefined {
    return this.#headers;
  }

  get authorization(): string | undefined {
    return this.#authorization;
  }

  /** Whether a request needs neither refresh nor authorize. */
  get ready(): boolean {
    const asksForHeaders = typeof this.#source === "function" || this.#undecided;
    return !asksForHeaders && !this.#firstHeaders && !this.needsToken;
  }

  /** Whether an attempt must wait for authorize. */
  get needsToken(): boolean {
    if (this.#origin !== "token" || !this.#tokens.renews) return false;
    const held = this.#authorization;
    return held === undefined || held === this.#refused || this.#tokens.hasDropped(held);
  }

  /** Ends when the client forgets the token of this call. */
  get forgotten(): AbortSignal | undefined {
    return this.#origin === "token" ? this.#tokens.forgotten.signal : undefined;
  }

  /** Returns a promise if the first headers are late or have failed. */
  resolving(): Promise<void> | undefined {
    return this.#firstHeaders;
  }

  /** Returns a promise if equals must wait for the first token. A failure is left for the first request. */
  identifying(): Promise<void> | undefined {
    if (this.#origin !== "token" || !this.#tokens.mayDiffer) return undefined;
    const take = (token: string) => {
      this.#authorization ??= token;
      this.#firstToken = undefined;
    };
    return this.#firstToken?.then(take, () => {});
  }

  /** Comes before each request, because a long call needs current trace headers and sessions. */
  async refresh(): Promise<void> {
    const first = this.#requests++ === 0;
    if (this.#firstHeaders) await this.#firstHeaders;
    const mayBeOutdated = !first && typeof this.#source === "function";
    if (mayBeOutdated || this.#undecided) await this.#askForHeaders();
  }

  /** Gets the first token, or the successor of a refused one. */
  async authorize(scope: Scope): Promise<void> {
    const { signal: forgotten } = this.#tokens.forgotten;
    const hasNoUser = this.#authorization === undefined && !this.#firstToken;
    if (hasNoUser && forgotten.aborted) throw cancelled(forgotten);
    const offered = await this.#askForToken(scope);
    const allowed = succession(this.#authorization ?? offered, offered);
    this.#superseded = allowed === "never" || (allowed === "after a refusal" && forgotten.aborted);
    if (this.#superseded) throw anotherUser();
    this.#authorization = offered;
    this.#refused = undefined;
  }

  /** Notes that a node has refused this Authorization header, and reports whether another attempt may have a new one. */
  async renews(sent: string | undefined): Promise<boolean> {
    if (this.#origin === "call's headers") return false;
    if (sent !== this.#authorization) return true;
    this.#refused = sent;
    if (this.#origin === "token") return this.#tokens.refused(sent);
    await this.#askForHeaders().catch(() => {}); // the call then fails with the refusal
    return sent !== this.#authorization;
  }

  /**
   * Is for a call that goes on after a refusal, because its token may still come. It throws if the program has changed
   * to another caller, so that waiting can't help.
   */
  outlastRefusal(): void {
    if (this.#superseded) throw anotherUser();
    this.#undecided = isAnonymous(this.#authorization);
  }

  /** Reports whether one request may serve both calls. On a server, equal users aren't enough: a token may be forged. */
  equals(other: Caller): boolean {
    if (this.#origin !== other.#origin || this.forgotten !== other.forgotten) return false;
    const unknown = this.#lacksToken || other.#lacksToken;
    if (unknown && this.#tokens.mayDiffer) return false;
    // A page has few connections, and only its own visitor's sessions.
    if (inBrowser()) return succession(this.#authorization, other.#authorization) === "at once";
    if (this.#authorization !== other.#authorization) return false;
    const names = Object.keys({ ...this.#headers, ...other.#headers });
    return names.every((name) => traceHeaders.has(name) || this.#headers?.[name] === other.#headers?.[name]);
  }

  get #lacksToken(): boolean {
    return this.#authorization === undefined && this.needsToken;
  }

  #begin(given: HeaderValues | undefined): void {
    if (!given && !this.#own) return;
    const { authorization, headers } = this.#divided(given);
    this.#headers = headers;
    if (authorization === undefined) return;
    if (this.#own?.authorization !== undefined) this.#origin = "call's headers";
    else if (typeof this.#source === "function" || !this.#tokens.exists) this.#origin = "client's headers";
    if (this.#origin !== "token") this.#authorization = authorization;
  }

  #divided(given: HeaderValues | undefined): { authorization: string | undefined; headers: HeaderValues } {
    const { authorization, ...headers } = merged(given, this.#own);
    const ofOneCall = typeof this.#source === "function" || this.#own?.authorization !== undefined;
    // With an empty header, the client's certificate would count.
    return { authorization: authorization === "" && ofOneCall ? "Bearer" : authorization, headers };
  }

  /** The program may have changed an object of headers too. */
  async #askForHeaders(): Promise<void> {
    const source = this.#source;
    const given = typeof source === "function" ? await complete(this.context(source)) : source;
    if (this.#undecided) {
      this.#undecided = false;
      return this.#begin(given);
    }
    const { authorization, headers } = this.#divided(given);
    const held = this.#origin === "token" ? undefined : this.#authorization;
    const allowed = succession(held, authorization);
    const refused = this.#authorization === this.#refused;
    const bothNameSomeone = !isAnonymous(this.#authorization) && !isAnonymous(authorization);
    this.#superseded = allowed === "never" && refused && bothNameSomeone;
    if (allowed === "never" || (allowed === "after a refusal" && !refused)) return;
    this.#headers = headers;
    if (this.#origin !== "token") this.#authorization = authorization;
  }

  async #askForToken(scope: Scope): Promise<string | undefined> {
    const asked = Promise.resolve(this.#firstToken ?? this.context(() => this.#tokens.get()));
    try {
      return await until(asked, scope.signal);
    } catch (cause) {
      const { signal: forgotten } = this.#tokens.forgotten;
      if (forgotten.aborted && cause === forgotten.reason) throw cancelled(forgotten);
      if (cause instanceof BadToken) throw new Unreachable(cause, true);
      throw new Unreachable(new TokenFailed(`the token function failed: ${messageOf(cause)}`, { cause }), true);
    } finally {
      // If only this attempt has ended, the next one waits for the same answer.
      if (!scope.aborted) this.#firstToken = undefined;
    }
  }
}

/** Tells headers from a promise, and from a generator, which complete refuses. */
function isPlain(given: HeaderValues | Promise<HeaderValues> | undefined): given is HeaderValues | undefined {
  return !given || (typeof given.then !== "function" && !(Symbol.toStringTag in given));
}

function anotherUser(): LockstepError {
  const detail = "this call's token was refused, and the new one has another issuer, user, role or claims: call again";
  return new LockstepError({ code: "unauthenticated", status: 401, outcome: "not_applied", retryable: false, detail });
}
