import type { Channel } from "./channel.js";
import type { Call } from "./cluster.js";
import { cancelled, LockstepError, overProxyLimit } from "./errors.js";
import { type FileInfo, matching } from "./file-info.js";
import { kindOf } from "./json.js";
import { type CallOptions, check, newId, type WriteOptions, writeNames } from "./options.js";
import { Sha256 } from "./sha256.js";
import { refuseSideWrite } from "./side-writes.js";
import { duration, now, until } from "./time.js";
import { chunks } from "./transport-fetch.js";
import { utf8Of } from "./utf8.js";

/** Nodes store pieces of this size, so every part but the last is a multiple of it, if the caller's limit allows. */
const leastPart = 256 << 10;
const mostPart = 4 << 20;
/** Below this size, a proxy's refusal doesn't lead to smaller parts. */
const leastProxyPart = 1 << 10;
/** A failed upload delays its error by at most this time, to free its room. */
const cancelTime = 2000;

export type FileContent =
  | string
  | ArrayBuffer
  | ArrayBufferView
  | Blob
  | ReadableStream<Uint8Array>
  | AsyncIterable<Uint8Array>
  | Iterable<Uint8Array>;

export interface PutFileOptions extends WriteOptions {
  /** The media type. The default is that of a Blob, text/plain for text, and otherwise application/octet-stream. */
  type?: string;
  /** The group removes the file after this time. */
  retain?: number;
  /** Only replaces the file with this sha256. Otherwise the error is changed. */
  ifMatch?: string;
  /** Only creates a file. Otherwise the error is changed. */
  ifAbsent?: boolean;
  /** The hash that the content must have. By default the client computes it. */
  sha256?: string;
  /** The number of bytes that the content must have. Give it for a source that can end early without an error. */
  size?: number;
}

/** Sends content in parts under one key. Nodes skip the bytes that they have, so each part can be repeated. */
export async function upload(
  channel: Channel,
  path: string,
  content: FileContent,
  options: PutFileOptions,
  cancel: (id: string, options: CallOptions) => Promise<unknown>,
): Promise<FileInfo> {
  check(options, writeNames, "type", "retain", "ifMatch", "ifAbsent", "sha256", "size");
  if (options.size !== undefined && !(Number.isSafeInteger(options.size) && options.size >= 0)) {
    throw new TypeError(`the option size must be a whole number of bytes, not ${kindOf(options.size)}`);
  }
  refuseSideWrite();
  const id = options.id ?? newId();
  const headers = {
    "idempotency-key": id,
    "content-type": options.type ?? typeOf(content),
    ...matching(options.ifMatch),
    ...(options.ifAbsent && { "if-none-match": "*" }),
  };
  const query = { retain: duration(options.retain) };
  const parts = new Parts(content, options.size, options.signal);
  let { sha256 } = options;
  const attemptTime = Math.min(
    channel.cluster.patience.attemptTimeout,
    options.timeout ?? channel.cluster.patience.timeout,
  );
  const limit = new Limit();
  let parted = false;
  try {
    for (let first = 0, size = leastPart; ;) {
      const { body, last } = await parts.next(Math.min(size, limit.most));
      const end = first + body.length;
      const range = { "content-range": `bytes ${first}-${end - 1}/${last ? end : (parts.total ?? "*")}` };
      const call = { method: "PUT", path, id, body, query, headers: { ...headers, ...range } };
      const began = now();
      try {
        if (last) {
          sha256 ??= await parts.hash.hex();
          const final = { ...call, query: { ...query, sha256 }, write: true, valid: isStored };
          return await channel.json<FileInfo>(first === 0 ? { ...final, headers } : final, options);
        }
        parted = true;
        limit.fit((await sendPart(channel, call, options)).max_bytes);
      } catch (error) {
        if (!limit.shrinks(error, body.length)) throw limit.doubted(error);
        parts.putBack(body);
        continue;
      }
      size = nextSize(size, now() - began, attemptTime);
      first = end;
    }
  } catch (error) {
    // After an unknown outcome, the caller repeats the upload under the error's id.
    const inDoubt = error instanceof LockstepError && error.outcome === "unknown" && error.id === id;
    if (parted && options.id === undefined && !inDoubt) {
      await cancel(id, { timeout: cancelTime }).catch(() => {}); // it then expires
    }
    throw error;
  } finally {
    parts.close();
  }
}

const isStored = (body: Record<string, unknown>): boolean => typeof body.sha256 === "string";

/** Only the last part changes the file, so the failure of another one leaves no doubt. */
async function sendPart(channel: Channel, call: Call, options: WriteOptions): Promise<{ max_bytes?: unknown }> {
  try {
    // If the id has stored a file already, the last part finds out whether that has this content.
    return await channel.json({ ...call, valid: (body) => body.status === "incomplete" || isStored(body) }, options);
  } catch (error) {
    if (!(error instanceof LockstepError) || error.outcome === "not_applied") throw error;
    throw new LockstepError({ ...error.problem, outcome: "not_applied" }, error);
  }
}

/** Learns how many bytes the caller may send in one request. */
class Limit {
  most = mostPart;
  #doubt = false;

  fit(limit: unknown): void {
    if (typeof limit !== "number" || limit < 1) return;
    this.most = Math.min(this.most, Math.floor(limit / leastPart) * leastPart || Math.floor(limit));
  }

