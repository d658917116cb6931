import type { Channel } from "./channel.js";
import type { Call } from "./cluster.js";
import { cancelled, hasCode, LockstepError, messageOf } from "./errors.js";
import { type FileInfo, matching } from "./file-info.js";
import { check, type ReadOptions, readNames, readQuery } from "./options.js";
import type { Reply } from "./reply.js";
import { Sha256 } from "./sha256.js";
import { firstPause, jitter, longestPause, now, sleep } from "./time.js";

export interface GetFileOptions extends ReadOptions {
  /** The first byte. It must be 0 or within the file. */
  offset?: number;
  /** The most bytes to read. */
  length?: number;
  /** Only reads the file with this sha256. Otherwise the error is changed. */
  ifMatch?: string;
}

/** Begins a download. route is the URL's path, and path is the file's. */
export async function download(
  channel: Channel,
  route: string,
  path: string,
  options: GetFileOptions,
): Promise<Download> {
  check(options, readNames, "offset", "length", "ifMatch");
  const { offset = 0, length } = options;
  if (!Number.isSafeInteger(offset) || offset < 0 || !Number.isSafeInteger(length ?? 1) || (length ?? 1) < 1) {
    throw new TypeError(`offset must be a whole number from 0 and length one from 1, not ${offset} and ${length}`);
  }
  const headers = { "accept-encoding": "identity", ...matching(options.ifMatch) };
  const call = { method: "GET", path: route, query: readQuery(options), headers, content: true };
  // With a range, browsers don't let a proxy compress the content, which would hide its size.
  const range = `bytes=${offset}-${length === undefined ? "" : offset + length - 1}`;
  const reply = await channel.open({ ...call, headers: { ...headers, range } }, options).catch((error) => {
    if (offset > 0 || !hasCode(error, "range_not_satisfiable")) throw error;
    return channel.open(call, options); // an empty file has no range
  });
  return new Download(channel, call, options, reply, described(reply, path, offset));
}

/** A file's content, or a range of it. Read it once, or close it. */
export class Download implements AsyncIterable<Uint8Array> {
  /** Describes the whole file. */
  readonly info: FileInfo;
  readonly #channel: Channel;
  readonly #call: Call;
  readonly #options: GetFileOptions;
  readonly #end: number;
  #at: number;
  #reply: Reply;
  #begun = false;
  #closed = false;
  #verified = false;

  constructor(channel: Channel, call: Call, options: GetFileOptions, reply: Reply, info: FileInfo) {
    this.info = info;
    this.#channel = channel;
    this.#call = call;
    this.#options = options;
    this.#reply = reply;
    this.#at = options.offset ?? 0;
    this.#end = Math.min(this.#at + (options.length ?? Infinity), info.size);
  }

