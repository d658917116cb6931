import { hasCode, LockstepError, messageOf } from "./errors.js";
import { Listener, warn } from "./handlers.js";
import type { Delivery, Received, ReceiveOptions } from "./messages.js";
import { type CallOptions, check } from "./options.js";
import { firstPause, jitter, longestPause, now, Scope, sleep, until } from "./time.js";

/** A handler returns this if its own transaction has acknowledged the message with an ack step. */
export const acknowledged: unique symbol = Symbol("acknowledged");

/** Processes a message. The signal ends if the lease was lost or the grace is over. */
export type Handler<T = unknown> = (message: Delivery<T>, signal: AbortSignal) => unknown;

export interface WorkOptions {
  /** Stops the worker cleanly. */
  signal?: AbortSignal;
  /** The number of handlers that run at once; 1 by default. */
  concurrency?: number;
  /** How many messages each of them receives at once; 1 by default. More are faster, but a crash repeats more. */
  batch?: number;
  /**
   * Makes each of them receive its next batch while it handles the present one, which hides the time of a request. No
   * other worker gets those messages meanwhile, and a crash costs them an attempt. A clean stop gives them back.
   */
  fetchAhead?: boolean;
  /** How long handlers may continue after the signal; 20 s by default. */
  grace?: number;
  /** Returns the time before a failed message returns. By default it doubles from a second to five minutes. */
  backoff?: (attempt: number) => number | Promise<number>;
  /**
   * Receives the errors after which work continues: failed handlers, lost leases and outages. The default logs them.
   * If it throws or rejects, the worker finishes its messages and then throws that.
   */
  onError?: (error: unknown, message?: Delivery) => void;
}

/** How long a receive waits. Stopping waits for it, because a node could still lease messages to an abandoned request. */
const receiveWait = 2000;
/** How long a stopping worker waits for a request beyond its normal end. */
const lastRequestTime = 3000;
const maxReasonLength = 250;
/** The longest delay that a group accepts. */
const longestDelay = 366 * 86_400_000;

/** What a worker needs of its consumer. */
interface Consumer {
  info(options: CallOptions): Promise<{ mode: string }>;
  receive(options: ReceiveOptions): Promise<Received>;
  ackAndReceive(receipts: string[], options: ReceiveOptions): Promise<Received & { lost: string[] }>;
  ack(receipts: string[], options: CallOptions): Promise<void>;
  retry(receipts: string[], options: CallOptions & { after: number; reason: string }): Promise<void>;
  release(receipts: string[], options: CallOptions): Promise<void>;
  extend(receipts: string[], options: CallOptions & { lease: number }): Promise<void>;
}

interface Settings extends Required<Omit<WorkOptions, "signal">> {
  /** Gets the errors of the worker's own requests. */
  failed(error: unknown): void;
}

const doubling = (attempt: number) => jitter(Math.min(1000 * 2 ** (attempt - 1), 300_000));

