"""The runtime of the asyncio client."""

from __future__ import annotations

import asyncio
import socket
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, TypeVar

from ._runtime import Cancellation, Interrupted

T = TypeVar("T")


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


class Loop:
    """Uses plain sockets, so that a kept connection doesn't belong to one event loop."""

    blocking = False

    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[Any]] = set()  # the loop has only weak references

    async def connect(self, sock: socket.socket, address: Any, deadline: float) -> None:
        loop = asyncio.get_running_loop()
        await _within(loop.create_task(loop.sock_connect(sock, address)), deadline)

    async def receive(self, sock: socket.socket, size: int, deadline: float | None) -> bytes:
        if _left(deadline) == 0:
            raise TimeoutError
        loop = asyncio.get_running_loop()
        return await _within(loop.create_task(loop.sock_recv(sock, size)), deadline)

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

    def start(
        self, work: Coroutine[Any, Any, T], finish: Callable[[Any, BaseException | None], None]
    ) -> Callable[[], object]:
        def ended(task: asyncio.Task[T]) -> None:
            self._tasks.discard(task)
            error = asyncio.CancelledError() if task.cancelled() else task.exception()
            finish(task.result() if error is None else None, error)

        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(ended)
        return task.cancel
