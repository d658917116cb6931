"""Combines concurrent transactions into one request.

Calls with the same server, group and headers share a lane. A call that finds its lane empty goes
alone. Otherwise it joins the lane's queue. The first call of a queue decides when it leaves. A job
then carries the batch, so that it doesn't depend on any one call.

This file repeats nothing: a call gets the result of one attempt, or is told to go alone.
"""

from __future__ import annotations

import enum
import math
import threading
import time
from collections.abc import Awaitable, Callable, Hashable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar

from ._address import Route
from ._avoidance import Avoidance
from ._batch_lines import LineForm, parse_line
from ._errors import Broken, Problem
from ._http import Connection
from ._pool import Pool
from ._retry import NDJSON
from ._runtime import Runtime, Slot

T = TypeVar("T")

# A larger document gains nothing from a batch, and would delay the others.
MAX_DOCUMENT_BYTES = 16 << 10
MAX_LINES = 128  # the limit of the nodes
MAX_BYTES = 256 << 10
# With so many requests in flight, a queue waits for one of them, but no longer than LINGER seconds.
BUSY_REQUESTS = 4
LINGER = 0.001
# How many seconds the end of an answer may take after its last line.
_END_PATIENCE = 1.0
# For how many seconds a server gets no batches after a failure.
_FIRST_AVOIDANCE = 1.0
_LONGEST_AVOIDANCE = 60.0

Post = Callable[[Connection, str, Mapping[str, str], bytes], Awaitable[None]]
"""Sends a batch with a group, headers and a body, and reads the head of a 2xx answer."""


class Alone(enum.Enum):
    """The call must go on as a single request."""

    NOT_APPLIED = enum.auto()
    IN_DOUBT = enum.auto()


Answer = tuple[dict[str, Any], Mapping[str, str]]
"""A call's line, and the headers of the batch's answer."""


@dataclass(eq=False, slots=True)
class _Call:
    line: bytes
    deadline: float
    result: Slot[Answer | Broken | Alone]
    sent: bool = False


class _Lane:
    """The requests in flight that may share batches, and the calls that wait behind them."""

    def __init__(self, key: Hashable, route: Route, group: str, form: LineForm) -> None:
        self.key = key
        self.route = route
        self.group = group
        self.form = form
        self.lock = threading.RLock()  # also guards the lane's batches; nobody waits within
        self.requests = 0
        self.queue: _Batch | None = None


class _Batch:
    def __init__(self, lane: _Lane, first: _Call, runtime: Runtime) -> None:
        self.lane = lane
        self.first = first
        self.scope = runtime.scope()
        self.waiting: dict[_Call, None] = {}  # an ordered set
        self.size = 0
        self.may_leave: Slot[bool] = runtime.slot(self.scope)
        self.cancel: Callable[[], object] | None = None  # of its job
        self.monitor = runtime.monitor()  # tells of the job's end

    def give(self, call: _Call, result: Answer | Broken | Alone) -> None:
        self.waiting.pop(call, None)
        call.result.put(result)

    def give_all(self, result: Callable[[_Call], Broken | Alone]) -> None:
        with self.lane.lock:
            for call in list(self.waiting):
                self.give(call, result(call))

    def withdraw(self, call: _Call) -> None:
        """Stop waiting for a call's answer. The last call aborts the request."""
        with self.lane.lock:
            self.waiting.pop(call, None)
            self.abort_if_unwanted()

    def abort_if_unwanted(self) -> None:
        with self.lane.lock:
            if self.cancel and not self.waiting:
                cancel, self.cancel = self.cancel, None  # a second one would interrupt the cleanup
                cancel()

    def seal(self) -> list[_Call]:
        """Return the calls to send. One whose task was just cancelled has not withdrawn yet."""
        with self.lane.lock:
            now = time.monotonic()
            calls = [call for call in self.waiting if call.deadline > now and call.result.is_open()]
            if len(calls) < 2:
                return []
            for call in calls:
                call.sent = True
            return calls


