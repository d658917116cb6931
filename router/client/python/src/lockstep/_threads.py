"""The runtime of the blocking client."""

from __future__ import annotations

import contextvars
import os
import selectors
import socket
import threading
import time
from asyncio import CancelledError
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from typing import Any, Generic, TypeVar

from ._runtime import POLL, Cancellation, Interrupted, Job

T = TypeVar("T")

# select() fails with large descriptors, and epoll needs a descriptor of its own.
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)

# In seconds. poll() overflows after 24 days, so longer waits are made of several.
_LONGEST_WAIT = 86400.0


class _Current(threading.local):
    cancelled: threading.Event | None = None  # set only in the threads of jobs


_current = _Current()


def run(work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine that waits only through Threads. It ends in its first step."""
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    work.close()
    raise RuntimeError("the blocking client can't await anything: use AsyncClient")


def _next_wait(deadline: float | None) -> float | None:
    """Return how long to block. Jobs wake up regularly to notice that they are cancelled."""
    left = None if deadline is None else max(deadline - time.monotonic(), 0)
    if _current.cancelled is None:
        return None if left is None else min(left, _LONGEST_WAIT)
    if _current.cancelled.is_set():
        _current.cancelled.clear()  # as in asyncio, so that the cleanup can wait
        raise CancelledError
    return POLL if left is None else min(left, POLL)


def _wait(sock: socket.socket, event: int, deadline: float | None) -> None:
    with _Selector() as selector:
        selector.register(sock, event)
        while True:
            wait = _next_wait(deadline)
            if wait == 0:
                raise TimeoutError
            if selector.select(wait):
                return


class _Monitor:
    def __init__(self) -> None:
        self._changed = threading.Condition()

    def __enter__(self) -> None:
        self._changed.acquire()

    def __exit__(self, *exception: object) -> None:
        self._changed.notify_all()
        self._changed.release()

    async def until(self, ready: Callable[[], object], deadline: float | None = None) -> bool:
        with self._changed:
            while not ready():
                wait = _next_wait(deadline)
                if wait == 0:
                    return False
                self._changed.wait(wait)
        return True


class _Slot(Generic[T]):
    """Avoids SimpleQueue, whose `get` can wait forever if its timeout is very short."""

    def __init__(self) -> None:
        self._values: list[T] = []
        self._empty = threading.Lock()
        self._empty.acquire()

    def put(self, value: T) -> None:
        self._values.append(value)
        with suppress(RuntimeError):  # it was not the first value
            self._empty.release()

    def is_open(self) -> bool:
        return not self._values

    async def get(self, deadline: float | None) -> T | None:
        while True:
            wait = _next_wait(deadline)
            if self._empty.acquire(timeout=-1 if wait is None else wait):
                return self._values[0]
            if wait == 0:
                return None


class Threads:
    blocking = True

    async def connect(self, sock: socket.socket, address: Any, deadline: float) -> None:
        try:
            sock.connect(address)
        except BlockingIOError:
            _wait(sock, selectors.EVENT_WRITE, deadline)
            if number := sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                raise OSError(number, os.strerror(number)) from None

    async def receive(self, sock: socket.socket, size: int, deadline: float | None) -> bytes:
        while True:
            _wait(sock, selectors.EVENT_READ, deadline)
            try:
                return sock.recv(size)
            except BlockingIOError:
                continue

    async def send(self, sock: socket.socket, data: bytes, deadline: float | None) -> None:
        rest = memoryview(data)
        while rest:
            try:
                rest = rest[sock.send(rest) :]
            except BlockingIOError:
                _wait(sock, selectors.EVENT_WRITE, deadline)

    async def sleep(self, seconds: float) -> None:
        await _Slot().get(time.monotonic() + seconds)

    async def offload(self, function: Callable[[], T], deadline: float | None) -> T:
        if deadline is None:
            return function()

        async def call() -> T:
            return function()

        monitor = _Monitor()
        job = Job(self, monitor, call())
        if not await monitor.until(lambda: job.done, deadline):
            raise TimeoutError
        return job.result()

    async def call_program(self, work: Callable[[], Awaitable[T]], cancel: Cancellation) -> T:
        # Blocking code doesn't expect CancelledError. It looks at `cancel` instead.
        job, _current.cancelled = _current.cancelled, None
        try:
            return await work()
        except CancelledError as error:  # the program's own, which must not end our job
            raise Interrupted("it was cancelled") from error
        finally:
            _current.cancelled = job

    def monitor(self) -> _Monitor:
        return _Monitor()

    def slot(self, scope: int) -> _Slot[Any]:
        return _Slot()

    def scope(self) -> int:
        return os.getpid()

    def is_closed(self, scope: int) -> bool:
        return False

    def drop(self, work: Coroutine[Any, Any, Any]) -> None:
        """Do nothing, because a process is never closed."""

    def start(
        self, work: Coroutine[Any, Any, T], finish: Callable[[Any, BaseException | None], None]
    ) -> Callable[[], object]:
        cancelled = threading.Event()

        def main() -> None:
            _current.cancelled = cancelled
            try:
                value = run(work)
            except BaseException as error:
                finish(None, error)
            else:
                finish(value, None)

        context = contextvars.copy_context()
        threading.Thread(target=context.run, args=(main,), name="lockstep", daemon=True).start()
        return cancelled.set
