import { now } from "./time.js";

/** For so long, requests may time out without an answer before their server has failed. */
const longestSilence = 1000;

/** Remembers the servers at which something optional has failed. The time without it doubles with each failure. */
export class Avoidance {
  readonly #avoided = new Map<string, { until: number; length: number }>();
  readonly #silentSince = new Map<string, number>();

  constructor(
    private readonly first: number,
    private readonly longest: number,
  ) {}

  has(server: string): boolean {
    const avoided = this.#avoided.get(server);
    return avoided !== undefined && avoided.until > now();
  }

  /** Only a long silence is a failure, because a healthy server misses short deadlines too. */
  timedOut(server: string, sent: number): void {
    const since = this.#silentSince.get(server) ?? sent;
    this.#silentSince.set(server, since);
    if (now() - since >= longestSilence) this.tried(server, false);
  }

  /** Ends a server's silence. */
  heard(server: string): void {
    this.#silentSince.delete(server);
  }

  /** Records a result. Concurrent failures count as one. */
  tried(server: string, worked: boolean): void {
    if (this.has(server)) return;
    if (worked) {
      this.#avoided.delete(server);
      return;
    }
    const length = Math.min(Math.max(2 * (this.#avoided.get(server)?.length ?? 0), this.first), this.longest);
    this.#avoided.set(server, { until: now() + length, length });
  }
}
