import type { Caller } from "./caller.js";
import type { Step } from "./documents.js";
import { hasCode, LockstepError } from "./errors.js";
import { Listener, refuseGenerator, runHandler, warn } from "./handlers.js";
import type { Json } from "./json.js";
import { type CallOptions, check } from "./options.js";
import type { TaskHolder, TaskInfo } from "./task-info.js";
import { now, Scope, sleep } from "./time.js";

export interface HoldOptions {
  /** The node that this program belongs to. */
  node: string;
  signal?: AbortSignal;
  /** How long the work continues without a confirmation from the group's majority; 1.5 s by default. */
  lease?: number;
  /**
   * Receives the errors of asking who holds the task, which is then repeated. The default logs them.
   * If it throws or rejects, hold ends the work and throws that.
   */
  onError?: (error: unknown) => void;
}

export interface Held {
  task: string;
  group: string;
  slot: string;
  node: string;
  epoch: number;
  /** After "recovery", the previous holder has failed, so there may be something to clean up. */
  reason: string | undefined;
  labels: Record<string, string>;
  payload: Json;
  /** A step that aborts with the code fenced unless the task is still held under this epoch. */
  expect: Step;
}

/** What hold needs of its task. */
interface Task {
  info(options: CallOptions & { afterEpoch: number }): Promise<TaskInfo>;
  release(epoch: number, options: CallOptions): Promise<unknown>;
}

type Work = (held: Held, signal: AbortSignal) => unknown;

/** One call of work. */
interface Run {
  epoch: number;
  /** Ends when the task is lost, the lease is over or work has ended. */
  scope: Scope;
  /** Set if work ended by itself. */
  result?: PromiseSettledResult<unknown>;
  done: Promise<void>;
}

export async function hold(task: Task, caller: Caller, work: Work, options: HoldOptions): Promise<void> {
  check(options, ["node", "signal", "lease", "onError"]);
  const { node, lease = 1500, onError = (error) => warn("can't follow a task", error) } = options;
  if (!node) throw new TypeError("hold needs the option node");
  refuseGenerator(work);
  const raised: unknown[] = []; // by an async onError
  const errors = new Listener("onError", onError, (error) => {
    raised.push(error);
    running.abort();
  });
  const running = new Scope(options.signal);
  const { signal } = running;
  let known = 0;
  let run: Run | undefined;
  const end = async () => {
    run?.scope.abort(new Error("the task is no longer held"));
    run?.scope.close();
    await run?.done;
    run = undefined;
  };
  try {
    while (!signal.aborted) {
      if (run?.scope.signal.aborted) {
        const { epoch, result } = run;
        await end();
        if (result) await release(task, epoch, result, signal);
      }
      const began = now();
      const asking = run?.scope.signal ?? signal;
      let info: TaskInfo;
      try {
        info = await task.info({ afterEpoch: known, timeout: lease / 3, signal: asking });
      } catch (error) {
        if (asking.aborted) continue;
        if (!(error instanceof LockstepError) || error.code === "cancelled" || error.fenced) throw error;
        if (error.code === "unauthenticated") caller.outlastRefusal();
        errors.tell(error);
        if (error.code === "not_found") await end(); // the task was deleted
        await sleep(lease / 6, signal);
        continue;
      }
      const slots = info.holders?.length ? info.holders : [{ ...info, slot: info.task }];
      const mine = slots.find((slot) => slot.holder === node);
      known = Math.max(known, info.epoch ?? 0, ...slots.map((slot) => slot.epoch ?? 0));
      if (run && run.epoch !== mine?.epoch) await end();
      const left = began + lease - now();
      if (!mine || info.stale || left <= 0 || signal.aborted) continue;
      run ??= start(work, heldOf(info, mine, node), signal);
      run.scope.limit(left, new Error("no majority has confirmed the task within the lease"));
    }
  } finally {
    await end();
    running.close();
    await errors.end();
  }
  if (raised.length > 0) throw raised[0];
}

function heldOf(info: TaskInfo, { slot, epoch, reason }: TaskHolder, node: string): Held {
  const { task, group, labels = {}, payload = null } = info;
  return { task, group, slot, node, epoch, reason, labels, payload, expect: { expect_task: { task: slot, epoch } } };
}

function start(work: Work, held: Held, signal: AbortSignal | undefined): Run {
  const scope = new Scope(signal);
  const done = Promise.allSettled([(async () => runHandler(work, held, scope.signal))()]).then(([result]) => {
    if (!scope.signal.aborted) run.result = result;
    scope.abort();
  });
  const run: Run = { epoch: held.epoch, scope, done };
  return run;
}

async function release(
  task: Task,
  epoch: number,
  result: PromiseSettledResult<unknown>,
  signal: AbortSignal | undefined,
): Promise<void> {
  try {
    await task.release(epoch, { signal });
  } catch (error) {
    if (hasCode(error, "fenced")) return; // the task was lost meanwhile, which is probably why work ended
    if (result.status === "fulfilled" && !signal?.aborted) throw error;
  }
  if (result.status === "rejected") throw result.reason;
}
