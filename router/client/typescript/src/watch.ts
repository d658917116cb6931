import type { Cluster } from "./cluster.js";
import { hasRevision, type Shaped } from "./documents.js";
import { hasCode, LockstepError, problemOf } from "./errors.js";
import { complete, refuseGenerator, warn } from "./handlers.js";
import { isObject, stringify } from "./json.js";
import { pathOf } from "./options.js";
import type { Shape } from "./shape.js";
import { duration, jitter, longestPause, onAbort, sleep } from "./time.js";
import { TokenFailed } from "./tokens.js";
import { Unreachable } from "./transport.js";

/** How long a node holds a request while nothing changes. Proxies often end a silent one after 30 s. */
const wait = 25_000;
/** Nodes refuse a request with more. */
const maxQueries = 100;
/** A failover is usually over after this time, so a page needn't show it. */
const outageGrace = 3000;

export interface LiveOptions extends Shaped {
  /** As for query. SQL needs no shapes. */
  paramShape?: Shape;
  /** As for sql. */
  arrays?: boolean;
}

export interface WatchOptions extends LiveOptions {
  /** Stops the watch, like the function that watch returns. */
  signal?: AbortSignal;
  /**
   * Is told why there is no current result. Unless the watch has ended, onResult is called when there is one again,
   * even if it is the same. By default errors are logged.
   */
  onError?: (error: Error, ended: boolean) => unknown;
}

/** It is empty before the first answer. With both a result and an error, the result may be out of date. */
export interface Snapshot<R> {
  /** The last result. Only a retryable error, such as an outage, leaves it here. */
  readonly result?: R;
  readonly error?: Error;
  /** The error was final. Only another call of subscribe tries again. */
  readonly ended?: boolean;
}

/** A query that stays current while it has subscribers. Its functions are the arguments of useSyncExternalStore. */
export interface LiveQuery<R> {
  /** Calls the listener after each change of the snapshot. The returned function ends that. */
  readonly subscribe: (listener: () => unknown) => () => void;
  /** Returns the same object until something changes. */
  readonly getSnapshot: () => Snapshot<R>;
}

interface Watcher {
  /** The member of its item in a request. It is text, so that the program may change its objects afterwards. */
  readonly member: string;
  readonly decode: (answer: never) => unknown;
  /** Each has an object of its own, because one function may subscribe twice. */
  readonly subscriptions: Set<{ listener: () => unknown }>;
  snapshot: Snapshot<unknown>;
  hash?: string;
}

interface Item {
  hash: string;
  answer?: unknown;
  problem?: Record<string, unknown>;
}

const shared = new WeakMap<Cluster, Map<string, Watches>>();

/** All group objects of a client share their polls, because a browser has only six connections to a node. */
export function watchesOf(cluster: Cluster, group: string): Watches {
  const groups = shared.get(cluster) ?? new Map<string, Watches>();
  const watches = groups.get(group) ?? new Watches(cluster, group);
  shared.set(cluster, groups.set(group, watches));
  return watches;
}

/** Carries all live queries of a group in one long poll, or in several if they are too many. */
export class Watches {
  readonly #wanted = new Set<Watcher>();
  #polled: Watcher[] = [];
  #polls: AbortController | undefined;
  /** That of the newest answer. No later request accepts an earlier one. It is 0 if the group has lost it. */
  #revision: number | undefined;

  constructor(
    private readonly cluster: Cluster,
    private readonly group: string,
  ) {}

  live<R>(kind: "query" | "sql", document: object, decode: (answer: never) => R): LiveQuery<R> {
    const path = pathOf("groups", this.group, "watch");
    const member = `"${kind}":${stringify(document)}`;
    const watcher: Watcher = { member, decode, subscriptions: new Set(), snapshot: {} };
    // Waiting for the end of the tick lets many changes cause one restart, and React's trial subscription none.
    const changed = () => queueMicrotask(() => this.#restart(path));
    return {
      getSnapshot: () => watcher.snapshot as Snapshot<R>,
      subscribe: (listener) => {
        const subscription = { listener };
        watcher.subscriptions.add(subscription);
        this.#wanted.add(watcher);
        changed();
        return () => {
          watcher.subscriptions.delete(subscription);
          if (watcher.subscriptions.size === 0) this.#wanted.delete(watcher);
          changed();
        };
      },
    };
  }

  #restart(path: string): void {
    if (this.#polled.length === this.#wanted.size && this.#polled.every((one) => this.#wanted.has(one))) return;
    this.#polls?.abort();
    this.#polls = new AbortController();
    this.#polled = [...this.#wanted];
    for (let first = 0; first < this.#polled.length; first += maxQueries) {
      void this.#poll(path, this.#polled.slice(first, first + maxQueries), this.#polls.signal);
    }
  }

  async #poll(path: string, watchers: Watcher[], signal: AbortSignal): Promise<void> {
    const outage = new Outage(watchers);
    const detach = onAbort(signal, () => outage.end());
    try {
      await this.#follow(path, watchers, outage, signal);
    } finally {
      detach();
      outage.end();
    }
  }

