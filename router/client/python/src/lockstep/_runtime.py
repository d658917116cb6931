"""Everything that waits, as an interface.

The rest of the package does no I/O of its own. It is written once, as coroutines that wait only
through a Runtime. `_loop` implements that with asyncio. `_threads` implements it with calls that
block, so its coroutines never suspend and need no event loop.

Deadlines are values of time.monotonic(). None means no deadline.
"""

from __future__ import annotations

import socket
import threading
from collections.abc import Awaitable, Callable, Coroutine, Hashable
from typing import Any, Generic, Protocol, TypeVar

T = TypeVar("T")

# How often, in seconds, we look at a flag that can't wake us up.
POLL = 0.05


class Stop(Protocol):
    """A threading.Event or an asyncio.Event."""

    def is_set(self) -> bool: ...


class Interrupted(Exception):
    """The program's function was cancelled through its Cancellation."""


class Cancellation(threading.Event):
    """Tells a function of the program to end."""

    on_set: Callable[[], object] | None = None

    def set(self) -> None:
        first = not self.is_set()
        super().set()
        if first and self.on_set:
            self.on_set()


class Monitor(Protocol):
    """Guards shared state. Change it within `with monitor:`, which then wakes all who wait."""

    def __enter__(self) -> None: ...

    def __exit__(self, *exception: object) -> None: ...

    async def until(self, ready: Callable[[], object], deadline: float | None = None) -> bool:
        """Wait until `ready` is true. Return false if the deadline comes first."""


class Slot(Protocol[T]):
    """Takes one value to one waiter. It is much cheaper than a Monitor."""

    def put(self, value: T) -> None:
        """Only the first value counts."""

    def is_open(self) -> bool:
        """Report whether a value may still reach the waiter."""

    async def get(self, deadline: float | None) -> T | None:
        """Wait for the value, at most once. Return None if the deadline comes first."""


class Runtime(Protocol):
    """Sockets are non-blocking. Their methods raise TimeoutError at the deadline."""

    blocking: bool
    """There is no event loop, so nothing can run the program's coroutines."""

    async def connect(self, sock: socket.socket, address: Any, deadline: float) -> None: ...

    async def receive(self, sock: socket.socket, size: int, deadline: float | None) -> bytes: ...

    async def send(self, sock: socket.socket, data: bytes, deadline: float | None) -> None: ...

    async def sleep(self, seconds: float) -> None: ...

    async def offload(self, function: Callable[[], T], deadline: float | None) -> T:
        """Call a function that blocks."""

    async def call_program(self, work: Callable[[], Awaitable[T]], cancel: Cancellation) -> T:
        """Call a function of the program, which may be interrupted."""

    def monitor(self) -> Monitor: ...

    def scope(self) -> Hashable:
        """Identify the event loop or the process. Work can only wait for work in the same one."""

    def is_closed(self, scope: Any) -> bool:
        """Report whether a scope is an event loop that will never run again."""

    def drop(self, work: Coroutine[Any, Any, Any]) -> None:
        """Release work that was started in a closed scope. Its `finish` is not called."""

    def slot(self, scope: Any) -> Slot[Any]:
        """Take the present scope, because asking asyncio for it again costs a system call."""

    def start(
        self, work: Coroutine[Any, Any, T], finish: Callable[[Any, BaseException | None], None]
    ) -> Callable[[], object]:
        """Run work concurrently. The result cancels it: its next wait raises CancelledError."""


class Job(Generic[T]):
    """Concurrent work. Its end wakes those who wait on the monitor."""

    _value: T

    def __init__(self, runtime: Runtime, monitor: Monitor, work: Coroutine[Any, Any, T]) -> None:
        self.done = False
        self.error: BaseException | None = None
        self._monitor = monitor
        self.cancel = runtime.start(work, self._finish)

    def _finish(self, value: T, error: BaseException | None) -> None:
        with self._monitor:
            self._value, self.error, self.done = value, error, True

    def result(self) -> T:
        if self.error is not None:
            raise self.error
        return self._value

    async def join(self) -> None:
        await self._monitor.until(lambda: self.done)

    async def end(self) -> None:
        self.cancel()
        await self.join()
