import type { Channels } from "./channel.js";
import type { Call } from "./cluster.js";
import { shaped } from "./documents.js";
import { hasCode, LockstepError, refusedAt } from "./errors.js";
import { refuseGenerator, runHandler } from "./handlers.js";
import { stringify } from "./json.js";
import type { Delivery, Message, Received, ReceiveOptions } from "./messages.js";
import { type CallOptions, callNames, check, newId } from "./options.js";
import type { Shape } from "./shape.js";
import { duration, millisOf, now } from "./time.js";
import { type Handler, type WorkOptions, work } from "./work.js";

/** An end of the topic, or the position after a revision. */
export type Position = "start" | "end" | number;

export interface ConsumerSettings {
  /** Only for a new consumer. */
  from?: Position;
  /** ordered hands out one batch at a time. shared gives each message to one of many workers, in order per key. */
  mode?: "ordered" | "shared";
  lease?: number;
  /** The deliveries before a message is dead. */
  attempts?: number;
  /** The topic for dead messages. */
  deadLetters?: string;
  /** An expression that selects messages. */
  filter?: string;
  push?: { url: string; headers?: Record<string, string>; secret?: string };
}

export interface ConsumerInfo {
  name: string;
  topic: string;
  mode: "ordered" | "shared";
  lease: string;
  attempts?: number;
  dead_letters?: string;
  filter?: string;
  push?: ConsumerSettings["push"];
  paused: boolean;
  waiting: number;
  leased: number;
  acknowledged: number;
  redelivered: number;
  dead: number;
  oldest?: string;
  last_error?: string;
  /** Likely mistakes in the filter. Only `put` returns them. */
  warnings?: string[];
}

interface ReceiveAnswer {
  messages: Delivery[];
  lease: string;
  lost?: string[];
}

/** How long a consumer sends separate requests after it has met an older node. */
const olderNodeTime = 60_000;

export interface DeadPage {
  /** dead_revision is when a message died, or 0 if that was before format 7. */
  messages: (Message & { dead_revision: number })[];
  more: boolean;
  /** The number of all messages that are dead at revision. */
  total: number;
  revision: number;
}

/** Returns a call that takes effect once, however often it is sent. */
export function identifiedCall(method: string, path: string, id = newId()): Call & { headers: Record<string, string> } {
  if (!/^[!-~]+$/.test(id))
    throw new TypeError("this id is sent as a header, so it must be printable ASCII without spaces");
  return { method, path, id, write: true, headers: { "idempotency-key": id } };
}

/**
 * A position in a topic that the group remembers. If ack, retry, release or extend throw lease_lost, the error's
 * problem.receipts lists the lost ones, and the others took effect.
 */
export class Consumer<T = unknown> {
  /** When a node last refused receipts in a receive. */
  #refusedAck = -Infinity;

  constructor(
    private readonly channels: Channels,
    private readonly group: string,
    private readonly path: string,
    private readonly shape: Shape | undefined,
  ) {}

  /** Creates the consumer or replaces its settings. It keeps its position, so every worker can call put at its start. */
  async put(settings: ConsumerSettings = {}, options: CallOptions = {}): Promise<ConsumerInfo> {
    check(options, callNames);
    const { lease, deadLetters, ...rest } = settings;
    const body = stringify({ dead_letters: deadLetters, ...rest, lease: duration(lease) });
    return this.channels.begin(options).json({ ...identifiedCall("PUT", this.path), body }, options);
  }

  async info(options: CallOptions = {}): Promise<ConsumerInfo> {
    check(options, callNames);
    return this.channels.begin(options).json({ method: "GET", path: this.path }, options);
  }

  async delete(options: CallOptions = {}): Promise<void> {
    check(options, callNames);
    await this.channels.begin(options).json(identifiedCall("DELETE", this.path), options);
  }

  pause(options: CallOptions = {}): Promise<ConsumerInfo> {
    return this.#act("pause", {}, options);
  }

  resume(options: CallOptions = {}): Promise<ConsumerInfo> {
    return this.#act("resume", {}, options);
  }

  /** Moves the consumer, to repeat or skip messages. Earlier receipts become invalid. */
  seek(from: Position, options: CallOptions = {}): Promise<ConsumerInfo> {
    return this.#act("seek", { from }, options);
  }

  /** Delivers dead letters again. more says whether another call may find further ones. */
  redrive({ max, ...options }: CallOptions & { max?: number } = {}): Promise<{ count: number; more: boolean }> {
    return this.#act("redrive", { max }, options);
  }

  /** Lists dead messages, with values as plain JSON. If there are more, continue with the last offset plus one. */
  async dead(options: CallOptions & { offset?: number; limit?: number } = {}): Promise<DeadPage> {
    check(options, callNames, "offset", "limit");
    const { offset = 0, limit = 100 } = options;
    return this.channels
      .begin(options)
      .json({ method: "GET", path: `${this.path}/dead`, query: { offset, limit } }, options);
  }

  /** Deletes the dead messages at up to 1,000 offsets, all or none. */
  async discard(offsets: readonly number[], options: CallOptions = {}): Promise<void> {
    if (offsets.length > 0) await this.#act("discard", { offsets }, options);
  }

