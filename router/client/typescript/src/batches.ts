import { Avoidance } from "./avoidance.js";
import { Batch, type Member, type Sender } from "./batch.js";
import { traceHeaders } from "./headers.js";
import type { Query } from "./options.js";
import type { Whole } from "./reply.js";
import { now } from "./time.js";
import { Unreachable } from "./transport.js";
import type { Tries } from "./tries.js";
import { type Carrier, ndjson, noHeaders, plainHeaders, type Sending, secondsUntil, type Wire } from "./wire.js";

/** Nodes take no more lines. */
const maxLines = 128;
/** A request of this size fits into the buffers of a connection, and passes the usual limits of proxies. */
const maxBytes = 256 << 10;
/** A larger document costs more than its request, and would delay the others. */
const maxDocumentBytes = 16 << 10;
/** With this many requests in flight to a group at a server, further calls gather until one ends. */
const busyRequests = 4;
/** Calls gather for at most this time, because the requests in flight may be slow. */
const longestGathering = 1;
/**
 * So many reads are worth a request. They wait for no others, and twice as many for an idle server are divided, so that
 * the client handles the answers of one half while the node reads the other. Transactions gain more from one commit.
 */
const enoughReads = 20;
/** The time without batches to a server after one has failed. */
const firstAvoidance = 1000;
const longestAvoidance = 60_000;

/** These headers would apply to the batch, so their calls go alone. */
const unsharedHeaders = ["idempotency-key", "request-timeout"];
const unsharedReadHeaders = [...unsharedHeaders, "accept", "if-none-match"];

let detached = (send: () => void): void => send();

/** Sets the function that runs a batch outside the async context of its calls. Only Node's entry point has one. */
export function detachWith(run: typeof detached): void {
  detached = run;
}

/** Reports whether calls to a server may share a request now. */
export type MayShare = (server: string) => boolean;

/** Combines calls that are made at the same time into one request. */
export class Batches {
  readonly avoided = new Avoidance(firstAvoidance, longestAvoidance);
  /** The queues with calls that wait or are in flight, by server and path. */
  readonly #queues = new Map<string, Map<string, Queue>>();

  constructor(
    readonly wire: Wire,
    readonly closed: AbortSignal,
    private readonly mayShare: MayShare,
  ) {}

  /** The carrier sends a call together with others, if there are any. path is the group's route for batches. */
  carrier(path: string, tries: Tries): Carrier<Whole> {
    return (sending) => this.send(path, sending, tries);
  }

  send(path: string, sending: Sending, tries: Tries): Promise<Whole> {
    const { server } = sending;
    if (this.avoided.has(server)) return this.wire.whole(sending);
    const queues = this.#queues.get(server) ?? new Map<string, Queue>();
    let queue = queues.get(path);
    if (!queue) {
      if (!this.mayShare(server)) return this.wire.whole(sending);
      queue = new Queue(
        this.wire,
        this.avoided,
        this.closed,
        this.mayShare,
        path,
        (idle) => queues.get(path) === idle && queues.delete(path),
      );
      this.#queues.set(server, queues.set(path, queue));
    }
    return queue.add(sending, tries);
  }

  /** Ends the calls that weren't sent. The signal closed must be aborted. */
  close(): void {
    for (const queues of this.#queues.values()) for (const queue of queues.values()) queue.flush();
  }
}

/** The calls of one future request. */
interface Draft {
  members: Member[];
  body: string;
  bytes: number;
}

/** The calls to one group at one server. */
class Queue implements Sender {
  #members: Member[] = [];
  #inFlight = 0;
  #leaving = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    readonly wire: Wire,
    readonly avoided: Avoidance,
    readonly closed: AbortSignal,
    private readonly mayShare: MayShare,
    private readonly path: string,
    private readonly forget: (queue: Queue) => void,
  ) {}

  async add(sending: Sending, tries: Tries): Promise<Whole> {
    const answer = await new Promise<Whole | undefined>((resolve, reject) => {
      sending.scope.watch(() => reject(new Unreachable(sending.scope.signal.reason, true)));
      const count = this.#members.push({ sending, tries, resolve, reject });
      if (count === enoughReads && !sending.request.write && this.#inFlight < busyRequests) {
        void Promise.resolve().then(() => this.flush());
      }
      this.#schedule();
    });
    if (answer) return answer;
    // Only here does the request have its caller's async context, from which a fetch or a tracer may take headers.
    try {
      if (this.closed.aborted) throw new Unreachable(this.closed.reason, true);
      return await this.wire.whole(sending);
    } finally {
      this.ended();
    }
  }

