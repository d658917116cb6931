// Calls functions of the program. One that returns without having done its work must not count as done.

import { messageOf } from "./errors.js";
import { Scope, until } from "./time.js";

/** How long Listener.end waits. */
const lastCallbackTime = 5000;

const kindOf = (value: unknown): string => Object.prototype.toString.call(value);

/** Calling a generator function runs none of its code. */
export function refuseGenerator(handler: unknown, name = "the handler"): void {
  if (kindOf(handler).endsWith("GeneratorFunction]"))
    throw new TypeError(`${name} is a generator, which nothing would run: remove its * and yield`);
}

/**
 * Waits for a function's result, also for an array of promises, and throws if that may be work that nothing would run.
 * Only running an iterator would show whether it has work. But it may be endless, or be meant for later.
 */
export async function complete<T>(returned: T): Promise<Awaited<T>> {
  const result = await returned;
  const parts = Array.isArray(result) ? await Promise.all(result) : [result];
  if (parts.some((part) => /(Generator|Iterator Helper)]$/.test(kindOf(part)))) {
    const advice = "loop over it before the function returns, or put it into an object if it is only a value";
    throw new TypeError(`the function returned a generator or an iterator's map or filter, which never ran: ${advice}`);
  }
  return result;
}

/** Calls a handler whose return means that its work is done. */
export function runHandler<A extends unknown[], T>(handler: (...values: A) => T, ...values: A): Promise<Awaited<T>> {
  return complete(handler(...values));
}

/** Logs any thrown value. */
export function warn(what: string, error: unknown): void {
  try {
    console.warn(`lockstep: ${what}:`, error);
  } catch {
    console.warn(`lockstep: ${what}:`, messageOf(error));
  }
}

/** A callback that is told of errors. An async one runs beside our work: it may wait for the very outage that it is told of. */
export class Listener<A extends unknown[]> {
  readonly #running = new Set<Promise<unknown>>();

  constructor(
    private readonly name: string,
    private readonly callback: (...values: A) => unknown,
    private failed?: (error: unknown) => void,
  ) {
    refuseGenerator(callback, name);
  }

  /** Calls the callback. What fails after it has returned goes to failed, or to the log. */
  readonly tell = (...values: A): void => {
    const call = complete(this.callback(...values))
      .catch((error) => (this.failed ? this.failed(error) : warn(`${this.name} failed`, error)))
      .finally(() => this.#running.delete(call));
    this.#running.add(call);
  };

  /** Gives the running calls some time, because the program may exit next. Later failures are logged. */
  async end(): Promise<void> {
    const patience = new Scope().limit(lastCallbackTime);
    await until(Promise.all(this.#running), patience.signal).catch(() => {});
    patience.close();
    this.failed = undefined;
  }
}
