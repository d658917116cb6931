import type { Channel } from "./channel.js";
import type { Call } from "./cluster.js";
import { cancelled, excerpt, LockstepError, parseObject, problemOf } from "./errors.js";
import type { CallOptions } from "./options.js";
import type { Reply } from "./reply.js";
import { firstPause, jitter, longestPause, now, sleep } from "./time.js";

export interface FollowOptions extends CallOptions {
  /** How long to look for a server. Without it, a stream that follows waits through any outage once it has begun. */
  timeout?: number;
  /** How long a server may be silent before another one continues; 25 s by default. Heartbeats come every 10 s. */
  stall?: number;
}

/** A stream that can continue on another server. */
export interface Resumable<T> {
  /** It waits for new items. */
  endless?: boolean;
  /** Returns the request for the rest. */
  call(): Call;
  /** Returns after the last item, and throws if the answer ends earlier. It calls moved when it makes progress. */
  read(lines: AsyncIterable<string>, reply: Reply, moved: () => void): AsyncGenerator<T>;
}

/** Iterates over a stream, and continues it after failures that another attempt may solve. */
export async function* follow<T>(channel: Channel, source: Resumable<T>, options: FollowOptions): AsyncGenerator<T> {
  const { signal, stall = 25_000, timeout = channel.cluster.patience.timeout } = options;
  let failingSince: number | undefined;
  let pause = firstPause;
  const moved = () => {
    failingSince = undefined;
    pause = firstPause;
  };
  for (let resumed = false; ; resumed = true) {
    const call = { ...source.call(), resumed };
    const reply = await channel.open(call, options).catch((error) => {
      const waits = resumed && source.endless && options.timeout === undefined;
      if (!waits || !(error instanceof LockstepError) || !error.retryable || error.code === "cancelled") throw error;
    });
    if (!reply) {
      failingSince = undefined;
      await sleep(jitter(longestPause), signal);
      continue;
    }
    try {
      return yield* source.read(reply.lines(stall), reply, moved);
    } catch (error) {
      if (signal?.aborted) throw cancelled(signal);
      // After unauthenticated, the next request renews the token or is refused for good.
      const expired = error instanceof LockstepError && error.code === "unauthenticated";
      if (error instanceof LockstepError && !error.retryable && !expired) throw error;
      if (error instanceof CallbackError) throw error.cause;
      if (expired) failingSince = undefined;
      failingSince ??= now();
      if (now() - failingSince > timeout) throw error instanceof LockstepError ? error : brokenOff(error, timeout);
      channel.cluster.passOver(reply.server, error, call);
    } finally {
      reply.close();
    }
    await sleep(jitter(pause), signal);
    pause = Math.min(2 * pause, longestPause);
  }
}

/** Carries an error of the caller's own code, which is no reason to change the server. */
export class CallbackError extends Error {}

function brokenOff(cause: unknown, timeout: number): LockstepError {
  const detail = `every stream broke off for ${timeout} ms`;
  return new LockstepError({ code: "unavailable", outcome: "not_applied", retryable: true, detail }, { cause });
}

/** Reads a line of a feed or a topic, and throws it if it is a problem. */
export function documentOf(line: string, server: string): Record<string, unknown> {
  const document = parseObject(line);
  if (!document) throw new Error(`a line is not a JSON object: ${excerpt(line)}`);
  if (document.code) throw problemOf(line, server);
  return document;
}
