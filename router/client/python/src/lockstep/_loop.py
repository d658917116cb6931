"""The runtime of the asyncio client."""

from __future__ import annotations

import asyncio
import socket
import time
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from typing import Any, Generic, TypeVar

from ._runtime import Cancellation, Interrupted

T = TypeVar("T")

# A wait may end late by this share of its length, and by at most so many seconds.
_SLACK_SHARE = 0.01
_MAX_SLACK = 0.002


def _left(deadline: float | None) -> float | None:
    return None if deadline is None else max(deadline - time.monotonic(), 0)


async def _within(task: asyncio.Future[T], deadline: float | None) -> T:
    # asyncio.wait_for can swallow a cancellation before Python 3.12.
    try:
        await asyncio.wait([task], timeout=_left(deadline))
        if not task.done():
            raise TimeoutError
        return task.result()
    finally:
        if task.cancel():
            await asyncio.wait([task])  # the loop must let go of a socket before it is closed
        if not task.cancelled():
            task.exception()  # or asyncio would log it


class _Monitor:
    def __init__(self) -> None:
        self._waiting: set[asyncio.Future[None]] = set()

    def __enter__(self) -> None:
        """Need no lock, because tasks switch only where they wait."""

    def __exit__(self, *exception: object) -> None:
        while self._waiting:
            self._waiting.pop().set_result(None)

    async def until(self, ready: Callable[[], object], deadline: float | None = None) -> bool:
        while not ready():
            if _left(deadline) == 0:
                return False
            changed = asyncio.get_running_loop().create_future()
            self._waiting.add(changed)
            try:
                await asyncio.wait([changed], timeout=_left(deadline))
            finally:
                self._waiting.discard(changed)
        return True


class _Alarm:
    """Ends the waits whose deadlines are close together. A timer for each would cost much more."""

    def __init__(self, loop: asyncio.AbstractEventLoop, deadline: float) -> None:
        left = max(deadline - time.monotonic(), 0)
        slack = min(left * _SLACK_SHARE, _MAX_SLACK)
        self.loop = loop
        self.earliest, self.latest = deadline, deadline + slack
        self.waiting: set[asyncio.Future[Any]] = set()
        self.timer = loop.call_later(left + slack, self._ring)

    def _ring(self) -> None:
        for future in self.waiting:
            if not future.done():
                future.set_result(None)
        self.waiting.clear()


class _Slot(Generic[T]):
    __slots__ = ("_future", "_late", "_runtime")

    def __init__(self, runtime: Loop, loop: asyncio.AbstractEventLoop) -> None:
        self._runtime = runtime
        self._future: asyncio.Future[T | None] = asyncio.Future(loop=loop)
        self._late: T | None = None

    def put(self, value: T) -> None:
        if not self._future.done():
            self._future.set_result(value)
        elif self._late is None:
            # After a stall of the loop, the alarm rings before an answer that has arrived is read.
            self._late = value

    def is_open(self) -> bool:
        return not self._future.done()

    async def get(self, deadline: float | None) -> T | None:
        future = self._future
        if deadline is None:
            return await future
        alarm = self._runtime.alarm(future.get_loop(), deadline)
        alarm.waiting.add(future)
        try:
            value = await future
            return self._late if value is None else value
        finally:
            alarm.waiting.discard(future)
            if not alarm.waiting:
                alarm.timer.cancel()


def _watch(loop: asyncio.AbstractEventLoop, descriptor: int, readable: _Slot[bool]) -> bool:
    """Return false for a closed socket, and for the default loop of Windows."""
    if descriptor < 0:
        return False
    try:
        loop.add_reader(descriptor, readable.put, True)
    except NotImplementedError:
        return False
    return True


class Loop:
    """Uses plain sockets, so that a kept connection doesn't belong to one event loop."""

    blocking = False

    def __init__(self) -> None:
        self._tasks: dict[object, asyncio.Task[Any]] = {}  # by work; the loop's references are weak
        self._alarm: _Alarm | None = None  # the newest one

    def alarm(self, loop: asyncio.AbstractEventLoop, deadline: float) -> _Alarm:
        last = self._alarm
        if last and last.waiting and last.loop is loop and last.earliest <= deadline <= last.latest:
            return last
        alarm = self._alarm = _Alarm(loop, deadline)
        return alarm

    async def connect(self, sock: socket.socket, address: Any, deadline: float) -> None:
        loop = asyncio.get_running_loop()
        await _within(loop.create_task(loop.sock_connect(sock, address)), deadline)

    async def receive(self, sock: socket.socket, size: int, deadline: float | None) -> bytes:
        loop, descriptor = asyncio.get_running_loop(), sock.fileno()
        while _left(deadline) != 0:
            # A task for sock_recv would cost several times as much.
            readable: _Slot[bool] = _Slot(self, loop)
            if not _watch(loop, descriptor, readable):
                return await _within(loop.create_task(loop.sock_recv(sock, size)), deadline)
            try:
                if not await readable.get(deadline):
                    break
            finally:
                loop.remove_reader(descriptor)
            try:
                return sock.recv(size)
            except BlockingIOError:
                continue
        raise TimeoutError

    async def send(self, sock: socket.socket, data: bytes, deadline: float | None) -> None:
        try:
            rest = memoryview(data)[sock.send(data) :]
        except BlockingIOError:
            rest = memoryview(data)
        if rest:
            loop = asyncio.get_running_loop()
            await _within(loop.create_task(loop.sock_sendall(sock, rest)), deadline)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def offload(self, function: Callable[[], T], deadline: float | None) -> T:
        return await _within(asyncio.get_running_loop().run_in_executor(None, function), deadline)

    async def call_program(self, work: Callable[[], Awaitable[T]], cancel: Cancellation) -> T:
        task = asyncio.ensure_future(work())
        cancel.on_set = task.cancel
        if cancel.is_set():
            task.cancel()
        try:
            await asyncio.wait([task])
        finally:
            cancel.on_set = None
            if task.cancel():
                await asyncio.wait([task])
        if task.cancelled():
            raise Interrupted("it was cancelled")
        return task.result()

    def monitor(self) -> _Monitor:
        return _Monitor()

    def slot(self, scope: asyncio.AbstractEventLoop) -> _Slot[Any]:
        return _Slot(self, scope)

    def scope(self) -> asyncio.AbstractEventLoop:
        return asyncio.get_running_loop()

    def is_closed(self, scope: asyncio.AbstractEventLoop) -> bool:
        return scope.is_closed()

    def drop(self, work: Coroutine[Any, Any, Any]) -> None:
        if task := self._tasks.pop(work, None):
            self._alarm = None  # it may refer to the loop
            # The program doesn't know this task, and asyncio has no public way to keep it quiet.
            task._log_destroy_pending = False  # type: ignore[attr-defined]
            with suppress(RuntimeError):  # a cleanup that needs the loop
                work.close()

    def start(
        self, work: Coroutine[Any, Any, T], finish: Callable[[Any, BaseException | None], None]
    ) -> Callable[[], object]:
        def ended(task: asyncio.Task[T]) -> None:
            del self._tasks[work]
            error = asyncio.CancelledError() if task.cancelled() else task.exception()
            finish(task.result() if error is None else None, error)

        task = asyncio.get_running_loop().create_task(work)
        self._tasks[work] = task
        task.add_done_callback(ended)
        return task.cancel