  /** Leases messages, or none if none arrive in time. Most programs use work instead. */
  async receive(options: ReceiveOptions = {}): Promise<Received<T>> {
    check(options, callNames, "max", "wait", "lease");
    return (await this.#receive(options)).got;
  }

  /**
   * Is ack and then receive, in one request. lost has the receipts whose leases were lost. The others have taken effect
   * unless it throws. With receipts, it doesn't wait for messages. If only the receive is refused, as in a closed update
   * window, it returns no messages, and the next call without receipts throws the reason.
   */
  async ackAndReceive(
    receipts: readonly string[],
    options: ReceiveOptions = {},
  ): Promise<Received<T> & { lost: string[] }> {
    check(options, callNames, "max", "wait", "lease");
    if (receipts.length === 0) return { ...(await this.receive(options)), lost: [] };
    const { max, wait: _, lease, ...call } = options;
    const pinned = new Consumer<T>(this.channels.begin(options), this.group, this.path, this.shape);
    let doubt = false;
    if (now() - this.#refusedAck > olderNodeTime) {
      try {
        const both = await pinned.#receive({ ...call, max, lease }, receipts);
        return { ...both.got, lost: both.answer.lost ?? [] };
      } catch (error) {
        if (!(hasCode(error, "malformed") && refusedAt(error, "/ack"))) throw error;
        doubt = error.outcome === "unknown";
      }
      this.#refusedAck = now();
    }
    let lost: string[] = [];
    await pinned.ack(receipts, call).catch((error) => {
      // A newer node may have taken the receipts under another id, so even a recorded abort is not definite.
      if (doubt && error instanceof LockstepError) {
        throw new LockstepError({ ...error.problem, outcome: "unknown", id: undefined, revision: undefined }, error);
      }
      if (!hasCode(error, "lease_lost")) throw error;
      lost = error.problem.receipts ?? [];
    });
    const got = await pinned.receive({ ...call, max, lease }).catch((error) => {
      if (!(error instanceof LockstepError) || error.outcome === "applied") throw error; // such as a wrong shape
      return { messages: [], lease: lease ?? 0 }; // an error would deny the acknowledgements
    });
    return { ...got, lost };
  }

  ack(receipts: readonly string[], options: CallOptions = {}): Promise<void> {
    return this.#settle("ack", receipts, {}, options);
  }

  /** Gives messages back, to be delivered again after a time. Dead letters keep the reason. */
  retry(
    receipts: readonly string[],
    { after, reason, ...options }: CallOptions & { after?: number; reason?: string } = {},
  ): Promise<void> {
    // A text that was cut may end in half a character, which nodes refuse.
    const whole = typeof reason === "string" ? reason.replace(/\p{Surrogate}/gu, "\ufffd") : reason;
    return this.#settle("retry", receipts, { after: duration(after), reason: whole }, options);
  }

  /** Like retry, for messages whose work has not begun. It uses up none of their attempts. */
  release(receipts: readonly string[], { after, ...options }: CallOptions & { after?: number } = {}): Promise<void> {
    return this.#settle("retry", receipts, { after: duration(after), count: false }, options);
  }

  /** Renews leases from now on. */
  extend(receipts: readonly string[], { lease, ...options }: CallOptions & { lease?: number } = {}): Promise<void> {
    return this.#settle("extend", receipts, { lease: duration(lease) }, options);
  }

  /**
   * Calls handle for each message, and renews the leases meanwhile. A message is acknowledged if handle returns, and
   * retried later if it throws. After the signal, work finishes its messages and returns. It waits out outages, and
   * throws only if repeating can't help, as after unknown_consumer or forbidden.
   */
  async work(handle: Handler<T>, options: WorkOptions = {}): Promise<void> {
    refuseGenerator(handle);
    // Values are decoded for each message, so one that doesn't fit fails alone and can become a dead letter.
    const plain = new Consumer(this.channels.begin(), this.group, this.path, undefined);
    return work(
      plain,
      (message, signal) => runHandler(handle, { ...message, value: shaped<T>(this.shape, message.value) }, signal),
      options,
    );
  }

  async #receive(
    options: ReceiveOptions,
    ack?: readonly string[],
  ): Promise<{ got: Received<T>; answer: ReceiveAnswer }> {
    const { max, wait, lease } = options;
    const call = identifiedCall("POST", `${this.path}/receive`);
    const body = stringify({ max, wait: duration(wait), lease: duration(lease), ack });
    const group = wait ? undefined : this.group; // the shortcut would take a waiting primary for a frozen one
    const valid = (answer: object) => !ack || "acknowledged" in answer;
    const answer = await this.channels
      .begin(options)
      .json<ReceiveAnswer>({ ...call, body, wait, group, valid }, options);
    const messages = answer.messages.map((message) => ({
      ...message,
      value: shaped<T>(this.shape, message.value, call.id),
    }));
    return { got: { messages, lease: millisOf(answer.lease) }, answer };
  }

  async #settle(action: string, receipts: readonly string[], more: object, options: CallOptions): Promise<void> {
    if (receipts.length > 0) await this.#act(action, { receipts, ...more }, options);
  }

  async #act<R>(action: string, body: object, options: CallOptions): Promise<R> {
    check(options, callNames);
    const call = identifiedCall("POST", `${this.path}/${action}`);
    return this.channels.begin(options).json({ ...call, body: stringify(body), group: this.group }, options);
  }
}
