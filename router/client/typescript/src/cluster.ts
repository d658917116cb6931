import { Batches } from "./batches.js";
import type { Caller } from "./caller.js";
import { cancelled, excerpt, LockstepError } from "./errors.js";
import { Nearby, type Read, rotated } from "./nearby.js";
import type { CallOptions } from "./options.js";
import { Primaries } from "./primaries.js";
import type { Reply, Whole } from "./reply.js";
import { now, Scope, sleep } from "./time.js";
import { Tries } from "./tries.js";
import { type Carried, ndjson, type Request, type Wire } from "./wire.js";

/** The client waits this much longer than the server, so that the server's answer arrives in time. */
const answerGrace = 250;
/** The time that must be left to try again after row_held. */
const leastHeldAttempt = 300;
/** Nodes refuse a longer Request-Timeout. */
const longestAsked = 600_000;

export interface Call extends Request {
  /** The group whose primary is asked first. */
  group?: string;
  /** The transaction's id, for errors. */
  id?: string;
  /** The answer of open is a file's content, not lines. */
  content?: boolean;
  /** One attempt may take all the remaining time. */
  long?: boolean;
  /** The timeout limits only the search for a server, and not an attempt of open. */
  unlimited?: boolean;
  /** Tells a node's answer from that of something else at the same address. */
  valid?: (body: Record<string, unknown>) => boolean;
  /** How long the server may hold the request on purpose. */
  wait?: number;
  /** The addresses have worked before, so refused connections don't end the call early. */
  resumed?: boolean;
  /** Replaces the body after the first attempt of fetch. */
  retryBody?: string;
  /** Is told of each temporary failure. failure is the error that the call would have if it ended now. */
  onFailure?: (error: unknown, failure: LockstepError) => void;
}

export interface Answer<T> {
  body: T;
  status: number;
  header(name: string): string | undefined;
}

export interface Patience {
  timeout: number;
  attemptTimeout: number;
  dialPatience: number;
  quorumPatience: number;
  shortcutPatience: number;
  onRetry?: (server: string, error: unknown) => void;
}

/** left is the time of the whole call. The attempt ends after most, but the server isn't told that. */
type Attempt<T> = (server: string, left: number, most: number, tries: Tries) => Promise<T>;

/** The first attempt of a read, which was made before the loop of attempts. */
interface FirstAttempt extends Carried<Whole> {
  began: number;
  tries: Tries;
}

/** Repeats a request on one server after another, until there is an answer or the time is up. */
export class Cluster {
  readonly #primaries = new Primaries();
  readonly #closed = new Scope();
  readonly #batches: Batches | undefined;
  /** Reads have their own, so that they wait for no commit, and a server can refuse only them. */
  readonly #readBatches: Batches | undefined;
  readonly #nearby: Nearby;
  #current = 0;

  constructor(
    readonly servers: readonly string[],
    readonly wire: Wire,
    readonly patience: Patience,
    private readonly batches: boolean | undefined,
    nearby: readonly string[],
  ) {
    this.#nearby = new Nearby(nearby);
    const mayShare = batches === false ? undefined : (server: string) => batches ?? !wire.isHooked(server);
    this.#batches = mayShare && new Batches(wire, this.#closed.signal, mayShare);
    this.#readBatches = mayShare && new Batches(wire, this.#closed.signal, mayShare);
  }

  /** The server that answered last. */
  get current(): string {
    return this.#server(this.#current);
  }

  /** Whether code below the client may add each caller's credentials. With the option batches, the program denies that. */
  get hooked(): boolean {
    return !this.batches && this.servers.some((server) => this.wire.isHooked(server));
  }

