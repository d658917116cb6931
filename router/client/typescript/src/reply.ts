import { LockstepError } from "./errors.js";
import type { Scope } from "./time.js";
import type { HttpResponse } from "./transport.js";

/** Limits an answer or a line in memory. A page has at most 10,000 rows, and a result at most 1 MiB. */
const maxLength = 64 << 20;

/** An answer whose body is still to be read. Read it once, or close it. */
export class Reply {
  readonly server: string;
  readonly status: number;
  readonly header: HttpResponse["header"];
  readonly #body: HttpResponse["body"];
  readonly #scope: Scope;
  #complete = false;

  constructor(server: string, response: HttpResponse, scope: Scope) {
    this.server = server;
    this.status = response.status;
    this.header = (name) => response.header(name);
    this.#body = response.body;
    this.#scope = scope;
  }

  /** The revision that the answer reflects, if it says so. */
  get revision(): number | undefined {
    const text = this.header("lockstep-revision");
    return text ? Number(text) : undefined;
  }

  async text(): Promise<string> {
    let text = "";
    for await (const piece of this.#pieces()) {
      text += piece;
      this.#limit(text);
    }
    return text;
  }

  /** Returns whole lines that aren't empty. It fails if the server is silent for stall while a line is awaited. */
  async *lines(stall: number): AsyncGenerator<string> {
    let rest = "";
    this.#scope.limit(stall);
    for await (const piece of this.#pieces()) {
      const lines = piece.split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      this.#limit(rest);
      if (lines.every((line) => !line) && !rest) continue; // empty lines keep a connection open, but are no progress
      this.#scope.limit(Infinity); // a slow reader is not the server's fault
      for (const line of lines) {
        this.#scope.signal.throwIfAborted();
        if (line) yield line;
      }
      this.#scope.limit(stall);
    }
    if (rest) throw new Error("the answer ended within a line");
  }

  /** Returns the body's bytes. It fails if the server is silent for stall while they are awaited. */
  async *bytes(stall: number): AsyncGenerator<Uint8Array> {
    this.#scope.limit(stall);
    for await (const chunk of this.#chunks()) {
      this.#scope.limit(Infinity);
      yield chunk;
      this.#scope.signal.throwIfAborted();
      this.#scope.limit(stall);
    }
  }

  close(): void {
    if (!this.#complete) this.#scope.abort();
    this.#scope.close();
  }

  async *#pieces(): AsyncGenerator<string> {
    const decoder = new TextDecoder();
    for await (const chunk of this.#chunks()) yield decoder.decode(chunk, { stream: true });
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield* this.#body;
      this.#scope.signal.throwIfAborted();
      this.#complete = true;
    } catch (error) {
      throw this.#scope.signal.aborted ? this.#scope.signal.reason : error;
    } finally {
      this.close();
    }
  }

  #limit(text: string): void {
    if (text.length <= maxLength) return;
    const detail = `the answer is larger than ${maxLength} bytes: ask for less at once`;
    throw new LockstepError(
      { code: "too_large", outcome: "unknown", retryable: false, detail },
      { server: this.server },
    );
  }
}