class Batches:
    """Serves both clients: it locks for threads, and waits only through the runtime."""

    def __init__(self, runtime: Runtime, pool: Pool, post: Post) -> None:
        self.linger = LINGER
        self._runtime = runtime
        self._pool = pool
        self._post = post
        self._avoidance = Avoidance(_FIRST_AVOIDANCE, _LONGEST_AVOIDANCE)
        self._form = LineForm({})  # of the last call, because headers rarely change
        self._lanes: dict[Hashable, _Lane] = {}  # only those in use
        self._carried: set[_Batch] = set()
        self._closed = False

    async def attempt(
        self,
        route: Route,
        group: str,
        headers: Mapping[str, str],
        document: bytes,
        timeout: float,
        deadline: float,
        alone: Callable[[], Awaitable[T]],
    ) -> Answer | Broken | Alone | T:
        """Send a transaction in a batch, or through `alone` if no other call joins it.

        The server gets `timeout` seconds for it.
        """
        form = self._form
        if form.headers != headers:
            form = self._form = LineForm(headers)
        if not form.can_share or self._avoidance.avoids(route):
            return Alone.NOT_APPLIED
        scope = self._runtime.scope()
        key = scope, route, group, form.shared
        # Threads may end up in two lanes with one key. That only makes batches smaller.
        lane = self._lanes.get(key) or self._lanes.setdefault(key, _Lane(key, route, group, form))
        with lane.lock:
            if lane.requests or lane.queue:
                call = _Call(form.line(document, timeout), deadline, self._runtime.slot(scope))
                batch = self._join(lane, call)
            else:
                batch = None
                lane.requests += 1
        if batch:
            try:
                if batch.first is not call or await self._lead(batch):
                    result = await call.result.get(deadline)
                    if result is not None:
                        return result
                    batch.withdraw(call)  # from now on, `sent` doesn't change
                    return _late(route, call)
            except BaseException:
                batch.withdraw(call)
                raise
        try:
            return await alone()
        finally:
            self._request_ended(lane)

    async def close(self) -> None:
        """End the requests that no call waits for."""
        self._closed = True
        for batch in list(self._carried):
            if batch.scope == self._runtime.scope() and not batch.waiting:
                batch.abort_if_unwanted()
                await batch.monitor.until(partial(self._has_ended, batch))

    def _has_ended(self, batch: _Batch) -> bool:
        return batch not in self._carried

    def _join(self, lane: _Lane, call: _Call) -> _Batch:
        batch = lane.queue
        if batch and (len(batch.waiting) == MAX_LINES or batch.size + len(call.line) > MAX_BYTES):
            batch.may_leave.put(True)
            batch = None
        if not batch:
            batch = lane.queue = _Batch(lane, call, self._runtime)
        batch.waiting[call] = None
        batch.size += len(call.line)
        return batch

    async def _lead(self, batch: _Batch) -> bool:
        """Let the queue leave when it is time. Return false if its first call must go alone."""
        try:
            if batch.lane.requests < BUSY_REQUESTS:
                await self._runtime.sleep(0)
            else:
                await batch.may_leave.get(min(time.monotonic() + self.linger, batch.first.deadline))
        except BaseException:
            batch.withdraw(batch.first)
            self._leave(batch)
            raise
        return self._leave(batch)

    def _leave(self, batch: _Batch) -> bool:
        lane, first = batch.lane, batch.first
        with lane.lock:
            if lane.queue is batch:
                lane.queue = None
            lane.requests += 1
            if list(batch.waiting) == [first] and first.deadline > time.monotonic():
                return False
            if len(batch.waiting) < 2 or self._avoidance.avoids(lane.route):
                self._job_ended(batch, None, None)
                return True
            self._carried.add(batch)
            work = self._carry(batch)
            try:
                batch.cancel = self._runtime.start(work, partial(self._job_ended, batch))
            except RuntimeError:  # the system has no more threads
                work.close()
                self._job_ended(batch, None, None)
        return True

    def _job_ended(self, batch: _Batch, _: None, error: BaseException | None) -> None:
        """Leave no call waiting, even if the job was cancelled from outside or never began."""
        route, now = batch.lane.route, time.monotonic()

        def result(call: _Call) -> Broken | Alone:
            if call.deadline <= now:
                return _late(route, call)
            if call.sent:
                return Broken(f"{route}: the batch was interrupted: {error!r}")
            return Alone.NOT_APPLIED

        batch.give_all(result)
        self._request_ended(batch.lane)
        with batch.monitor:
            self._carried.discard(batch)

    def _request_ended(self, lane: _Lane) -> None:
        with lane.lock:
            lane.requests -= 1
            if lane.queue:
                lane.queue.may_leave.put(True)
            elif not lane.requests:
                self._lanes.pop(lane.key, None)

    async def _carry(self, batch: _Batch) -> None:
        """Only the dial has a deadline. After it, the last call that gives up cancels the job."""
        route = batch.lane.route
        try:
            connection = await self._pool.take(route, math.inf)
            try:
                if calls := batch.seal():
                    await self._exchange(batch, connection, calls)
            finally:
                self._pool.give_back(connection)
        except (Broken, Problem) as failure:
            self._avoidance.tried(route, worked=False)
            broken = failure if isinstance(failure, Broken) else Broken(f"{route}: {failure}")
            batch.give_all(lambda _: broken)

    async def _exchange(self, batch: _Batch, connection: Connection, calls: list[_Call]) -> None:
        lane, body = batch.lane, b"".join([call.line for call in calls])
        try:
            await self._post(connection, lane.group, dict(lane.form.shared), body)
        except Problem as problem:
            self._refused(batch, in_doubt=problem.outcome != "not_applied")
            return
        headers = connection.headers
        if connection.status != 200 or not headers.get("content-type", "").startswith(NDJSON):
            self._refused(batch, in_doubt=True)
            return
        # A proxy has waited for all lines, so one slow call would delay the others.
        buffered = "content-length" in headers
        if buffered:
            self._avoidance.tried(lane.route, worked=False)
        if await self._deliver(batch, connection, calls) and not buffered:
            self._avoidance.tried(lane.route, worked=True)

    def _refused(self, batch: _Batch, *, in_doubt: bool) -> None:
        self._avoidance.tried(batch.lane.route, worked=False)
        with batch.lane.lock:
            for call in [call for call in batch.waiting if call.sent]:
                batch.give(call, Alone.IN_DOUBT if in_doubt else Alone.NOT_APPLIED)

    async def _deliver(self, batch: _Batch, connection: Connection, calls: list[_Call]) -> bool:
        """Give each call its line. Return false if the rest of the answer is of no use."""
        route, headers = connection.route, connection.headers
        unanswered = dict(enumerate(calls))
        while unanswered:
            if not batch.waiting:
                return False
            lines = await connection.read_lines(None)
            if not lines:
                raise Broken(f"{route}: the answer to a batch ended before its last line")
            for line in lines:
                answer = parse_line(route, line)
                call = unanswered.pop(answer["index"], None)
                if call is None:
                    raise Broken(f"{route}: the answer to a batch has a line for no open call")
                batch.give(call, (answer, headers))
        if self._closed:
            return False
        if await connection.read_lines(time.monotonic() + _END_PATIENCE):
            raise Broken(f"{route}: the answer to a batch has too many lines")
        return True


def _late(route: Route, call: _Call) -> Broken:
    return Broken(f"{route}: no answer in time", sent=call.sent, timed_out=True)