  /** Makes the next call begin elsewhere. call is the one whose answer has broken off. */
  passOver(server: string, error: unknown, call?: Call): void {
    const read = call && this.#nearby.readOf(call);
    if (this.#prefers(read, server)) this.#nearby.failed(read, server, error);
    else if (server === this.current) this.#current++;
    this.patience.onRetry?.(server, error);
  }

  /**
   * Like fetch, for the body of a read that may share a request. The loop of attempts is a large part of such a read's cost, so
   * it begins only if the first attempt is no plain success.
   */
  async read<T>(caller: Caller, call: Call & { batchPath: string }, options: CallOptions): Promise<T> {
    const batches = this.#readBatches;
    const began = now();
    const asked = Math.min(askedTime(options.timeout ?? this.patience.timeout), this.#attemptLimit(call));
    const usual =
      batches && call.line && this.#nearby.servers.length === 0 && !this.#closed.aborted && !options.signal?.aborted;
    const sending = usual && this.wire.begin(caller, this.current, call, began + asked, options.signal);
    if (!sending) return (await this.fetch<T>(caller, call, options)).body;
    const tries = new Tries(this.servers, false);
    sending.scope.limit(asked + answerGrace);
    const answer = batches.send(call.batchPath, sending, tries);
    try {
      const whole = await answer;
      checkRevision(call, whole);
      if (whole.status === 200) return bodyOf(call, whole) as T;
    } catch {
      // The loop meets the same error, and judges it.
    } finally {
      sending.scope.close();
    }
    return (await this.fetch<T>(caller, call, options, false, { sending, answer, began, tries })).body;
  }

  /** Returns a whole answer. With anyType, one that doesn't claim to be JSON is returned as text. */
  async fetch<T>(
    caller: Caller,
    call: Call,
    options: CallOptions,
    anyType = false,
    first?: FirstAttempt,
  ): Promise<Answer<T>> {
    const request = first?.sending.request ?? (await this.wire.prepare(caller, call));
    const batchPath = call.write || call.line ? call.batchPath : undefined;
    let batches = call.write ? this.#batches : this.#readBatches;
    const attempt: Attempt<Answer<T>> = async (server, left, most, tries) => {
      const asked = Math.min(askedTime(left), this.#attemptLimit(call) * tries.stretch);
      const limit = Math.min(asked + answerGrace, most);
      const carrier = batches && batchPath ? (first ?? batches.carrier(batchPath, tries)) : undefined;
      batches = undefined; // only the first attempt may share a request
      const sent = call.retryBody && tries.attempts ? { ...request, body: call.retryBody, packed: undefined } : request;
      const answer = await this.wire.fetch(server, sent, limit, asked, options.signal, carrier);
      checkRevision(call, answer);
      if (call.group !== undefined) this.#learnPrimary(call.group, answer);
      const plain = anyType && !answer.header("content-type")?.startsWith("application/json");
      return { body: (plain ? answer.text : bodyOf(call, answer)) as T, status: answer.status, header: answer.header };
    };
    return await this.#repeat(call, options, attempt, first);
  }

  /** Returns an answer of lines or content as soon as it begins. The server gets a deadline only if the call is long. */
  async open(caller: Caller, call: Call, options: CallOptions): Promise<Reply> {
    const headers = call.content ? call.headers : { accept: ndjson, "lockstep-end": "true" };
    const request = await this.wire.prepare(caller, { ...call, headers });
    return this.#repeat(call, options, async (server, remaining, most) => {
      const left = call.unlimited ? Infinity : remaining;
      const asked = call.long && left < Infinity ? askedTime(left) : Infinity;
      const limit = Math.min(left + (call.wait ?? 0), this.#attemptLimit(call), most);
      const reply = await this.wire.send(server, request, limit, asked, options.signal);
      try {
        checkRevision(call, reply);
        if (!call.content && !reply.header("content-type")?.startsWith(ndjson)) throw outdated(reply, "this stream");
      } catch (error) {
        reply.close();
        throw error;
      }
      return reply;
    });
  }

  /** Throws if the client was closed. */
  checkOpen(outcome: "unknown" | "not_applied" = "not_applied", id?: string): void {
    if (this.#closed.aborted) throw cancelled(this.#closed.signal, outcome, id);
  }

  close(): void {
    this.#closed.abort(new Error("the client was closed"));
    this.#batches?.close();
    this.#readBatches?.close();
    this.wire.close();
  }

  /** Reports whether every server was tried, and waiting longer is against the client's settings. */
  hopeless(tries: Tries, since: number): boolean {
    if (tries.attempts < this.servers.length) return false;
    if (!tries.reached) return since >= this.patience.dialPatience;
    return tries.problem?.code === "no_quorum" && !tries.doubt && since >= this.patience.quorumPatience;
  }

  async #repeat<T extends Pick<Reply, "header">>(
    call: Call,
    options: CallOptions,
    attempt: Attempt<T>,
    first?: FirstAttempt,
  ): Promise<T> {
    const { signal } = options;
    const began = first?.began ?? now();
    const deadline = began + (options.timeout ?? this.patience.timeout + (call.wait ?? 0));
    const left = () => deadline - now();
    const tries = first?.tries ?? new Tries(this.servers, call.write ?? false, call.id);
    tries.reached ||= call.resumed ?? false;
    const checkRunning = () => {
      const outcome = tries.doubt ? "unknown" : "not_applied";
      if (signal?.aborted) throw cancelled(signal, outcome, call.id);
      this.checkOpen(outcome, call.id);
    };
    checkRunning();
    const direct = call.group !== undefined && (await this.#shortcut(call, tries, left(), signal, attempt));
    if (direct) return direct;
    const read = this.#nearby.readOf(call);
    const order = read ? this.#nearby.order(read, rotated(this.servers, this.#current)) : this.servers;
    const start = first ? order.indexOf(first.sending.server) : this.#current;
    for (let n = read ? 0 : start; ; n++) {
      checkRunning();
      const server = order[n % order.length] as string;
      const near = this.#prefers(read, server);
      // A nearby server doesn't become the current one, because writes would follow it there.
      const answered = (answer?: T) => {
        if (near) this.#nearby.answered(read, server, Boolean(answer?.header("lockstep-served-by")));
        else this.#current = read ? this.servers.indexOf(server) : n % order.length;
      };
      // A statement may take all its time, but a frozen nearby server must leave some to the next.
      const most = near && call.long && n + 1 < order.length ? left() / 2 : Infinity;
      const sent = now();
      let error: unknown;
      try {
        const answer = await attempt(server, left(), most, tries);
        answered(answer);
        return answer;
      } catch (caught) {
        error = caught;
      }
      tries.attempts++;
      const refusal = error instanceof LockstepError ? error : undefined;
      // held is a setting of the group, so every node would answer the same. Other advice is about one node.
      const closed = refusal?.code === "held" && refusal.outcome === "not_applied" && refusal.retryAfter > left();
      if (!tries.note(error) || closed) {
        answered();
        throw tries.failure();
      }
      if (near && signal?.aborted) this.#nearby.abandoned(server, sent);
      checkRunning();
      if (near) this.#nearby.failed(read, server, error);
      call.onFailure?.(error, tries.failure());
      if (this.hopeless(tries, now() - began)) throw tries.failure();
      this.#retrying(tries, server, error);
      const wait = tries.nextPause();
      // An attempt that the deadline cuts off would turn the definite refusal row_held into an unknown outcome.
      if (wait + (refusal?.code === "row_held" ? leastHeldAttempt : 0) >= left()) throw tries.failure();
      await sleep(wait, signal);
    }
  }

  /** Asks the group's primary directly, which saves a hop. Without an answer, the usual attempts follow. */
  async #shortcut<T>(
    call: Call,
    tries: Tries,
    left: number,
    signal: AbortSignal | undefined,
    attempt: Attempt<T>,
  ): Promise<T | undefined> {
    const { group } = call;
    const { shortcutPatience } = this.patience;
    const server = group === undefined ? undefined : this.#primaries.of(group);
    if (group === undefined || !server || server === this.current || left < 2 * shortcutPatience) return undefined;
    try {
      const answer = await attempt(server, left, shortcutPatience, tries);
      this.#primaries.tried(server, true);
      return answer;
    } catch (error) {
      const again = tries.note(error);
      if (again && signal?.aborted) return undefined;
      this.#primaries.tried(server, !again);
      // The node may have left the cluster, and would refuse for ever.
      if (!tries.problem?.recorded && tries.problem?.code !== "results_changed") this.#primaries.set(group, undefined);
      if (!again) throw tries.failure();
      this.#retrying(tries, server, error);
      return undefined;
    }
  }

  /** An onRetry that throws ends the call. With a doubt, the caller needs an error that has the outcome and the id. */
  #retrying(tries: Tries, server: string, error: unknown): void {
    try {
      this.patience.onRetry?.(server, error);
    } catch (cause) {
      if (!tries.doubt) throw cause;
      const failure = tries.failure();
      throw new LockstepError(failure.problem, { server: failure.server, retryAfter: failure.retryAfter, cause });
    }
  }

  /** Only configured addresses count, so a client never bypasses its proxy or sends its token elsewhere. */
  #learnPrimary(group: string, reply: Whole): void {
    const address = reply.header("lockstep-primary")?.toLowerCase();
    if (!address && reply.server === this.#primaries.of(group)) return;
    this.#primaries.set(group, address ? this.servers.find((server) => server.endsWith(`://${address}`)) : undefined);
  }

  /** Reports whether a server is asked because it is nearby. */
  #prefers(read: Read | undefined, server: string): read is Read {
    return read !== undefined && this.#nearby.servers.includes(server);
  }

  #attemptLimit(call: Call): number {
    return call.long || this.servers.length === 1 ? Infinity : this.patience.attemptTimeout + (call.wait ?? 0);
  }

  #server(n: number): string {
    return this.servers[n % this.servers.length] as string;
  }
}

function askedTime(left: number): number {
  return Math.min(Math.max(left - Math.min(answerGrace, left / 10), 1), longestAsked);
}

function bodyOf(call: Call, { server, status, text, body }: Whole): unknown {
  if (body && (call.valid?.(body) ?? true)) return body;
  throw new Error(`${server} answered ${status} with something unexpected: ${excerpt(text)}`);
}

/** Earlier versions ignore at_revision and answer with the present state. */
function checkRevision(call: Call, reply: Reply | Whole): void {
  const wanted = call.query?.at_revision;
  const revision = wanted && Number(reply.header("lockstep-revision"));
  if (revision && revision !== Number(wanted)) throw outdated(reply, "at_revision");
}

function outdated(reply: Reply | Whole, feature: string): LockstepError {
  const detail = `the node runs an earlier version without ${feature}: upgrade it first`;
  const problem = { code: "not_implemented", outcome: "not_applied", retryable: false, status: 501, detail } as const;
  return new LockstepError(problem, { server: reply.server });
}
