import type { Channel, Channels } from "./channel.js";
import { captureContext } from "./context.js";
import type { Shaped } from "./documents.js";
import { hasCode } from "./errors.js";
import { refuseGenerator, warn } from "./handlers.js";
import { stringify } from "./json.js";
import { pathOf } from "./options.js";
import type { Shape } from "./shape.js";
import { onAbort } from "./time.js";
import { type Snapshot, type Watcher, watchesOf } from "./watch.js";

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

/** A query that stays current while it has subscribers. Its functions are the arguments of useSyncExternalStore. */
export interface LiveQuery<R> {
  /** Calls the listener after each change of the snapshot. The returned function ends that. */
  readonly subscribe: (listener: () => unknown) => () => void;
  /** Returns the same object until something changes. */
  readonly getSnapshot: () => Snapshot<R>;
}

const nothing: Snapshot<never> = {};

/** A store's call begins with its first subscriber. It has the async context in which the store was made. */
export function live<R>(
  channels: Channels,
  group: string,
  kind: "query" | "sql",
  document: object,
  decode: (answer: never) => R,
): LiveQuery<R> {
  const watches = watchesOf(channels.cluster, pathOf("groups", group, "watch"));
  const member = `"${kind}":${stringify(document)}`;
  const context = captureContext();
  const subscriptions: Watcher["subscriptions"] = new Set();
  let watcher: Watcher | undefined;

  /** Only the same caller inherits the last result. */
  const watcherFor = (channel: Channel): Watcher => {
    const { caller } = channel;
    if (watcher && !caller.resolving() && caller.equals(watcher.channel.caller)) return watcher;
    return { channel, member, decode, subscriptions, snapshot: nothing };
  };
  return {
    getSnapshot: () => {
      const ofFormerUser = watcher?.channel.caller.forgotten?.aborted && !watcher.snapshot.ended;
      return !watcher || ofFormerUser ? nothing : (watcher.snapshot as Snapshot<R>);
    },
    subscribe: (listener) => {
      const ofSubscriber = captureContext();
      const subscription = { listener: () => ofSubscriber(listener) };
      subscriptions.add(subscription);
      if (!watcher || !watches.has(watcher)) {
        watcher = watcherFor(context(() => channels.begin()));
        void watches.add(watcher);
      }
      return () => {
        subscriptions.delete(subscription);
        if (watcher && subscriptions.size === 0) watches.remove(watcher);
      };
    },
  };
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