  /** Reports whether the limit has refused a body, and a shorter one may pass. */
  shrinks(error: unknown, sent: number): boolean {
    if (!(error instanceof LockstepError)) return false;
    const byNode = error.code === "too_large" && error.problem.limit === "max_bytes";
    if (!byNode && !(overProxyLimit(error) && sent > leastProxyPart)) return false;
    const limit = Number(error.problem.max_bytes ?? sent / 2); // proxies and older nodes don't name it
    if (!(limit >= 1 && limit < sent)) return false;
    this.#doubt ||= error.outcome === "unknown";
    this.fit(limit);
    return true;
  }

  /** An attempt before a refusal may have stored the file, if the limit was lowered in between. */
  doubted(error: unknown): unknown {
    if (!this.#doubt || !(error instanceof LockstepError) || error.problem.revision) return error;
    return new LockstepError({ ...error.problem, outcome: "unknown" }, error);
  }
}

/** Aims at a fifth of an attempt's time, so that a slow connection isn't taken for a dead node. */
function nextSize(size: number, took: number, attemptTime: number): number {
  const fitting = Math.min((size * attemptTime) / 5 / Math.max(took, 1), 4 * size, mostPart);
  return Math.max(Math.floor(fitting / leastPart), 1) * leastPart;
}

function typeOf(content: FileContent): string {
  if (typeof content === "string") return "text/plain; charset=utf-8";
  return (content instanceof Blob && content.type) || "application/octet-stream";
}

/** Cuts content into parts. It reads ahead, to know which is the last. */
class Parts {
  /** The size of the content, if that is known in advance. */
  readonly total: number | undefined;
  /** Covers all that was read, so it is complete once the last part was returned. */
  readonly hash = new Sha256();
  readonly #source: AsyncIterator<unknown> | Iterator<unknown>;
  #rest: Uint8Array = new Uint8Array();
  /** What follows the rest, before the source's next chunk. */
  readonly #again: Uint8Array[] = [];
  #count = 0;
  #hashed = 0;

  constructor(
    content: FileContent,
    total: number | undefined,
    private readonly signal: AbortSignal | undefined,
  ) {
    const bytes = bytesOf(content);
    this.total = total ?? (content instanceof Blob ? content.size : bytes?.length);
    this.#source = iteratorOf(bytes ? [bytes] : content instanceof Blob ? content.stream() : content);
  }

  async next(size: number): Promise<{ body: Uint8Array<ArrayBuffer>; last: boolean }> {
    const body = new Uint8Array(size);
    let filled = 0;
    while (await this.#hasMore()) {
      if (filled === size) return this.#counted(body, false);
      const taken = this.#rest.subarray(0, size - filled);
      body.set(taken, filled);
      filled += taken.length;
      this.#rest = this.#rest.subarray(taken.length);
    }
    return this.#counted(body.subarray(0, filled), true);
  }

  /** Makes the part that was returned last the beginning of the rest. */
  putBack(body: Uint8Array): void {
    this.#again.unshift(this.#rest);
    this.#rest = body;
    this.#count -= body.length;
  }

  #counted(body: Uint8Array<ArrayBuffer>, last: boolean): { body: Uint8Array<ArrayBuffer>; last: boolean } {
    const fresh = body.subarray(this.#hashed - this.#count);
    if (fresh.length > 0) this.hash.update(fresh);
    this.#hashed += fresh.length;
    this.#count += body.length;
    if (this.total === undefined || (last ? this.#count === this.total : this.#count < this.total))
      return { body, last };
    const detail = `the content should have ${this.total} bytes, but it has ${last ? this.#count : "more"}, so nothing was stored`;
    throw new LockstepError({ code: "upload_conflict", detail, outcome: "not_applied", retryable: false });
  }

  /** Doesn't wait, because the source may be stuck. Its failure must not hide the upload's outcome. */
  close(): void {
    (async () => this.#source.return?.())().catch(() => {});
  }

  async #hasMore(): Promise<boolean> {
    const { signal } = this;
    while (this.#rest.length === 0) {
      const again = this.#again.shift();
      if (again) {
        this.#rest = again;
        continue;
      }
      const reading = Promise.resolve(this.#source.next());
      const next = await (signal ? until(reading, signal) : reading).catch((error) => {
        throw signal?.aborted ? cancelled(signal) : error;
      });
      if (next.done) return false;
      if (!(next.value instanceof Uint8Array)) {
        throw new TypeError(`the content must consist of Uint8Arrays, but it has ${kindOf(next.value)}`);
      }
      this.#rest = next.value;
    }
    return true;
  }
}

function bytesOf(content: FileContent): Uint8Array | undefined {
  if (typeof content === "string") return utf8Of(content, "the content");
  if (ArrayBuffer.isView(content)) return new Uint8Array(content.buffer, content.byteOffset, content.byteLength);
  return content instanceof ArrayBuffer ? new Uint8Array(content) : undefined;
}

function iteratorOf(content: unknown): AsyncIterator<unknown> | Iterator<unknown> {
  if (content instanceof ReadableStream) return chunks(content);
  const source = Object(content);
  if (Symbol.asyncIterator in source) return source[Symbol.asyncIterator]();
  if (Symbol.iterator in source) return source[Symbol.iterator]();
  throw new TypeError(`a file's content can't be ${kindOf(content)}: use text, bytes, a Blob or a stream of bytes`);
}
