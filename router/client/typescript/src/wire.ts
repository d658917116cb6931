import { LockstepError, problemOf, settled } from "./errors.js";
import { complete } from "./handlers.js";
import { type CallOptions, escaped, type Query } from "./options.js";
import { Reply, type Whole } from "./reply.js";
import { now, Scope } from "./time.js";
import type { Tokens } from "./tokens.js";
import { type Transport, Unreachable } from "./transport.js";

export const ndjson = "application/x-ndjson";

/** Smaller bodies fit into one packet anyway. */
const leastCompressed = 1024;

export interface Request {
  method: string;
  path: string;
  query?: Query;
  body?: string | Uint8Array<ArrayBuffer>;
  headers?: Record<string, string>;
  /** An unanswered attempt may have changed something. */
  write?: boolean;
  /** The route that takes this request as a line of a batch. */
  batchPath?: string;
  /** The members of a read's line that stand for its URL and body. Without them, a read joins no batch. */
  line?: string;
}

/** A request in the form that all its attempts share. */
export interface Prepared {
  method: string;
  target: string;
  write: boolean;
  headers: Readonly<Record<string, string>>;
  /** The headers have the call's own credentials, so the client's token must stay out. */
  ownCredentials?: boolean;
  body: Request["body"];
  line?: string;
  readBatch?: boolean;
  /** The compressed body, once it was needed. */
  packed?: Uint8Array<ArrayBuffer>;
}

/** One attempt of a request. */
export interface Sending {
  server: string;
  request: Prepared;
  token: string | undefined;
  /** When the server should give up, by the clock of now. */
  due: number;
  scope: Scope;
}

/** An attempt that was carried already. Its answer is still to be judged. */
export interface Carried<T> {
  sending: Sending;
  answer: Promise<T>;
}

/** Brings an attempt to its server, and returns an answer of any status. */
export type Carrier<T> = (sending: Sending) => Promise<T>;

/** Most requests with a body have only these headers, and share this object. */
export const plainHeaders: Prepared["headers"] = { "content-type": "application/json" };
export const noHeaders: Prepared["headers"] = {};

export type HeaderSource = Record<string, string> | (() => Record<string, string> | Promise<Record<string, string>>);

/** Makes single attempts: it adds headers and the token, and compresses. */
export class Wire {
  constructor(
    private readonly transport: Transport,
    private readonly tokens: Tokens,
    private readonly headers: HeaderSource | undefined,
    private readonly compression: boolean,
  ) {}

  /** Mistakes of the caller show here, where they can't be taken for a broken connection. */
  async prepare(request: Request, extra: Record<string, string> | undefined): Promise<Prepared> {
    const common = typeof this.headers === "function" ? await complete(this.headers()) : this.headers;
    const prepared = this.#prepared(request, common, extra);
    // A line is compressed with its batch.
    if (this.compression && !request.batchPath) prepared.packed = await packed(request.body);
    return prepared;
  }

  /** Prepares a first attempt, unless a function must be asked for headers or a token. Close its scope. */
  begin(server: string, call: Request, due: number, { headers, signal }: CallOptions): Sending | undefined {
    if (typeof this.headers === "function" || !this.tokens.ready) return undefined;
    const request = this.#prepared(call, this.headers, headers);
    const scope = new Scope(signal);
    const token = request.ownCredentials ? undefined : (this.tokens.get(scope) as string | undefined);
    return { server, request, token, due, scope };
  }