export async function work(consumer: Consumer, handle: Handler, options: WorkOptions): Promise<void> {
  check(options, ["signal", "concurrency", "batch", "fetchAhead", "grace", "backoff", "onError"]);
  const raised: unknown[] = []; // by onError, while an answer was decoded, or fenced
  const fail = (error: unknown) => {
    raised.push(error);
    running.abort();
  };
  const errors = new Listener("onError", options.onError ?? ((error: unknown) => warn("a worker failed", error)), fail);
  const settings: Settings = {
    failed: (error) => {
      if (!hasCode(error, "fenced")) return settings.onError(error);
      // The task has another holder, so no handler may go on.
      handling.abort(error);
      fail(error);
    },
    concurrency: options.concurrency ?? 1,
    batch: options.batch ?? 1,
    fetchAhead: options.fetchAhead ?? false,
    grace: options.grace ?? 20_000,
    backoff: options.backoff ?? doubling,
    onError: (...failure) => {
      try {
        errors.tell(...failure);
      } catch (error) {
        fail(error);
      }
    },
  };
  if (!Number.isInteger(settings.concurrency)) throw new TypeError("the option concurrency must be a whole number");
  if (typeof settings.fetchAhead !== "boolean") throw new TypeError("the option fetchAhead must be true or false");
  const running = new Scope(options.signal);
  const receiving = new Scope(running.signal, receiveWait + lastRequestTime);
  const handling = new Scope(running.signal, settings.grace);
  const hold = (got: Received) =>
    got.messages.length > 0 ? new Batch(consumer, settings, got, handling.signal) : undefined;
  /** Acknowledges and closes a batch, and returns the next one if there are messages now. */
  const fetchAfter = async (handled?: Batch): Promise<Batch | undefined> => {
    try {
      const done = handled?.done ?? [];
      if (running.signal.aborted || (done.length === 0 && !settings.fetchAhead)) {
        await handled?.acknowledge();
        return undefined;
      }
      const signal = handled && done.length > 0 ? handled.requests : receiving.signal;
      const got = await consumer.ackAndReceive(done, { max: settings.batch, signal });
      if (got.lost.length > 0) settings.onError(receiptsLost(got.lost, done.length));
      return hold(got);
    } catch (error) {
      // If a refusal lasts, the next receive ends the worker.
      if (error instanceof LockstepError) settings.failed(error);
      else fail(error);
      return undefined;
    } finally {
      await handled?.close();
    }
  };
  /** Handles a batch, and further ones as long as they come without waiting. */
  const drain = async (first?: Batch) => {
    let handled: Batch | undefined; // not acknowledged yet
    for (let present = first; present;) {
      const fetching = settings.fetchAhead ? fetchAfter(handled) : undefined;
      await present.process(handle);
      let next: Batch | undefined = await fetching;
      if (next && running.signal.aborted) {
        await present.acknowledge(); // first, because there may be no time for both
        await next.release();
        await next.close();
        next = undefined;
      }
      handled = next && present;
      present = next ?? (await fetchAfter(present)); // further messages may wait for these acknowledgements
    }
  };
  const loop = async () => {
    while (!running.signal.aborted) {
      try {
        await drain(hold(await consumer.receive({ max: settings.batch, wait: receiveWait, signal: receiving.signal })));
      } catch (error) {
        if (hasCode(error, "fenced")) return settings.failed(error);
        if (running.signal.aborted && error instanceof LockstepError) return;
        if (!(error instanceof LockstepError && error.retryable)) throw error;
        settings.onError(error);
        await sleep(jitter(longestPause), running.signal);
      }
    }
  };
  const ends = await Promise.allSettled(
    Array.from({ length: settings.concurrency }, () => loop().finally(() => running.abort())),
  );
  for (const scope of [running, receiving, handling]) scope.close();
  await errors.end();
  for (const end of ends) if (end.status === "rejected") throw end.reason;
  if (raised.length > 0) throw raised[0];
}

/** The messages of one receive. Their leases are renewed until it is closed. */
class Batch {
  /** The signals of the handlers of unsettled messages, by receipt. */
  readonly #held = new Map<string, Scope>();
  readonly #requests: Scope;
  readonly #renewing: Promise<void>;
  /** The receipts of messages that are handled, and not acknowledged yet. */
  done: string[] = [];
  #shared: boolean | undefined;

  constructor(
    private readonly consumer: Consumer,
    private readonly settings: Settings,
    private readonly got: Received,
    private readonly handling: AbortSignal,
  ) {
    this.#requests = new Scope(handling, lastRequestTime);
    for (const { receipt } of got.messages) this.#held.set(receipt, new Scope(handling));
    this.#renewing = this.#renew();
  }

  get requests(): AbortSignal {
    return this.#requests.signal;
  }