  async #follow(path: string, watchers: Watcher[], outage: Outage, signal: AbortSignal): Promise<void> {
    for (let renewing = false; !signal.aborted; ) {
      const least = this.#revision;
      try {
        const { revision, results } = await this.#ask(path, watchers, renewing, outage, signal);
        if (signal.aborted) return;
        renewing = false;
        outage.end();
        this.#revision = Math.max(this.#revision ?? 0, revision);
        tell(watchers.filter((watcher, n) => this.#take(watcher, results[n] as Item)));
      } catch (error) {
        if (signal.aborted) return;
        if (hasCode(error, "unauthenticated") && !renewing) {
          // Even a new session may expire while it waits. Only a request that doesn't wait shows a final refusal.
          renewing = true;
        } else if (hasCode(error, "unknown_revision") && least) {
          this.#revision = 0; // the group was created anew, and may never reach it
        } else if (isOfAQuery(error) && watchers.length > 1) {
          // The queries are too large together, or one spoils the request for all. Halving finds out which.
          const half = watchers.length >> 1;
          for (const part of [watchers.slice(0, half), watchers.slice(half)]) void this.#poll(path, part, signal);
          return;
        } else if (error instanceof LockstepError && error.retryable) {
          outage.report(outage.error ?? error);
          await sleep(Math.max(jitter(longestPause), error.retryAfter), signal);
        } else {
          for (const watcher of watchers) this.#wanted.delete(watcher);
          this.#restart(path); // the others may fit into fewer polls now
          return fail(watchers, () => ({ error: error as Error, ended: true }));
        }
      }
    }
  }

  /** After a failure it sends no hashes, so the node doesn't wait. Its silence would look like more of the outage. */
  #ask(path: string, watchers: Watcher[], renewing: boolean, outage: Outage, signal: AbortSignal) {
    const isItem = (item: unknown, n: number) =>
      isObject(item) && item.hash && (item.hash === watchers[n]?.hash || isObject(item.answer ?? item.problem));
    const call = {
      method: "POST",
      path,
      query: { timeout: duration(wait), min_revision: this.#revision || undefined },
      body: bodyOf(watchers, !renewing && !outage.error),
      retryBody: bodyOf(watchers, false),
      onFailure: (error: unknown, failure: LockstepError) => outage.note(error, failure),
      wait,
      resumed: this.#revision !== undefined,
      valid: (body: Record<string, unknown>) =>
        hasRevision(body) &&
        Array.isArray(body.results) &&
        body.results.length === watchers.length &&
        body.results.every(isItem),
    };
    return this.cluster.json<{ revision: number; results: Item[] }>(call, { signal });
  }

  /** Reports whether the item has changed the snapshot. */
  #take(watcher: Watcher, { hash, answer, problem }: Item): boolean {
    if (hash === watcher.hash) return false;
    watcher.hash = hash;
    try {
      if (problem) throw problemOf("", this.cluster.current, undefined, undefined, problem);
      watcher.snapshot = { result: watcher.decode(answer as never) };
    } catch (error) {
      watcher.snapshot = { error: error as Error };
    }
    return true;
  }
}

function bodyOf(watchers: Watcher[], hashes: boolean): string {
  const items = watchers.map(({ member, hash }) => `{${member}${hash && hashes ? `,"hash":${stringify(hash)}` : ""}}`);
  return `{"queries":[${items.join()}]}`;
}

/** Tells the watchers of a poll about failures that last. A call alone would keep trying for a minute. */
class Outage {
  /** The last failure since the last answer. */
  error: LockstepError | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly watchers: Watcher[]) {}

  note(error: unknown, failure: LockstepError): void {
    this.#timer ??= setTimeout(() => this.report(this.error as LockstepError), outageGrace);
    this.error = failure;
    if (error instanceof Unreachable && error.cause instanceof TokenFailed) {
      const { message: detail, cause } = error.cause;
      this.error = new LockstepError(
        { code: "token_failed", outcome: "not_applied", retryable: true, detail },
        { cause },
      );
      this.report(this.error); // no other node would help
    }
  }

  /** Watchers keep their results, and aren't told the same again. */
  report(error: LockstepError): void {
    const untold = this.watchers.filter(({ snapshot }) => snapshot.ended || !hasCode(snapshot.error, error.code));
    fail(untold, ({ result }) => (result === undefined ? { error } : { result, error }));
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#timer = this.error = undefined;
  }
}

/** Reports whether a query may have caused the failure of a whole request. */
function isOfAQuery(error: unknown): boolean {
  if (!(error instanceof LockstepError) || !error.status) return false;
  return [400, 413].includes(error.status) || error.code === "deadline_exceeded";
}

function fail(watchers: Watcher[], next: (last: Snapshot<unknown>) => Snapshot<unknown>): void {
  // Without its hash, the next answer replaces the error even if the result is the old one.
  for (const watcher of watchers) Object.assign(watcher, { snapshot: next(watcher.snapshot), hash: undefined });
  tell(watchers);
}

/** All snapshots are set by now, so a listener that reads several sees one revision. */
function tell(watchers: Watcher[]): void {
  for (const { subscriptions } of watchers) {
    for (const subscription of [...subscriptions]) {
      if (!subscriptions.has(subscription)) continue; // an earlier listener has ended it
      const call = async () => complete(subscription.listener());
      call().catch((error) => warn("a function of a live query failed", error));
    }
  }
}

function log(error: Error): void {
  if (!hasCode(error, "cancelled")) warn("a live query failed", error); // the program itself has closed the client
}

export function watch<R>(live: LiveQuery<R>, onResult: (result: R) => unknown, options: WatchOptions): () => void {
  const { signal, onError = log } = options;
  if (typeof onResult !== "function") throw new TypeError("watch needs a function for the results: or use live");
  refuseGenerator(onResult, "onResult");
  refuseGenerator(onError, "onError");
  const unsubscribe = live.subscribe(() => {
    const snapshot = live.getSnapshot();
    return "error" in snapshot
      ? onError(snapshot.error as Error, snapshot.ended ?? false)
      : onResult(snapshot.result as R);
  });
  const detach = onAbort(signal, unsubscribe);
  return () => {
    detach();
    unsubscribe();
  };
}
