"""Combines concurrent calls into one request: either transactions, or reads.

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
from collections.abc import Awaitable, Callable, Coroutine, Hashable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar

from ._address import Route
from ._avoidance import Avoidance
from ._batch_lines import LineForm, knows_no_reads, parse_line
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
# If all callers of an event loop share one batch, the program and the node take turns at idling.
# So after this many answers, their callers may send the next batch before the others wake up.
WAVE = 32
_TURNS_TO_SEND = 3  # of the loop: the callers queue, the first one starts the job, and that sends
# How many seconds the end of an answer may take after its last line or its last deadline.
_END_PATIENCE = 1.0
# For how many seconds a server gets no batches after a failure.
_FIRST_AVOIDANCE = 1.0
_LONGEST_AVOIDANCE = 60.0

Post = Callable[[Connection, str, Mapping[str, str], bytes, float], Awaitable[None]]
"""Sends a batch with a group, headers, body and deadline, and reads the head of a 2xx answer."""


class Alone(enum.Enum):
    """The call must go on as a single request."""

    NOT_APPLIED = enum.auto()
    IN_DOUBT = enum.auto()


Answer = tuple[dict[str, Any], Mapping[str, str]]
"""A call's line, and the headers of the batch's answer."""


@dataclass(eq=False, slots=True)
class _Call:
    form: LineForm
    members: bytes
    server_deadline: float
    deadline: float
    result: Slot[Answer | Broken | Alone]
    sent: bool = False

    def line(self, now: float) -> bytes:
        return self.form.line(self.members, max(self.server_deadline - now, 0.001))


class _Lane:
    """The requests in flight that may share batches, and the calls that wait behind them."""

    def __init__(self, scope: Hashable, route: Route, group: str, form: LineForm) -> None:
        self.key = scope, route, group, form.shared
        self.scope = scope
        self.route = route
        self.group = group
        self.form = form
        self.lock = threading.RLock()  # also guards the lane's batches, and the start of their jobs
        # No counter, so that the cleanup after a KeyboardInterrupt may repeat a step.
        self.requests: set[object] = set()
        self.queue: _Batch | None = None


class _Batch:
    def __init__(self, lane: _Lane, first: _Call, runtime: Runtime) -> None:
        self.lane = lane
        self.first = first
        self.waiting: dict[_Call, None] = {}  # an ordered set
        self.size = 0
        self.sent_at = 0.0
        self.may_leave: Slot[bool] = runtime.slot(lane.scope)
        self.cancel: Callable[[], object] | None = None  # of its job
        self.monitor = runtime.monitor()  # tells of the job's end

    def give(self, call: _Call, result: Answer | Broken | Alone) -> None:
        call.result.put(result)  # first, so that a repetition after an interrupt finds the call
        self.waiting.pop(call, None)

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
            now = self.sent_at = time.monotonic()
            calls = [call for call in self.waiting if call.deadline > now and call.result.is_open()]
            if len(calls) < 2:
                return []
            for call in calls:
                call.sent = True
            return calls


class Batches:
    """Serves both clients: it locks for threads, and waits only through the runtime."""

    def __init__(self, runtime: Runtime, pool: Pool, post: Post, *, waves: bool = False) -> None:
        self.linger = LINGER
        self._waves = waves and not runtime.blocking
        self._runtime = runtime
        self._pool = pool
        self._post = post
        self._avoidance = Avoidance(_FIRST_AVOIDANCE, _LONGEST_AVOIDANCE)
        self._form = LineForm({})  # of the last call, because headers rarely change
        self._lanes: dict[Hashable, _Lane] = {}  # only those in use
        self._carried: dict[_Batch, Coroutine[Any, Any, None]] = {}  # with the work of their jobs
        self._scopes: set[Hashable] = set()  # those that may have lanes
        self._closed = False

    async def attempt(
        self,
        route: Route,
        group: str,
        headers: Mapping[str, str],
        members: bytes,
        timeout: float,
        deadline: float,
        cutoff: float | None,
        alone: Callable[[], Awaitable[T]],
    ) -> Answer | Broken | Alone | T:
        """Send a line with `members` in a batch, or use `alone` if no other call joins it.

        The server gets `timeout` seconds from now. A `cutoff` ends the wait before that.
        """
        form = self._form
        if form.headers != headers:
            form = self._form = LineForm(headers)
        if not form.can_share or self._avoidance.avoids(route):
            return Alone.NOT_APPLIED
        scope = self._runtime.scope()
        key = scope, route, group, form.shared
        lane = self._lanes.get(key) or self._new_lane(scope, route, group, form)
        batch = None
        try:
            with lane.lock:
                if lane.requests or lane.queue:
                    slot, size = self._runtime.slot(scope), len(members) + form.overhead
                    call = _Call(
                        form, members, time.monotonic() + timeout, cutoff or deadline, slot
                    )
                    batch = self._queue_for(lane, call, size)
                    lane.queue = batch  # only now, so that an interrupt finds `batch` below
                    batch.waiting[call] = None
                    batch.size += size
                else:
                    lane.requests.add(alone)
            if batch and (batch.first is not call or await self._lead(batch, alone)):
                return await call.result.get(call.deadline) or self._give_up(batch, call, cutoff)
            return await alone()
        except BaseException:
            if batch and not self._runtime.is_closed(scope):
                batch.withdraw(call)
                if batch.first is call:
                    self._leave(batch, alone)
            raise
        finally:
            if alone in lane.requests:
                try:
                    self._request_ended(lane, alone)
                except BaseException:  # an interrupt must not leave the lane busy for good
                    self._request_ended(lane, alone)
                    raise

    async def close(self) -> None:
        """End the requests that no call waits for."""
        self._closed = True
        self._drop_closed_scopes()
        deadline = time.monotonic() + _END_PATIENCE
        for batch in list(self._carried):
            # A call may return before `give` has removed it.
            wanted = any(call.result.is_open() for call in list(batch.waiting))
            if batch.lane.scope == self._runtime.scope() and not wanted:
                batch.abort_if_unwanted()
                await batch.monitor.until(partial(self._has_ended, batch), deadline)

    def _has_ended(self, batch: _Batch) -> bool:
        return batch not in self._carried

    def _new_lane(self, scope: Hashable, route: Route, group: str, form: LineForm) -> _Lane:
        if self._scopes != {scope}:  # each lone call comes here, and most programs have one scope
            self._drop_closed_scopes()
            self._scopes.add(scope)
        lane = _Lane(scope, route, group, form)
        # Threads may end up in two lanes with one key. That only makes batches smaller.
        return self._lanes.setdefault(lane.key, lane)

    def _drop_closed_scopes(self) -> None:
        """A program may close its event loop before a job has read the end of its answer."""
        for batch, work in self._carried.copy().items():
            if self._runtime.is_closed(batch.lane.scope):
                self._carried.pop(batch, None)
                self._runtime.drop(work)
        for lane in list(self._lanes.values()):
            if self._runtime.is_closed(lane.scope):
                self._lanes.pop(lane.key, None)
                lane.requests.clear()
        self._scopes = {lane.scope for lane in list(self._lanes.values())}

    def _queue_for(self, lane: _Lane, call: _Call, size: int) -> _Batch:
        if batch := lane.queue:
            if len(batch.waiting) < MAX_LINES and batch.size + size <= MAX_BYTES:
                return batch
            batch.may_leave.put(True)
        return _Batch(lane, call, self._runtime)

    def _give_up(self, batch: _Batch, call: _Call, cutoff: float | None) -> Broken:
        with batch.lane.lock:
            batch.withdraw(call)  # from now on, `sent` doesn't change
            # A node answers each line before its deadline, but not always before a cutoff.
            if call.sent and not cutoff and not batch.waiting:
                self._avoidance.timed_out(batch.lane.route, time.monotonic() - batch.sent_at)
        return _late(batch.lane.route, call)

    async def _lead(self, batch: _Batch, alone: object) -> bool:
        """Let the queue leave when it is time. Return false if its first call must go alone."""
        if len(batch.lane.requests) < BUSY_REQUESTS:
            await self._runtime.sleep(0)
        else:
            await batch.may_leave.get(min(time.monotonic() + self.linger, batch.first.deadline))
        return self._leave(batch, alone)

    def _leave(self, batch: _Batch, alone: object) -> bool:
        """May be called again, wherever it was interrupted."""
        lane, first = batch.lane, batch.first
        with lane.lock:
            if lane.queue is batch:
                lane.queue = None
            if batch in self._carried:
                return True
            if list(batch.waiting) == [first] and first.deadline > time.monotonic():
                lane.requests.add(alone)
                return False
            try:
                if len(batch.waiting) > 1 and not self._avoidance.avoids(lane.route):
                    lane.requests.add(batch)
                    work = self._carried[batch] = self._carry(batch)
                    batch.cancel = self._runtime.start(work, partial(self._job_ended, batch))
            except RuntimeError:  # the system has no more threads
                work.close()
            finally:
                if not batch.cancel:  # a job that has begun all the same finds no call to send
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
        self._request_ended(batch.lane, batch)
        with batch.monitor:
            self._carried.pop(batch, None)

    def _request_ended(self, lane: _Lane, request: object) -> None:
        with lane.lock:
            lane.requests.discard(request)
            if lane.queue:
                lane.queue.may_leave.put(True)
            elif not lane.requests and self._lanes.get(lane.key) is lane:  # not a newer one
                self._lanes.pop(lane.key, None)

    async def _carry(self, batch: _Batch) -> None:
        """The last call that gives up cancels the job. Its own deadlines are a last resort."""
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
        lane, now = batch.lane, time.monotonic()
        body = b"".join([call.line(now) for call in calls])
        deadline = max([call.deadline for call in calls]) + _END_PATIENCE
        try:
            await self._post(connection, lane.group, dict(lane.form.shared), body, deadline)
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
        if await self._deliver(batch, connection, calls, deadline) and not buffered:
            self._avoidance.tried(lane.route, worked=True)

    def _refused(self, batch: _Batch, *, in_doubt: bool) -> None:
        self._avoidance.tried(batch.lane.route, worked=False)
        with batch.lane.lock:
            now = time.monotonic()
            for call in [call for call in batch.waiting if call.sent and call.deadline > now]:
                batch.give(call, Alone.IN_DOUBT if in_doubt else Alone.NOT_APPLIED)

    async def _deliver(
        self, batch: _Batch, connection: Connection, calls: list[_Call], deadline: float
    ) -> bool:
        """Give each call its line. Return false if the rest of the answer is of no use."""
        route, headers = connection.route, connection.headers
        unanswered = dict(enumerate(calls))
        while unanswered:
            if not batch.waiting:
                return False
            lines = await connection.read_lines(deadline)
            if not lines:
                raise Broken(f"{route}: the answer to a batch ended before its last line")
            self._avoidance.heard(route)
            for n, line in enumerate(lines):
                if n % WAVE == 0 and n and self._waves and len(lines) - n >= WAVE // 2:
                    await self._let_wave_leave(min([call.deadline for call in calls]))
                answer = parse_line(route, line)
                call = unanswered.pop(answer["index"], None)
                if call is None:
                    raise Broken(f"{route}: the answer to a batch has a line for no open call")
                if answer["status"] == 400 and knows_no_reads(route, answer):
                    self._avoidance.tried(route, worked=False)
                batch.give(call, (answer, headers))
        if self._closed:
            return False
        if await connection.read_lines(time.monotonic() + _END_PATIENCE):
            raise Broken(f"{route}: the answer to a batch has too many lines")
        return True

    async def _let_wave_leave(self, deadline: float) -> None:
        for _ in range(_TURNS_TO_SEND):
            if time.monotonic() < deadline:  # or a call would time out although its answer is here
                await self._runtime.sleep(0)


def _late(route: Route, call: _Call) -> Broken:
    return Broken(f"{route}: no answer in time", sent=call.sent, timed_out=True)