  /** Whether the whole file was read and the client has checked its SHA-256. */
  get verified(): boolean {
    return this.#verified;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    if (this.#begun) throw new TypeError("a download can be read only once: call get again");
    this.#begun = true;
    const hash = this.#at === 0 && this.#end === this.info.size ? new Sha256() : undefined;
    let last: Uint8Array | undefined;
    for await (const chunk of this.#chunks()) {
      hash?.update(chunk);
      // A reader that counts bytes must not get all of a corrupt file.
      if (this.#at === this.#end) last = chunk;
      else yield chunk;
    }
    const sum = await hash?.hex();
    if (sum !== undefined && sum !== this.info.sha256) {
      const detail = `${this.info.path} arrived with the SHA-256 ${sum}, not ${this.info.sha256}: discard it`;
      throw failure("checksum_mismatch", detail);
    }
    this.#verified = sum !== undefined;
    if (last) yield last;
  }

  stream(): ReadableStream<Uint8Array> {
    const chunks = this[Symbol.asyncIterator]();
    return new ReadableStream({
      async pull(controller) {
        const next = await chunks.next();
        if (next.done) controller.close();
        else controller.enqueue(next.value);
      },
      cancel: () => this.close(),
    });
  }

  /** Reads everything into memory. */
  async bytes(): Promise<Uint8Array<ArrayBuffer>> {
    const all = new Uint8Array(this.#end - this.#at);
    let filled = 0;
    for await (const chunk of this) {
      all.set(chunk, filled);
      filled += chunk.length;
    }
    return all;
  }

  /** Reads everything as UTF-8, and throws a TypeError if it is something else. */
  async text(): Promise<string> {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(await this.bytes());
  }

  close(): void {
    this.#closed = true;
    this.#reply.close();
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    const { patience, servers } = this.#channel.cluster;
    const { timeout = patience.timeout } = this.#options;
    const stall = Math.min(timeout, servers.length > 1 ? patience.attemptTimeout : Infinity);
    let failingSince: number | undefined;
    for (let pause = firstPause; ; pause = Math.min(2 * pause, longestPause)) {
      try {
        this.#checkRunning();
        for await (const chunk of this.#reply.bytes(stall)) {
          if (chunk.length === 0) continue;
          if (chunk.length > this.#end - this.#at) throw unexpected(this.#reply, "more bytes than we asked for");
          this.#at += chunk.length;
          [failingSince, pause] = [undefined, firstPause];
          yield chunk;
        }
        throw new Error("the answer ended early");
      } catch (error) {
        if (error instanceof LockstepError) throw error;
        if (this.#at === this.#end) return;
        this.#checkRunning();
        failingSince ??= now();
        if (now() - failingSince >= timeout) {
          const detail = `${this.info.path} made no progress at byte ${this.#at}: ${messageOf(error)}`;
          throw failure("unavailable", detail, error);
        }
        this.#channel.cluster.passOver(this.#reply.server, error, this.#call);
      } finally {
        this.#reply.close();
      }
      await sleep(jitter(pause), this.#options.signal);
      await this.#resume(Math.max(failingSince + timeout - now(), stall));
    }
  }

  async #resume(timeout: number): Promise<void> {
    const { path, sha256, revision } = this.info;
    const headers = { ...this.#call.headers, ...matching(sha256), range: `bytes=${this.#at}-${this.#end - 1}` };
    // The hash fixes the content, so any copy will do that isn't older than the file.
    const query = this.#options.atRevision ? this.#call.query : { consistency: "session", min_revision: revision };
    this.#checkRunning();
    const call = { ...this.#call, headers, query, resumed: true };
    this.#reply = await this.#channel.open(call, { ...this.#options, timeout });
    if (described(this.#reply, path, this.#at).sha256 !== sha256) {
      this.#reply.close();
      throw failure("changed", `${path} was replaced during the download`);
    }
  }

  #checkRunning(): void {
    if (this.#options.signal?.aborted) throw cancelled(this.#options.signal);
    if (this.#closed) throw failure("cancelled", "the download was closed");
  }
}

/** Reads the headers of an answer that must begin at first. Otherwise it closes the answer. */
function described(reply: Reply, path: string, first: number): FileInfo {
  const range = /^bytes (\d+)-\d+\/(\d+)$/.exec(reply.header("content-range") ?? "");
  const size = Number(range ? range[2] : reply.header("content-length"));
  const sha256 = /"([0-9a-f]{64})"$/.exec(reply.header("etag") ?? "")?.[1];
  const revision = Number(reply.header("lockstep-file-revision"));
  const modified = Date.parse(reply.header("last-modified") ?? "");
  if (!sha256 || [size, revision, modified].some(Number.isNaN) || Number(range?.[1] ?? 0) !== first) {
    reply.close();
    throw unexpected(reply, `other headers than those of a file from byte ${first} on`);
  }
  const type = reply.header("content-type") ?? "application/octet-stream";
  const expires = reply.header("lockstep-file-expires");
  return {
    path,
    size,
    sha256,
    type,
    revision,
    modified: new Date(modified).toISOString(),
    ...(expires && { expires }),
  };
}

function unexpected(reply: Reply, what: string): LockstepError {
  return failure("unexpected_answer", `${reply.server} sent ${what}: a proxy must pass files and ranges on unchanged`);
}

function failure(code: string, detail: string, cause?: unknown): LockstepError {
  return new LockstepError({ code, outcome: "not_applied", retryable: code === "unavailable", detail }, { cause });
}
