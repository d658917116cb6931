import { LockstepError, messageOf, settled } from "./errors.js";
import { firstPause, jitter, longestPause } from "./time.js";
import { BadToken } from "./tokens.js";
import { Unreachable } from "./transport.js";
import { isTimeout } from "./wire.js";

/** What the failed attempts of one call have shown. */
export class Tries {
  attempts = 0;
  /** An attempt may have been applied. */
  doubt = false;
  /** A server could be connected to. */
  reached = false;
  /** The last problem that a server returned. */
  problem: LockstepError | undefined;
  /** The longest wait that a server advised in this round. */
  advice = 0;
  /** The factor for an attempt's time. It doubles when all servers have found that too short. */
  stretch = 1;
  #exceeded = 0;
  #last: unknown;
  #fetchFailed = false;
  #pause = firstPause;

  constructor(
    private readonly servers: readonly string[],
    private readonly write: boolean,
    private readonly id?: string,
  ) {}

  /** Records a failed attempt, and reports whether another one may succeed. It throws if there is no usable token. */
  note(error: unknown): boolean {
    // With a doubt, the caller needs an error that has the outcome and the id.
    if (error instanceof Unreachable && error.cause instanceof BadToken && !this.doubt) throw error.cause;
    this.#fetchFailed ||= error instanceof TypeError;
    this.#last = error;
    this.reached ||= !(error instanceof Unreachable);
    const again = !(error instanceof LockstepError) || (error.retryable && !error.recorded);
    if (error instanceof LockstepError) {
      this.problem = error;
      if (error.code === "deadline_exceeded" && ++this.#exceeded % this.servers.length === 0) this.stretch *= 2;
      this.advice = Math.max(this.advice, error.retryAfter);
    }
    this.doubt ||= again && this.write && mayHaveApplied(error);
    return again;
  }

  /** Returns the time before the next attempt. There is a pause only after all servers were tried. */
  nextPause(): number {
    if (this.attempts % this.servers.length !== 0) return 0;
    const wait = Math.max(jitter(this.#pause), this.advice);
    this.#pause = Math.min(2 * this.#pause, longestPause);
    this.advice = 0;
    return wait;
  }

  /** Returns the call's error. A node's answer is more useful than a later connection error or timeout. */
  failure(): LockstepError {
    const last = this.#last;
    if (this.problem && (last === this.problem || last instanceof Unreachable || isTimeout(last))) {
      return settled(this.problem, this.id, this.doubt);
    }
    const hint = this.#fetchFailed && !this.problem ? originHint() : "";
    const detail = `no answer from ${this.servers.join(", ")} in ${this.attempts} attempts: ${messageOf(last)}${hint}`;
    const outcome = this.doubt ? "unknown" : "not_applied";
    return new LockstepError({ code: "unavailable", outcome, retryable: true, id: this.id, detail }, { cause: last });
  }
}

/** A browser doesn't tell a page whether a node is down or refuses its origin. */
function originHint(): string {
  const origin = (globalThis as { location?: { origin?: string } }).location?.origin;
  return origin
    ? ` (if the nodes are running, this page's origin ${origin} is probably missing in their cors_origins)`
    : "";
}

export function mayHaveApplied(error: unknown): boolean {
  if (error instanceof LockstepError) return error.outcome !== "not_applied";
  return !(error instanceof Unreachable && error.neverSent);
}
