// Servers keep the present visitor in an async context, such as an AsyncLocalStorage. Browsers have none.

/** Runs a function in the async context that was captured. */
export type Context = <T>(run: () => T) => T;

type Resource = new (type: string) => { runInAsyncScope<T>(run: () => T): T };

interface Runtimes {
  process?: { getBuiltinModule?(name: string): { AsyncResource?: Resource } | undefined };
}

/** A browser's bundler must not find an import of a node: module, so Deno and Bun are asked for theirs. */
let resource = (globalThis as Runtimes).process?.getBuiltinModule?.("async_hooks")?.AsyncResource;

export function captureWith(given: Resource): void {
  resource = given;
}

export function captureContext(): Context {
  const captured = resource && new resource("lockstep");
  return (run) => (captured ? captured.runInAsyncScope(run) : run());
}

/** Reports whether this is a page or one of its workers, which serves one visitor at a time. */
export function inBrowser(): boolean {
  return !resource && ("document" in globalThis || "importScripts" in globalThis);
}