  /** Handles the messages in order. It settles all but those in done, which can go with the next receive. */
  async process(handle: Handler): Promise<void> {
    for (const message of this.got.messages) {
      if (this.handling.aborted) return this.release();
      const succeeded = await this.#handle(message, handle);
      if (!succeeded && message !== this.got.messages.at(-1) && !(await this.#isShared())) return this.release();
    }
  }

  /** Gives back the messages whose work has not begun. */
  async release(): Promise<void> {
    await this.acknowledge();
    await this.#giveBack(this.consumer.release([...this.#held.keys()], { signal: this.requests }));
    this.#drop([...this.#held.keys()]);
  }

  async acknowledge(): Promise<void> {
    const { done } = this;
    this.done = [];
    await this.consumer.ack(done, { signal: this.requests }).catch((error) => this.settings.failed(error));
    this.#drop(done);
  }

  close(): Promise<void> {
    this.#drop([...this.#held.keys()]);
    this.#requests.abort();
    this.#requests.close();
    return this.#renewing;
  }

  async #handle(message: Delivery, handle: Handler): Promise<boolean> {
    const { receipt } = message;
    const { signal } = this.#requests;
    const own = this.#held.get(receipt)?.signal;
    try {
      if (!own) throw leaseLost();
      // A promise can't be stopped, so a handler that outlasts the grace is left behind.
      const result = await until(Promise.resolve(handle(message, own)), this.handling);
      if (result === acknowledged) this.#drop([receipt]);
      else this.done.push(receipt);
      return true;
    } catch (thrown) {
      const error = thrown ?? new Error(`${thrown} was thrown`);
      await this.acknowledge(); // first, or an ordered consumer would repeat these too
      const stopped = this.handling.aborted;
      const lost = !this.#held.has(receipt);
      if (!stopped) this.settings.onError(lost ? leaseLost() : error, message);
      if (lost) return false;
      // An interrupted attempt counts, or a message that hangs its handler would never be dead.
      const after = stopped ? 0 : await this.#delay(message);
      const reason = stopped ? "the worker stopped" : reasonOf(error);
      await this.#giveBack(this.consumer.retry([receipt], { after, reason, signal }));
      this.#drop([receipt]);
      return false;
    }
  }

  /** Returns a backoff that the group accepts. Otherwise the message would stay leased. */
  async #delay(message: Delivery): Promise<number> {
    try {
      const delay = Math.min(Math.max((await this.settings.backoff(message.attempt)) ?? 0, 0), longestDelay);
      if (Number.isNaN(delay)) throw new TypeError("backoff must return a number of milliseconds");
      return delay;
    } catch (error) {
      this.settings.onError(error, message);
      return doubling(message.attempt);
    }
  }

  /** A message whose lease was lost is already back. */
  async #giveBack(request: Promise<void>): Promise<void> {
    await request.catch((error) => hasCode(error, "lease_lost") || this.settings.failed(error));
  }

  /** If the mode is unknown, keeping the order is the safe choice. */
  async #isShared(): Promise<boolean> {
    this.#shared ??= await this.consumer.info({ signal: this.handling }).then(
      (info) => info.mode === "shared",
      () => false,
    );
    return this.#shared;
  }

  /** A worker that can't reach the group for a whole lease must assume that others have its messages. */
  async #renew(): Promise<void> {
    const { lease } = this.got;
    const { signal } = this.#requests;
    const expire = (millis: number) =>
      setTimeout(() => this.#drop([...this.#held.keys()], leaseLost()), Math.min(millis, 2 ** 31 - 1));
    let expiry = expire(lease);
    try {
      while (await sleep(Math.max(lease / 3, firstPause), signal)) {
        const sent = now();
        try {
          await this.consumer.extend([...this.#held.keys()], { lease, signal });
        } catch (error) {
          if (!hasCode(error, "lease_lost")) {
            if (!signal.aborted) this.settings.failed(error);
            continue;
          }
          this.#drop(error.problem.receipts ?? [], leaseLost());
        }
        clearTimeout(expiry);
        expiry = expire(Math.max(lease - (now() - sent), 0));
      }
    } finally {
      clearTimeout(expiry);
    }
  }

  /** Stops renewing leases. With a reason, it also ends their handlers' signals. */
  #drop(receipts: readonly string[], reason?: LockstepError): void {
    for (const receipt of receipts) {
      const scope = this.#held.get(receipt);
      this.#held.delete(receipt);
      if (reason) scope?.abort(reason);
      scope?.close();
    }
  }
}

function reasonOf(error: unknown): string {
  return [...messageOf(error).slice(0, 2 * maxReasonLength)].slice(0, maxReasonLength).join("");
}

/** Returns the error that ack throws for these lost receipts. */
function receiptsLost(receipts: string[], of: number): LockstepError {
  const detail = `${receipts.length} of ${of} receipts are no longer valid`;
  const outcome = receipts.length < of ? "applied" : "not_applied";
  return new LockstepError({ code: "lease_lost", status: 409, outcome, retryable: false, detail, receipts });
}

function leaseLost(): LockstepError {
  const detail = "another worker may have the message";
  return new LockstepError({ code: "lease_lost", outcome: "not_applied", retryable: false, detail });
}