  /** Sends the waiting calls. Only those with the same authorization and headers share a request. */
  flush(): void {
    const members = this.#members;
    this.#members = [];
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const drafts = new Map<string, Draft>();
    const time = now();
    const divide = this.#inFlight === 0 && members.length >= 2 * enoughReads && !members[0]?.sending.request.write;
    const mostLines = divide ? Math.min(Math.ceil(members.length / 2), maxLines) : maxLines;
    for (const member of members) {
      const { server, scope } = member.sending;
      if (scope.aborted) continue;
      const combine = members.length > 1 && !this.closed.aborted && !this.avoided.has(server);
      const line = combine ? lineOf(member.sending, time) : undefined;
      if (!line) {
        this.alone(member);
        continue;
      }
      let draft = drafts.get(line.shared);
      if (!draft || draft.members.length === mostLines || draft.bytes + line.bytes > maxBytes) {
        if (draft) this.#send(draft);
        draft = { members: [], body: "", bytes: 0 };
        drafts.set(line.shared, draft);
      }
      draft.members.push(member);
      draft.body += line.text;
      draft.bytes += line.bytes;
    }
    for (const draft of drafts.values()) this.#send(draft);
    this.#schedule();
  }

  alone({ sending, resolve }: Member): void {
    if (sending.scope.aborted) return; // the call has left already
    sending.scope.watch(undefined);
    this.#inFlight++;
    resolve(undefined);
  }

  ended(): void {
    this.#inFlight--;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#leaving) return;
    if (this.#members.length === 0) {
      if (this.#inFlight === 0) this.forget(this);
    } else if (this.#inFlight >= busyRequests && !inHiddenPage()) {
      this.#timer ??= setTimeout(() => this.flush(), longestGathering);
    } else {
      this.#leaving = true;
      const leave = () => {
        this.#leaving = false;
        this.flush();
      };
      // A lone call doesn't wait for the event loop. A microtask still joins the calls of one Promise.all.
      if (this.#inFlight === 0) void Promise.resolve().then(leave);
      else this.wire.afterTurn(leave);
    }
  }

  #send({ members, body }: Draft): void {
    const first = members[0] as Member;
    const { server, authorization, request } = first.sending;
    // A patch may be younger than this queue.
    if (members.length === 1 || !this.mayShare(server)) {
      for (const member of members) this.alone(member);
      return;
    }
    const headers: Record<string, string> = { ...request.headers, "content-type": ndjson };
    for (const name of traceHeaders.keys()) if (name in headers) delete headers[name];
    this.#inFlight++;
    const batch = new Batch(this, members);
    const post = { method: "POST", target: this.path, write: request.write, readBatch: !request.write, headers, body };
    detached(() => void batch.send({ server, authorization, request: post }));
  }
}

/** There, browsers delay timers by a second or more. */
function inHiddenPage(): boolean {
  return (globalThis as { document?: { hidden?: boolean } }).document?.hidden === true;
}

/** Returns the line of a Request. A read whose options no line can express goes alone, and the node judges them. */
export function readLine(kind: "row" | "query", document: string, freshness: Query): string | undefined {
  let line = `"${kind}":${document}`; // it comes first, so that it is the member that earlier nodes refuse
  for (const name of Object.keys(freshness)) {
    const value = freshness[name];
    if (value === undefined) continue;
    const fits =
      name === "consistency" ? value && typeof value === "string" : Number.isSafeInteger(value) && +value >= 0;
    if (!fits) return undefined;
    line += `,"${name}":${JSON.stringify(value)}`;
  }
  return line;
}

/**
 * Returns a call's line, unless it must go alone. shared is equal for calls that may share a request. The document
 * comes from stringify, so it is one JSON value without a line break.
 */
function lineOf({ request, authorization, due }: Sending, time: number) {
  const { headers, line } = request;
  const document = line ?? request.body;
  if (typeof document !== "string") return undefined;
  const documentBytes = byteLength(document);
  if (documentBytes > maxDocumentBytes) return undefined;
  let head = `"timeout":${secondsUntil(due, time)}`;
  let shared = authorization ?? "";
  let bytes = head.length;
  if (headers !== plainHeaders && headers !== noHeaders) {
    if ((line ? unsharedReadHeaders : unsharedHeaders).some((name) => name in headers)) return undefined;
    for (const name of Object.keys(headers).sort()) {
      const member = traceHeaders.get(name);
      if (member) head += `,"${member}":${JSON.stringify(headers[name])}`;
      else if (headers[name] !== plainHeaders[name]) shared += `\n${name}:${headers[name]}`;
    }
    bytes = byteLength(head);
  }
  const text = line ? `{${line},${head}}\n` : `{${head},"transaction":${document}}\n`;
  return { text, shared, bytes: bytes + documentBytes + (text.length - head.length - document.length) };
}

/** For a short text, it returns an upper bound, which is cheaper. */
function byteLength(text: string): number {
  if (text.length <= 256) return 3 * text.length;
  return /[^ -~]/.test(text) ? new TextEncoder().encode(text).length : text.length;
}
