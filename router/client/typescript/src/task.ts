import type { Channels } from "./channel.js";
import type { Call } from "./cluster.js";
import { type Held, type HoldOptions, hold } from "./hold.js";
import { stringify } from "./json.js";
import { type CallOptions, callNames, check, pathOf } from "./options.js";
import type { TaskInfo } from "./task-info.js";

/** Work that the cluster assigns to one node at a time. Client.task returns one. */
export class Task {
  constructor(
    private readonly channels: Channels,
    readonly name: string,
    readonly group: string | undefined,
  ) {}

  /** With afterEpoch, it waits for a later assignment, and returns the current state at the timeout. */
  async info(options: CallOptions & { afterEpoch?: number } = {}): Promise<TaskInfo> {
    check(options, callNames, "afterEpoch");
    const query = { group: this.group, after_epoch: options.afterEpoch };
    const long = options.afterEpoch !== undefined;
    return this.channels.begin(options).json({ method: "GET", path: pathOf("tasks", this.name), query, long }, options);
  }

  /** Defines the task. For a conditional change, pass the header If-Match. */
  async put(definition: object, options: CallOptions = {}): Promise<TaskInfo> {
    return this.#change(
      { method: "PUT", path: pathOf("tasks", this.name), body: stringify(definition), long: true },
      options,
    );
  }

  async delete(options: CallOptions = {}): Promise<void> {
    await this.#change({ method: "DELETE", path: pathOf("tasks", this.name) }, options);
  }

  /** Releases the task if it is held under the epoch. Repeating it does no harm. */
  async release(epoch: number, options: CallOptions = {}): Promise<TaskInfo> {
    const path = pathOf("tasks", this.name, "release");
    return this.#change({ method: "POST", path, query: { group: this.group }, body: stringify({ epoch }) }, options);
  }

  /**
   * Calls work whenever the task is assigned to the node, and releases the task when work ends. It returns after the
   * signal of the options, and throws if work does.
   *
   * The signal of work ends when the node has lost the task, which may be too late. Only held.expect, as the first
   * step of each transaction, protects against two programs that both believe they hold the task.
   */
  hold(work: (held: Held, signal: AbortSignal) => unknown, options: HoldOptions): Promise<void> {
    const channel = this.channels.begin();
    return hold(new Task(channel, this.name, this.group), channel.caller, work, options);
  }

  #change(call: Call, options: CallOptions): Promise<TaskInfo> {
    check(options, callNames);
    return this.channels.begin(options).json({ ...call, write: true }, options);
  }
}
