"""Keeps a query's result current with long polls. A node remembers nothing, so any may answer."""

from __future__ import annotations

import json
import time
from collections.abc import AsyncGenerator, Callable, Coroutine
from typing import Any, TypeVar

from ._answers import Document
from ._core import Core
from ._errors import LockstepError, Problem, Unavailable, problem_from
from ._handlers import finish_callback, refuse_unrunnable
from ._retry import LONGEST_PAUSE, Request, jitter
from ._runtime import POLL, Job, Runtime, Stop
from ._values import encode

T = TypeVar("T")
OnError = Callable[[LockstepError], object]

# How long a node holds a request while nothing changes. Proxies often end a silent one after 30 s.
_WAIT = 25
# The hash after a timeout. No result has it, so the next one is yielded even if it is the old one.
_TIMED_OUT = "timed-out"


def watch(
    core: Core,
    path: str,
    query: Document,
    decode: Callable[[Document], T],
    stop: Stop | None,
    on_error: OnError | None,
) -> AsyncGenerator[T, None]:
    # The program may change its objects before it asks for the first result.
    return _results(core, path, json.loads(encode(query)), decode, stop, on_error)


async def _results(
    core: Core,
    path: str,
    query: Document,
    decode: Callable[[Document], T],
    stop: Stop | None,
    on_error: OnError | None,
) -> AsyncGenerator[T, None]:
    refuse_unrunnable(on_error, core.runtime.blocking)
    poll = _Poll(core, path, query)
    while not (stop and stop.is_set()):
        item = await (_unless(stop, core.runtime, poll.change()) if stop else poll.change())
        if item is None:
            return
        try:
            if isinstance(item, LockstepError):
                raise item
            if "problem" in item:
                raise problem_from(item["problem"], poll.server)
            result = decode(item["answer"])
        except LockstepError as error:
            if on_error is None:
                raise
            await finish_callback(core.runtime, on_error(error))
        else:
            yield result


async def _unless(stop: Stop, runtime: Runtime, work: Coroutine[Any, Any, T]) -> T | None:
    """Return the result of the work, or cancel it and return None when `stop` is set."""
    monitor = runtime.monitor()
    job = Job(runtime, monitor, work)
    try:
        while not job.done and not stop.is_set():
            await monitor.until(lambda: job.done, time.monotonic() + POLL)
    finally:
        await job.end()
    return None if stop.is_set() else job.result()


class _Poll:
    def __init__(self, core: Core, path: str, query: Document) -> None:
        self._core = core
        self._path = path
        self._query = query
        self._revision: int | None = None
        self._hash: str | None = None
        self.server = ""

    async def change(self) -> Document | LockstepError:
        """Return the next item with another hash, or a timeout. Only final failures are raised."""
        renewing = False
        while True:
            try:
                item = await self._ask(None if renewing else self._hash)
            except (Problem, Unavailable) as failure:
                if failure.code == "unauthenticated" and self._core.renews and not renewing:
                    # A session may have expired while it waited, and so may the next one. Only
                    # a request without a hash, which doesn't wait, shows a final refusal.
                    renewing = True
                    continue
                if failure.code == "unknown_revision" and self._revision:
                    self._revision = None  # the group was created anew, and may never reach it
                    continue
                if failure.code == "deadline_exceeded" and self._hash != _TIMED_OUT:
                    self._hash = _TIMED_OUT
                    return failure
                # If the watch has never begun, the addresses may be wrong.
                if self._hash is None or not failure.retryable:
                    raise
                advice = failure.retry_after if isinstance(failure, Problem) else 0
                await self._core.runtime.sleep(max(jitter(LONGEST_PAUSE), advice))
                continue
            renewing = False
            if item["hash"] != self._hash:
                self._hash = item["hash"]
                return item

    async def _ask(self, known: str | None) -> Document:
        query = {"timeout": f"{_WAIT}s", "min_revision": self._revision}
        body = encode({"queries": [{**self._query, "hash": known} if known else self._query]})
        request = Request("POST", self._path, query, body, wait=_WAIT, needs="results", sql=True)
        request.resumed = self._hash is not None
        response = await self._core.send(request, self._core.deadline(None, _WAIT))
        self.server, self._revision = response.server, response.json["revision"]
        item: Document = response.json["results"][0]
        return item
