import type { Caller } from "./caller.js";
import type { Channel } from "./channel.js";
import type { Cluster } from "./cluster.js";
import { inBrowser } from "./context.js";
import { hasRevision } from "./documents.js";
import { cancelled, hasCode, LockstepError, problemOf } from "./errors.js";
import { complete, warn } from "./handlers.js";
import { isObject, stringify } from "./json.js";
import { duration, jitter, longestPause, onAbort, sleep } from "./time.js";
import { TokenFailed } from "./tokens.js";
import { Unreachable } from "./transport.js";

/** How long a node holds a request while nothing changes. Proxies often end a silent one after 30 s. */
const wait = 25_000;
/** Nodes refuse a request with more. */
const maxQueries = 100;
/** A failover is usually over after this time, so a page needn't show it. */
const outageGrace = 3000;

/** It is empty before the first answer. With both a result and an error, the result may be out of date. */
export interface Snapshot<R> {
  /** The last result. Only a retryable error, such as an outage, leaves it here. */
  readonly result?: R;
  readonly error?: Error;
  /** The error was final. Only another call of subscribe tries again. */
  readonly ended?: boolean;
}

export interface Watcher {
  readonly channel: Channel;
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
export function watchesOf(cluster: Cluster, path: string): Watches {
  const groups = shared.get(cluster) ?? new Map<string, Watches>();
  const watches = groups.get(path) ?? new Watches(cluster, path);
  shared.set(cluster, groups.set(path, watches));
  return watches;
}

/** Watchers with equal credentials. They share one long poll, or several if they are too many. */
interface Party {
  /** That of its first watcher, which sends the poll and renews the session. */
  caller: Caller;
  readonly wanted: Set<Watcher>;
  polled: Watcher[];
  polls?: AbortController;
}

/** Carries all live queries of a group. */
export class Watches {
  /** A watcher has no party while it waits for its headers. */
  readonly #watchers = new Map<Watcher, Party | undefined>();
  readonly #parties = new Set<Party>();
  /** That of the newest answer. No later request accepts an earlier one. It is 0 if the group has lost it. */
  #revision: number | undefined;

  constructor(
    private readonly cluster: Cluster,
    private readonly path: string,
  ) {}

  has(watcher: Watcher): boolean {
    return this.#watchers.has(watcher);
  }

  /** It never throws: the watcher gets the errors. */
  async add(watcher: Watcher): Promise<void> {
    const { caller } = watcher.channel;
    this.#watchers.set(watcher, undefined);
    try {
      if (caller.resolving()) await caller.resolving();
    } catch (error) {
      return this.#end([watcher], error);
    }
    const identifying = caller.identifying();
    if (identifying) await identifying;
    if (!this.has(watcher) || this.#watchers.get(watcher)) return;
    const party = this.#partyOf(caller);
    this.#watchers.set(watcher, party);
    party.wanted.add(watcher);
    this.#changed(party);
  }

  remove(watcher: Watcher): void {
    const party = this.#watchers.get(watcher);
    this.#watchers.delete(watcher);
    if (party?.wanted.delete(watcher)) this.#changed(party);
  }

  #partyOf(caller: Caller): Party {
    const mayShare = inBrowser() || !this.cluster.hooked;
    for (const party of this.#parties) {
      if (party.caller === caller || (mayShare && party.caller.equals(caller))) return party;
    }
    const party: Party = { caller, wanted: new Set(), polled: [] };
    this.#parties.add(party);
    return party;
  }

  /** Waiting for the end of the tick lets many changes cause one restart, and React's trial subscription none. */
  #changed(party: Party): void {
    queueMicrotask(() => this.#restart(party));
  }

  #restart(party: Party): void {
    const { wanted, polled } = party;
    if (wanted.size === 0) this.#parties.delete(party);
    if (polled.length === wanted.size && polled.every((one) => wanted.has(one))) return;
    party.polls?.abort();
    party.polls = new AbortController();
    party.polled = [...wanted];
    const [leader] = wanted;
    if (!leader) return;
    party.caller = leader.channel.caller;
    const { signal } = party.polls;
    const { forgotten } = party.caller;
    if (forgotten) {
      const detach = onAbort(forgotten, () => this.#end([...wanted], cancelled(forgotten)));
      onAbort(signal, detach);
    }
    for (let first = 0; first < party.polled.length && !signal.aborted; first += maxQueries) {
      void this.#poll(party.polled.slice(first, first + maxQueries), signal);
    }
  }

  /** Ends watchers of one party. Its polls restart at once, because a listener may subscribe again. */
  #end(watchers: Watcher[], error: unknown): void {
    const running = watchers.filter((watcher) => this.has(watcher));
    const party = running[0] && this.#watchers.get(running[0]);
    for (const watcher of running) this.remove(watcher);
    if (party) this.#restart(party);
    fail(running, () => ({ error: error as Error, ended: true }));
  }

  async #poll(watchers: Watcher[], signal: AbortSignal): Promise<void> {
    const outage = new Outage(watchers);
    const detach = onAbort(signal, () => outage.end());
    try {
      await this.#follow(watchers, outage, signal);
    } finally {
      detach();
      outage.end();
    }
  }

  async #follow(watchers: Watcher[], outage: Outage, signal: AbortSignal): Promise<void> {
    for (let renewing = false; !signal.aborted;) {
      const least = this.#revision;
      try {
        const { revision, results } = await this.#ask(watchers, renewing, outage, signal);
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
          for (const part of [watchers.slice(0, half), watchers.slice(half)]) void this.#poll(part, signal);
          return;
        } else if (error instanceof LockstepError && error.retryable) {
          outage.report(outage.error ?? error);
          await sleep(Math.max(jitter(longestPause), error.retryAfter), signal);
        } else {
          return this.#end(watchers, error);
        }
      }
    }
  }

  /** After a failure it sends no hashes, so the node doesn't wait. Its silence would look like more of the outage. */
  #ask(watchers: Watcher[], renewing: boolean, outage: Outage, signal: AbortSignal) {
    const isItem = (item: unknown, n: number) =>
      isObject(item) && item.hash && (item.hash === watchers[n]?.hash || isObject(item.answer ?? item.problem));
    const call = {
      method: "POST",
      path: this.path,
      query: { timeout: duration(wait), min_revision: this.#revision || undefined },
      body: bodyOf(watchers, !renewing && !outage.error),
      retryBody: bodyOf(watchers, false),
      onFailure: (error: unknown, failure: LockstepError) => outage.note(error, failure),
      sql: true,
      wait,
      resumed: this.#revision !== undefined,
      valid: (body: Record<string, unknown>) =>
        hasRevision(body) &&
        Array.isArray(body.results) &&
        body.results.length === watchers.length &&
        body.results.every(isItem),
    };
    const { channel } = watchers[0] as Watcher;
    return channel.json<{ revision: number; results: Item[] }>(call, { signal });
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
