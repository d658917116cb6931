import { now } from "./time.js";

/** Remembers the servers at which something optional has failed. The time without it doubles with each failure. */
export class Avoidance {
  readonly #avoided = new Map<string, { until: number; length: number }>();

  constructor(
    private readonly first: number,
    private readonly longest: number,
  ) {}

  has(server: string): boolean {
    const avoided = this.#avoided.get(server);
    return avoided !== undefined && avoided.until > now();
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
