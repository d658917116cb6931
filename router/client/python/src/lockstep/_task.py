"""Tasks, and work that runs while a node holds one."""

from __future__ import annotations

import threading
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from ._answers import Document
from ._core import Core, log
from ._errors import LockstepError
from ._handlers import Listener, complete, refuse_unrunnable
from ._pinning import pinned
from ._retry import Request, path
from ._runtime import POLL, Cancellation, Interrupted, Job, Stop
from ._values import Duration, encode, positive

LEASE = 1.5  # many election timeouts, and the same as for a node's commands
_ASKS = 3  # per lease


@dataclass(frozen=True)
class Held:
    """A task, as its holder sees it."""

    task: str
    group: str
    slot: str
    node: str
    epoch: int
    reason: str
    """normal, recovery (the previous holder failed), maintenance or shutdown."""
    labels: Mapping[str, str]
    payload: Any
    cancelled: threading.Event = field(repr=False, compare=False)
    """Is set when the work should end. That may be too late: only `expect` protects writes."""

    def expect(self) -> dict[str, Any]:
        """Return the first step for every transaction. It aborts with "fenced" after a loss."""
        return {"expect_task": {"task": self.slot, "epoch": self.epoch}}


class AsyncTask:
    """A task that the cluster assigns to nodes. Its methods return the server's documents."""

    def __init__(self, core: Core, name: str, group: str | None) -> None:
        self._core = core
        self._path = path("tasks", name)
        self._query = {"group": group}
        self.name = name

    async def info(self, *, timeout: Duration | None = None) -> dict[str, Any]:
        """Return the task with its holders and its `version`."""
        return await self._core.json(Request("GET", self._path, self._query), "task", timeout)

    async def wait(self, after_epoch: int, *, timeout: Duration | None = None) -> dict[str, Any]:
        """Wait for a later assignment. If there is none in time, return the present state."""
        query = {**self._query, "after_epoch": after_epoch}
        return await self._core.json(Request("GET", self._path, query, long=True), "task", timeout)

    async def put(
        self, document: Document, *, if_version: int | None = None, timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Define the task."""
        body, headers = encode(document), _if_match(if_version)
        request = Request("PUT", self._path, {}, body, headers, write=True, long=True)
        return await self._core.json(request, "task", timeout)

    async def delete(
        self, *, if_version: int | None = None, timeout: Duration | None = None
    ) -> None:
        """Delete the task. Its holder loses it."""
        headers = _if_match(if_version)
        request = Request("DELETE", self._path, headers=headers, write=True)
        await self._core.json(request, "deleted", timeout)

    async def release(self, epoch: int, *, timeout: Duration | None = None) -> dict[str, Any]:
        """Give back the task that is held under an epoch. It may be repeated."""
        body = encode({"epoch": epoch})
        request = Request("POST", f"{self._path}/release", self._query, body, write=True)
        return await self._core.json(request, "task", timeout)

    async def hold(
        self,
        node: str,
        work: Callable[[Held], Awaitable[object]],
        *,
        stop: Stop | None = None,
        lease: Duration = LEASE,
        on_error: Callable[[Exception], object] | None = None,
    ) -> None:
        """Call `work` whenever the task is assigned to the node, until `stop` is set.

        The work is cancelled when the node has lost the task, or when no majority has confirmed it
        for a lease. If the work ends by itself, the task is released and its exception is raised.
        Errors of asking who holds the task go to `on_error`, or to the logger "lockstep".
        But a refused token is raised if the new one has another issuer, user, role or claims.
        """
        if not node:
            raise ValueError("node is empty: name the node that this program belongs to")
        refuse_unrunnable(work, blocking=False)
        task = pinned(self)
        await _Holding(task._core, task, node, work, positive("lease", lease), stop, on_error).run()


def _if_match(version: int | None) -> dict[str, str]:
    return {} if version is None else {"If-Match": f'"{version}"'}


class _Holding:
    def __init__(
        self,
        core: Core,
        task: AsyncTask,
        node: str,
        work: Callable[[Held], Awaitable[object]],
        lease: float,
        stop: Stop | None,
        on_error: Callable[[Exception], object] | None,
    ) -> None:
        self._caller = core.caller
        self._runtime = core.runtime
        self._task = task
        self._node = node
        self._work = work
        self._lease = lease
        self._stop = stop
        self._raised: list[Exception] = []  # by an async on_error
        self._on_error = on_error and Listener(core.runtime, on_error, self._raised.append)
        self._monitor = core.runtime.monitor()
        self._known = 0  # the highest epoch
        self._expires = 0.0
        self._running: tuple[Held, Job[object]] | None = None

    def _is_stopped(self) -> bool:
        return bool(self._raised or (self._stop and self._stop.is_set()))

    async def run(self) -> None:
        try:
            while not self._is_stopped():
                await self._round()
        finally:
            await self._end()
            if self._on_error:
                await self._on_error.end()
        if self._raised:
            raise self._raised[0]

    async def _round(self) -> None:
        began = time.monotonic()
        question = self._task.wait(self._known, timeout=self._lease / _ASKS)
        asking = Job(self._runtime, self._monitor, question)
        try:
            answered = await self._watch(lambda: asking.done)
        finally:
            await asking.end()
        if not answered:
            return
        try:
            state = asking.result()
        except LockstepError as error:
            if error.fenced:  # this program is the former holder of a task
                raise
            refused = error.code == "unauthenticated"
            if refused and self._caller and not self._caller.outlasts_refusal():
                error.detail += (
                    "; the new token has another issuer, user, role or claims: call again"
                )
                raise
            if self._on_error:
                self._on_error.tell(error)
            else:
                log.warning("asking who holds the task %s: %s", self._task.name, error)
            if error.code == "not_found":  # the task was deleted
                await self._end()
            again = time.monotonic() + self._lease / (2 * _ASKS)
            await self._watch(lambda: time.monotonic() >= again)
        else:
            await self._heard(state, began)

    async def _watch(self, ready: Callable[[], bool]) -> bool:
        """Look after the work until `ready`. Return false if an answer would be out of date."""

        def returned() -> bool:
            return bool(self._running and self._running[1].done)

        while not self._is_stopped():
            if self._running and returned():
                await self._release(*self._running)
                return False
            if self._running and time.monotonic() >= self._expires:
                await self._end()
                return False
            if ready():
                return True
            await self._monitor.until(lambda: ready() or returned(), time.monotonic() + POLL)
        return False

    async def _heard(self, state: Document, asked: float) -> None:
        slots = state.get("holders") or [{**state, "slot": state["task"]}]
        mine = next((slot for slot in slots if slot.get("holder") == self._node), None)
        self._known = max(self._known, state.get("epoch", 0), *(s.get("epoch", 0) for s in slots))
        if self._running and (not mine or mine["epoch"] != self._running[0].epoch):
            await self._end()
        if state.get("stale"):
            return
        self._expires = asked + self._lease
        if mine and not self._running and time.monotonic() < self._expires:
            cancellation = Cancellation()
            held = Held(
                task=state["task"],
                group=state["group"],
                slot=mine["slot"],
                node=self._node,
                epoch=mine["epoch"],
                reason=mine.get("reason", ""),
                labels=state.get("labels") or {},
                payload=state.get("payload"),
                cancelled=cancellation,
            )
            call = partial(complete, self._runtime, self._work, held)
            work = self._runtime.call_program(call, cancellation)
            self._running = held, Job(self._runtime, self._monitor, work)

    async def _end(self) -> None:
        if self._running:
            held, job = self._running
            held.cancelled.set()
            await job.join()
            self._running = None
            if isinstance(job.error, Exception) and not isinstance(job.error, Interrupted):
                log.info("the work of the lost task %s ended with: %r", held.task, job.error)

    async def _release(self, held: Held, job: Job[object]) -> None:
        self._running = None
        held.cancelled.set()
        try:
            await self._task.release(held.epoch)
        except LockstepError as error:
            if error.fenced:
                return  # the task was lost meanwhile, which is probably why the work ended
            job.result()
            raise
        job.result()
