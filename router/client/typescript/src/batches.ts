import { Avoidance } from "./avoidance.js";
import { Batch, type Member, type Sender } from "./batch.js";
import type { Whole } from "./reply.js";
import { now } from "./time.js";
import { Unreachable } from "./transport.js";
import type { Tries } from "./tries.js";
import { type Carrier, ndjson, plainHeaders, type Sending, secondsUntil, type Wire } from "./wire.js";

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
/** The time without batches to a server after one has failed. */
const firstAvoidance = 1000;
const longestAvoidance = 60_000;

/** The headers that a line has as members. All others belong to the batch. */
const lineMembers = new Map([
  ["x-request-id", "request_id"],
  ["traceparent", "traceparent"],
  ["tracestate", "tracestate"],
]);

let detached = (send: () => void): void => send();

/** Sets the function that runs a batch outside the async context of its calls. Only Node's entry point has one. */
export function detachWith(run: typeof detached): void {
  detached = run;
}

/** Combines transactions that are made at the same time into one request. */
export class Batches {
  readonly avoided = new Avoidance(firstAvoidance, longestAvoidance);
  /** The queues with calls that wait or are in flight, by server and path. */
  readonly #queues = new Map<string, Map<string, Queue>>();

  constructor(
    readonly wire: Wire,
    readonly closed: AbortSignal,
  ) {}

  /** The carrier sends a transaction together with others, if there are any. path is the group's route for batches. */
  carrier(path: string, tries: Tries): Carrier<Whole> {
    return (sending) => this.#send(path, sending, tries);
  }

  #send(path: string, sending: Sending, tries: Tries): Promise<Whole> {
    const { server } = sending;
    if (this.avoided.has(server)) return this.wire.whole(sending);
    const queues = this.#queues.get(server) ?? new Map<string, Queue>();
    let queue = queues.get(path);
    if (!queue) {
      queue = new Queue(
        this.wire,
        this.avoided,
        this.closed,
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
    private readonly path: string,
    private readonly forget: (queue: Queue) => void,
  ) {}

  async add(sending: Sending, tries: Tries): Promise<Whole> {
    const answer = await new Promise<Whole | undefined>((resolve, reject) => {
      sending.scope.watch(() => reject(new Unreachable(sending.scope.signal.reason, true)));
      this.#members.push({ sending, tries, resolve, reject });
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

  /** Sends the waiting calls. Only those with the same token and headers share a request. */
  flush(): void {
    const members = this.#members;
    this.#members = [];
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const drafts = new Map<string, Draft>();
    const time = now();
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
      if (!draft || draft.members.length === maxLines || draft.bytes + line.bytes > maxBytes) {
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
    if (members.length === 1) return void this.alone(first);
    const { server, token, request } = first.sending;
    const headers: Record<string, string> = { ...request.headers, "content-type": ndjson };
    for (const name of lineMembers.keys()) if (name in headers) delete headers[name];
    this.#inFlight++;
    const batch = new Batch(this, members);
    detached(() => void batch.send({ server, token, request: { ...request, target: this.path, headers, body } }));
  }
}

/** There, browsers delay timers by a second or more. */
function inHiddenPage(): boolean {
  return (globalThis as { document?: { hidden?: boolean } }).document?.hidden === true;
}

/**
 * Returns a call's line, unless it must go alone. shared is equal for calls that may share a request. The document
 * comes from stringify, so it is one JSON value without a line break.
 */
function lineOf({ request, token, due }: Sending, time: number) {
  const { headers, body } = request;
  if (typeof body !== "string") return undefined;
  const documentBytes = byteLength(body);
  if (documentBytes > maxDocumentBytes) return undefined;
  let head = `{"timeout":${secondsUntil(due, time)}`;
  let shared = token ?? "";
  let bytes = head.length;
  if (headers !== plainHeaders) {
    if ("idempotency-key" in headers || "request-timeout" in headers) return undefined; // they would apply to the batch
    for (const name of Object.keys(headers).sort()) {
      const member = lineMembers.get(name);
      if (member) head += `,"${member}":${JSON.stringify(headers[name])}`;
      else if (headers[name] !== plainHeaders[name]) shared += `\n${name}:${headers[name]}`;
    }
    bytes = byteLength(head);
  }
  const text = `${head},"transaction":${body}}\n`;
  return { text, shared, bytes: bytes + documentBytes + (text.length - head.length - body.length) };
}

function byteLength(text: string): number {
  return /[^ -~]/.test(text) ? new TextEncoder().encode(text).length : text.length;
}
