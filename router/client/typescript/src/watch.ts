import type { Cluster } from "./cluster.js";
import { hasRevision, type Shaped } from "./documents.js";
import { hasCode, LockstepError, problemOf } from "./errors.js";
import { complete, refuseGenerator, warn } from "./handlers.js";
import { isObject, stringify } from "./json.js";
import { pathOf } from "./options.js";
import type { Shape } from "./shape.js";
import { duration, jitter, longestPause, onAbort, sleep } from "./time.js";

/** How long a node holds a request while nothing changes. Proxies often end a silent one after 30 s. */
const wait = 25_000;
/** Nodes refuse a request with more. */
const maxQueries = 100;

export interface LiveOptions extends Shaped {
  /** As for query. SQL needs no shapes. */
  paramShape?: Shape;
  /** As for sql. */
  arrays?: boolean;
}

export interface WatchOptions extends LiveOptions {
  /** Stops the watch, like the function that watch returns. */
  signal?: AbortSignal;
  /** Is told why there is no result. The watch goes on unless it has ended. By default errors are logged. */
  onError?: (error: Error, ended: boolean) => unknown;
}

/** It has a result or an error, or neither before the first answer. */
export interface Snapshot<R> {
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
    for (let renewing = false; !signal.aborted; ) {
      const least = this.#revision;
      try {
        const { revision, results } = await this.#ask(path, watchers, renewing, signal);
        if (signal.aborted) return;
        renewing = false;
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
          // A result outlasts an outage. Those who have none must learn why, because the addresses may be wrong.
          const waiting = watchers.filter(({ snapshot }) => snapshot.ended || !(snapshot.result ?? snapshot.error));
          fail(isOfAQuery(error) ? watchers : waiting, { error });
          await sleep(Math.max(jitter(longestPause), error.retryAfter), signal);
        } else {
          for (const watcher of watchers) this.#wanted.delete(watcher);
          this.#restart(path); // the others may fit into fewer polls now
          return fail(watchers, { error: error as Error, ended: true });
        }
      }
    }
  }

  /** With atOnce, it sends no hashes, so the node doesn't wait. */
  #ask(path: string, watchers: Watcher[], atOnce: boolean, signal: AbortSignal) {
    const items = watchers.map(
      ({ member, hash }) => `{${member}${hash && !atOnce ? `,"hash":${stringify(hash)}` : ""}}`,
    );
    const isItem = (item: unknown, n: number) =>
      isObject(item) && item.hash && (item.hash === watchers[n]?.hash || isObject(item.answer ?? item.problem));
    const call = {
      method: "POST",
      path,
      query: { timeout: duration(wait), min_revision: this.#revision || undefined },
      body: `{"queries":[${items.join()}]}`,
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

/** Reports whether a query may have caused the failure of a whole request. */
function isOfAQuery(error: unknown): boolean {
  if (!(error instanceof LockstepError) || !error.status) return false;
  return [400, 413].includes(error.status) || error.code === "deadline_exceeded";
}

function fail(watchers: Watcher[], snapshot: Snapshot<never>): void {
  // Without its hash, the next answer replaces the error even if the result is the old one.
  for (const watcher of watchers) Object.assign(watcher, { snapshot, hash: undefined });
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
