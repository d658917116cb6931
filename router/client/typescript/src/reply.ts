import { LockstepError, parseObject } from "./errors.js";
import type { Scope } from "./time.js";
import type { HttpResponse } from "./transport.js";

/** Limits an answer or a line in memory. A page has at most 10,000 rows, and a result at most 1 MiB. */
const maxLength = 64 << 20;

const utf8 = new TextDecoder();
const lineBreak = 10;
/** A proxy may make the death of a node look like a regular end. So nodes promise this last line in a header. */
const endLine = '{"complete":true}';

/** A complete answer: that of a request, or a line of a batch. */
export interface Whole {
  server: string;
  status: number;
  header: HttpResponse["header"];
  text: string;
  /** It is missing if the answer is no JSON object. */
  body: Record<string, unknown> | undefined;
}

/** An answer whose body is still to be read. Read it once, or close it. */
export class Reply {
  readonly server: string;
  readonly status: number;
  readonly header: HttpResponse["header"];
  readonly #response: HttpResponse;
  readonly #scope: Scope;
  #complete = false;

  constructor(server: string, response: HttpResponse, scope: Scope) {
    this.server = server;
    this.status = response.status;
    this.header = (name) => response.header(name);
    this.#response = response;
    this.#scope = scope;
  }

  /** The revision that the answer reflects, if it says so. */
  get revision(): number | undefined {
    const text = this.header("lockstep-revision");
    return text ? Number(text) : undefined;
  }

  async text(): Promise<string> {
    const chunks: Uint8Array[] = [];
    let length = 0;
    await this.#read((chunk) => {
      chunks.push(chunk);
      length += chunk.length;
      this.#limit(length);
    });
    return decode(chunks);
  }

  async whole(): Promise<Whole> {
    const text = await this.text();
    return { server: this.server, status: this.status, header: this.header, text, body: parseObject(text) };
  }

  /** Passes on the whole lines that aren't empty, in the groups in which they arrive. */
  async eachLines(take: (lines: string[]) => void): Promise<void> {
    let rest: Uint8Array[] = [];
    let length = 0;
    await this.#read((chunk) => {
      const end = chunk.lastIndexOf(lineBreak) + 1;
      if (end > 0) {
        const lines = decode([...rest, chunk.subarray(0, end)])
          .split("\n")
          .filter(Boolean);
        [rest, length] = [[], 0];
        if (lines.length > 0) take(lines);
      }
      if (end < chunk.length) rest.push(chunk.subarray(end));
      length += chunk.length - end;
      this.#limit(length);
    });
    if (length > 0) throw new Error("the answer ended within a line");
  }

  /** Returns whole lines that aren't empty. It fails if the server is silent for stall while a line is awaited. */
  async *lines(stall: number): AsyncGenerator<string> {
    let rest = "";
    let endDue = Boolean(this.header("lockstep-end"));
    this.#scope.limit(stall);
    for await (const piece of this.#pieces()) {
      const lines = piece.split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      this.#limit(rest.length);
      if (lines.every((line) => !line) && !rest) continue; // empty lines keep a connection open, but are no progress
      this.#scope.limit(Infinity); // a slow reader is not the server's fault
      for (const line of lines) {
        this.#scope.signal.throwIfAborted();
        // A gateway may hide the header from a page. No row looks like this, because each has a _revision.
        if (line === endLine) endDue = false;
        else if (line) yield line;
      }
      this.#scope.limit(stall);
    }
    if (rest) throw new Error("the answer ended within a line");
    if (endDue) throw new Error("the answer broke off before its last line");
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

  async #read(take: (chunk: Uint8Array) => void): Promise<void> {
    try {
      await this.#response.read(take);
      if (this.#scope.aborted) throw this.#scope.signal.reason;
      this.#complete = true;
    } catch (error) {
      throw this.#scope.aborted ? this.#scope.signal.reason : error;
    } finally {
      this.close();
    }
  }

  async *#pieces(): AsyncGenerator<string> {
    const decoder = new TextDecoder();
    for await (const chunk of this.#chunks()) yield decoder.decode(chunk, { stream: true });
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield* this.#response.body;
      this.#scope.signal.throwIfAborted();
      this.#complete = true;
    } catch (error) {
      throw this.#scope.signal.aborted ? this.#scope.signal.reason : error;
    } finally {
      this.close();
    }
  }

  #limit(length: number): void {
    if (length <= maxLength) return;
    const detail = `the answer is larger than ${maxLength} bytes: ask for less at once`;
    throw new LockstepError(
      { code: "too_large", outcome: "unknown", retryable: false, detail },
      { server: this.server },
    );
  }
}

function decode(chunks: Uint8Array[]): string {
  if (chunks.length <= 1) return utf8.decode(chunks[0]);
  const bytes = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.length;
  }
  return utf8.decode(bytes);
}
