"""Renews leases while a plain handler blocks the event loop.

The handler itself can't move to a thread: it may start a task, or use what belongs to its thread.
"""

from __future__ import annotations

import asyncio
import contextvars
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

from ._runtime import POLL

T = TypeVar("T")
R = TypeVar("R")


@contextmanager
def watched(
    function: Callable[[T], R], meanwhile: Callable[[], Coroutine[Any, Any, None]]
) -> Iterator[Callable[[T], R]]:
    """Wrap a function. While a call of it lasts, a thread runs `meanwhile` again and again."""
    ended, turn = threading.Event(), threading.Lock()
    running: object = None

    def call(argument: T) -> R:
        nonlocal running
        running = object()
        try:
            return function(argument)
        finally:
            running = None
            with turn:  # the loop and the thread must never use the client at once
                pass

    def watch() -> None:
        seen = None
        while not ended.wait(POLL):
            with turn:
                if seen and seen is running:
                    asyncio.run(meanwhile())
                seen = running

    threading.Thread(target=contextvars.copy_context().run, args=[watch], daemon=True).start()
    try:
        yield call
    finally:
        ended.set()