  #prepared(request: Request, common: Request["headers"], extra: Request["headers"]): Prepared {
    const { method, path, query, body, line, write = false } = request;
    let headers = body === undefined ? noHeaders : plainHeaders;
    if (common || extra || request.headers) headers = merged(headers, common, extra, request.headers);
    const prepared: Prepared = { method, target: query ? targetOf(path, query) : path, write, headers, body, line };
    if ("authorization" in headers) {
      prepared.ownCredentials = typeof this.headers === "function" || "authorization" in merged(extra);
      // With an empty header, the client's certificate would count.
      if (prepared.ownCredentials && !headers.authorization) prepared.headers = { ...headers, authorization: "Bearer" };
    }
    return prepared;
  }

  /** Returns a 2xx answer, whose body must also arrive within limit. asked is the time that the server is told. */
  send(server: string, request: Prepared, limit: number, asked: number, signal?: AbortSignal): Promise<Reply> {
    return this.#attempt(server, request, limit, asked, signal, this.open, this.open);
  }

  /** Like send, for a whole answer. A request that is repeated with a new token doesn't use the carrier. */
  fetch(
    server: string,
    request: Prepared,
    limit: number,
    asked: number,
    signal?: AbortSignal,
    carrier: Carrier<Whole> | Carried<Whole> = this.whole,
  ): Promise<Whole> {
    return this.#attempt(server, request, limit, asked, signal, carrier, this.whole);
  }

  readonly open: Carrier<Reply> = async ({ server, request, token, due, scope }) => {
    if (this.compression) request.packed ??= await packed(request.body);
    if (scope.aborted) throw new Unreachable(scope.signal.reason, true);
    const headers: Record<string, string> = {
      "accept-encoding": this.compression ? "gzip" : "identity",
      ...request.headers,
    };
    if (request.packed) headers["content-encoding"] = "gzip";
    if (token) headers.authorization = `Bearer ${token}`;
    if (due < Infinity) headers["request-timeout"] = String(secondsUntil(due, now()));
    const { method, target, readBatch, packed: body = request.body } = request;
    const response = await this.transport.send({ server, target, method, headers, body, readBatch, scope });
    return new Reply(server, response, scope);
  };

  readonly whole: Carrier<Whole> = async (sending) => (await this.open(sending)).whole();

  async #attempt<T extends Reply | Whole>(
    server: string,
    request: Prepared,
    limit: number,
    asked: number,
    signal: AbortSignal | undefined,
    first: Carrier<T> | Carried<T>,
    again: Carrier<T>,
  ): Promise<T> {
    for (let renewed = false; ; renewed = true) {
      const carrier = renewed ? again : first;
      const scope = typeof carrier === "function" ? new Scope(signal).limit(limit) : carrier.sending.scope;
      try {
        let token: string | undefined;
        let answer: T;
        if (typeof carrier === "function") {
          const got = request.ownCredentials ? undefined : this.tokens.get(scope);
          token = typeof got === "object" ? await got : got;
          if (scope.aborted) throw new Unreachable(scope.signal.reason, true);
          answer = await carrier({ server, request, token, due: now() + asked, scope });
        } else {
          token = carrier.sending.token;
          answer = await carrier.answer;
        }
        if (!(answer instanceof Reply)) scope.close();
        if (answer.status >= 200 && answer.status < 300) return answer;
        const { text, status, header, body } = answer instanceof Reply ? await answer.whole() : (answer as Whole);
        const problem = problemOf(text, server, status, header("retry-after"), body);
        const renewable = status === 401 && !request.ownCredentials && this.tokens.refused(token);
        if (renewed || !renewable || problem.outcome !== "not_applied")
          throw request.write ? this.doubted(problem) : problem;
      } catch (error) {
        scope.close();
        if (!scope.aborted || error instanceof Unreachable) throw error;
        const { reason } = scope.signal;
        // A program may cancel with the error of another call, which says nothing about this one.
        if (error === reason && error instanceof LockstepError) throw new Error("cancelled", { cause: reason });
        throw isTimeout(reason) ? reason : error;
      }
    }
  }

  /** A temporary refusal of a write says nothing about an attempt that the runtime may have made before. */
  doubted(refusal: LockstepError): LockstepError {
    return settled(refusal, undefined, this.transport.resends && refusal.retryable);
  }

  /** Makes the next request ask for a new token, and reports whether there is a function to ask. */
  renewToken(request: Prepared): boolean {
    return !request.ownCredentials && this.tokens.expired();
  }

  afterTurn(callback: () => void): void {
    this.transport.afterTurn(callback);
  }

  close(): void {
    this.transport.close();
  }
}

/** Returns the value of Request-Timeout. */
export function secondsUntil(due: number, time: number): number {
  return Math.max(Math.round(due - time), 1) / 1000;
}

/** Later sources win. It checks like the class Headers, which is slow on Node. */
function merged(...sources: (Prepared["headers"] | undefined)[]): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const source of sources) {
    for (const [name, given] of Object.entries(source ?? {})) {
      const value = `${given}`.trim();
      if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) throw new TypeError(`${JSON.stringify(name)} can't be a header's name`);
      if (/[^\t -~\x80-\xff]/.test(value)) {
        throw new TypeError(
          `the header ${name} has a line break or another character that HTTP can't carry: encode it`,
        );
      }
      headers[name.toLowerCase()] = value;
    }
  }
  return headers;
}

function targetOf(path: string, query: Query): string {
  let search = "";
  for (const name of Object.keys(query)) {
    const values = query[name];
    if (values === undefined || values === null) continue;
    for (const value of Array.isArray(values) ? values : [values]) {
      search += `${search ? "&" : "?"}${escaped(name)}=${escaped(String(value))}`;
    }
  }
  return path + search;
}

/** Compresses a body, unless it is small. */
async function packed(body: Request["body"]): Promise<Prepared["packed"]> {
  const bytes = typeof body === "string" ? new TextEncoder().encode(body) : body;
  if (!bytes || bytes.length < leastCompressed) return undefined;
  const stream = new Blob([bytes]).stream().pipeThrough(new CompressionStream("gzip"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

export function isTimeout(error: unknown): boolean {
  return error instanceof DOMException && error.name === "TimeoutError";
}
