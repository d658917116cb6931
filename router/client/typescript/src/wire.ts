import { type LockstepError, problemOf, settled } from "./errors.js";
import { complete } from "./handlers.js";
import type { Query } from "./options.js";
import { Reply } from "./reply.js";
import { Scope } from "./time.js";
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
}

/** A request in the form that all its attempts share. */
export interface Prepared {
  method: string;
  target: string;
  write: boolean;
  headers: Record<string, string>;
  body: Uint8Array<ArrayBuffer> | undefined;
}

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
    const headers = new Headers({ "accept-encoding": this.compression ? "gzip" : "identity" });
    if (request.body !== undefined) headers.set("content-type", "application/json");
    const common = typeof this.headers === "function" ? await complete(this.headers()) : this.headers;
    for (const source of [common, extra, request.headers]) {
      for (const [name, value] of Object.entries(source ?? {})) headers.set(name, value);
    }
    let body = typeof request.body === "string" ? new TextEncoder().encode(request.body) : request.body;
    if (body && this.compression && body.length >= leastCompressed) {
      const packed = new Blob([body]).stream().pipeThrough(new CompressionStream("gzip"));
      body = new Uint8Array(await new Response(packed).arrayBuffer());
      headers.set("content-encoding", "gzip");
    }
    const query = Object.entries(request.query ?? {}).flatMap(([name, values]) =>
      [values ?? []].flat().map((value) => `${encodeURIComponent(name)}=${encodeURIComponent(value)}`),
    );
    const target = query.length ? `${request.path}?${query.join("&")}` : request.path;
    return {
      method: request.method,
      target,
      write: request.write ?? false,
      headers: Object.fromEntries(headers),
      body,
    };
  }

  /** Returns a 2xx answer, whose body must also arrive within limit. asked is the time that the server is told. */
  async send(server: string, request: Prepared, limit: number, asked: number, signal?: AbortSignal): Promise<Reply> {
    for (let renewed = false; ; renewed = true) {
      const scope = new Scope(signal).limit(limit);
      try {
        const token = await this.tokens.get(scope.signal);
        if (scope.signal.aborted) throw new Unreachable(scope.signal.reason, true);
        const headers = { ...request.headers };
        if (token) headers.authorization = `Bearer ${token}`;
        if (asked < Infinity) headers["request-timeout"] = String(Math.floor(asked) / 1000);
        const { method, body, target } = request;
        const response = await this.transport.send({
          url: server + target,
          method,
          headers,
          body,
          signal: scope.signal,
        });
        const reply = new Reply(server, response, scope);
        if (reply.status >= 200 && reply.status < 300) return reply;
        const problem = problemOf(await reply.text(), server, reply.status, reply.header("retry-after"));
        const renewable = reply.status === 401 && this.tokens.refused(token);
        if (renewed || !renewable || problem.outcome !== "not_applied")
          throw request.write ? this.doubted(problem) : problem;
      } catch (error) {
        scope.close();
        throw scope.signal.aborted && isTimeout(scope.signal.reason) && !(error instanceof Unreachable)
          ? scope.signal.reason
          : error;
      }
    }
  }

  /** A temporary refusal of a write says nothing about an attempt that the runtime may have made before. */
  doubted(refusal: LockstepError): LockstepError {
    return settled(refusal, undefined, this.transport.resends && refusal.retryable);
  }

  /** Makes the next request ask for a new token, and reports whether there is a function to ask. */
  renewToken(): boolean {
    return this.tokens.expired();
  }

  close(): void {
    this.transport.close();
  }
}

export function isTimeout(error: unknown): boolean {
  return error instanceof DOMException && error.name === "TimeoutError";
}
