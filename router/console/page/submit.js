// Sends a transaction until its outcome is known.

import { call, newID, path } from "./api.js";
import { pause } from "./dialog.js";

const pausesMs = [300, 1000, 2000, 3000]; // together longer than a failover

/**
 * submission gives a transaction its id. Every send uses that id, so the transaction runs at most once.
 * After send has thrown, unknown says whether it may have been executed all the same.
 * @returns {{id: string, unknown: boolean, send: () => Promise<object>}}
 */
export function submission(group, body, route = "transactions") {
  const it = { id: newID(), unknown: false };
  it.send = async () => {
    for (let attempt = 0; ; attempt++) {
      try {
        const outcome = await call("POST", path("groups", group, route), { body, headers: { "Idempotency-Key": it.id } });
        it.unknown = false;
        return outcome;
      } catch (refused) {
        const { problem, mayHaveRun: open } = refused;
        if (!problem) throw refused;
        // Only an abort is an outcome. Any other refusal says nothing about an earlier attempt.
        const aborted = problem.type === "/problems/aborted";
        it.unknown = !aborted && (it.unknown || open);
        if (aborted || !(open || problem.retryable) || attempt === pausesMs.length) throw refused;
        await pause(pausesMs[attempt]);
      }
    }
  };
  return it;
}
