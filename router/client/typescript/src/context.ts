// Servers keep the present visitor in an async context, such as an AsyncLocalStorage. Browsers have none.

/** Runs a function in the async context that was captured. */
export type Context = <T>(run: () => T) => T;

type Resource = new (type: string) => { runInAsyncScope<T>(run: () => T): T };

type Storage = new () => { run<T>(store: unknown, run: () => T): T; disable(): void };

interface Runtimes {
  process?: { getBuiltinModule?(name: string): { AsyncResource?: Resource; AsyncLocalStorage?: Storage } | undefined };
}

/** A browser's bundler must not find an import of a node: module, so the runtime is asked for it. */
const hooks = (globalThis as Runtimes).process?.getBuiltinModule?.("async_hooks");
let resource = hooks?.AsyncResource;
const storage = hooks?.AsyncLocalStorage;

/** Whether hasStore works in this runtime. It is found out at the first use. */
let showsStores: boolean | undefined;

/** Lets tests imitate another runtime. */
export function captureWith(given: Resource | undefined): void {
  resource = given;
  showsStores = undefined;
}

export function captureContext(): Context {
  const captured = resource && new resource("lockstep");
  return (run) => (captured ? captured.runInAsyncScope(run) : run());
}

/** Reports whether this is a page or one of its workers, which serves one visitor at a time. */
export function inBrowser(): boolean {
  return !resource && ("document" in globalThis || "importScripts" in globalThis);
}

/** Reports whether the async context may name a visitor. It may unless the runtime shows that it is empty. */
export function mayHaveVisitor(): boolean {
  if (inBrowser()) return false;
  showsStores ??= findsOwnStore();
  return !showsStores || hasStore();
}

/** The members of a resource that are Node's own bookkeeping. */
const bookkeeping = ["async_id_symbol", "trigger_async_id_symbol", "destroyed"].map((name) => `Symbol(${name})`);

/** No public function lists a context's stores. But Node and a program's own hooks copy them into each new resource. */
function hasStore(): boolean {
  const captured: object = resource ? new resource("lockstep") : {};
  return Reflect.ownKeys(captured).some((key) => {
    const value = Reflect.get(captured, key);
    if (value === undefined || bookkeeping.includes(String(key))) return false;
    return String(key) !== "Symbol(context_frame)" || frameHasStore(captured as InstanceType<Resource>, key);
  });
}

/**
 * Node's frame maps each AsyncLocalStorage to its store. An entry outlasts its run, with the storage's default value.
 * So this compares the stores with those outside any frame, which it clears in the resource.
 */
function frameHasStore(captured: InstanceType<Resource>, key: PropertyKey): boolean {
  try {
    const frame: Map<{ getStore(): unknown }, unknown> = Reflect.get(captured, key);
    Reflect.set(captured, key, undefined);
    return captured.runInAsyncScope(() => [...frame].some(([owner, store]) => store !== owner.getStore()));
  } catch {
    return true; // a later Node may have another kind of frame
  }
}

/** Without this trial, a runtime that keeps its stores elsewhere would seem to have no visitors. */
function findsOwnStore(): boolean {
  if (!storage) return false;
  const trial = new storage();
  try {
    // The trial must leave nothing in the program's context.
    return captureContext()(() => {
      const found = trial.run(true, hasStore);
      trial.disable();
      return found;
    });
  } catch {
    return false; // some runtimes have only a part of this class
  }
}
