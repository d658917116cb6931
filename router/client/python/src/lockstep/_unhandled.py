"""Tells whether a statement's error has ended a task or a thread, and nobody has asked for it.

A function may catch such an error and go on. But if it has never seen it, the rest must not commit.
"""

from __future__ import annotations

import asyncio
import inspect
import traceback
from typing import Any

# These modules catch what ends a thread. Future.result() raises the error again, in other frames.
_THREAD_RUNNERS = ("threading", "concurrent.futures.thread")
_MOST_CAUSES = 16  # a chain of causes may be a circle


class Failed:
    """A statement's error. Make it where that is raised."""

    def __init__(self, error: Exception) -> None:
        self.error = error
        self._futures = _pending_futures()  # asyncio doesn't list them once they have ended

    def is_unhandled(self) -> bool:
        return _has_ended_a_thread(self.error) or any(map(self._is_lost_in, self._futures))

    def _is_lost_in(self, future: asyncio.Future[Any]) -> bool:
        # asyncio uses this flag for "exception was never retrieved". Asking would clear it.
        if not getattr(future, "_log_traceback", False):
            return False
        return _leads_to(getattr(future, "_exception", None), self.error)


def _pending_futures() -> list[asyncio.Future[Any]]:
    """Return all that may receive an error which is raised now."""
    try:
        tasks, present = asyncio.all_tasks(), asyncio.current_task()
    except RuntimeError:  # this thread has no event loop
        return []
    # The future of a gather is no task. Only the callback that it has given to its parts knows it.
    callbacks = [callback for callback, _ in getattr(present, "_callbacks", None) or ()]
    closures = [inspect.getclosurevars(c).nonlocals for c in callbacks if _is_of_gather(c)]
    gathers = [value for names in closures for value in names.values() if asyncio.isfuture(value)]
    return [*tasks, *gathers]


def _is_of_gather(callback: object) -> bool:
    return inspect.isfunction(callback) and callback.__qualname__.startswith("gather.")


def _has_ended_a_thread(error: BaseException) -> bool:
    for catcher, _ in traceback.walk_tb(error.__traceback__):
        return catcher.f_globals.get("__name__") in _THREAD_RUNNERS
    return False


def _leads_to(outer: BaseException | None, error: BaseException) -> bool:
    for _ in range(_MOST_CAUSES):
        if outer is None or outer is error:
            break
        outer = outer.__cause__ or outer.__context__
    return outer is error
