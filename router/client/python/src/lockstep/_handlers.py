"""Calls functions of the program, and notices those that return without having done their work."""

from __future__ import annotations

import inspect
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from types import AsyncGeneratorType, GeneratorType
from typing import Any, TypeVar, cast

from ._runtime import Job, Runtime

T = TypeVar("T")
R = TypeVar("R")

_USE_ASYNC_CLIENT = "use AsyncClient, or a plain function"
_LAST_CALLBACK = 5.0  # how many seconds `Listener.end` waits


def refuse_unrunnable(function: object, blocking: bool) -> None:
    """Raise if calling the function would run none of its code."""
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError(f"{function!r} is a generator, which nothing would run: remove its yield")
    if blocking and inspect.iscoroutinefunction(function):
        raise TypeError(f"{function!r} is async: {_USE_ASYNC_CLIENT}")


async def call(function: Callable[[T], Awaitable[R] | R], argument: T) -> R:
    """Call a function that may be plain or async."""
    result = function(argument)
    return cast("R", await result if inspect.isawaitable(result) else result)


def _has_ended(work: object) -> bool:
    if isinstance(work, GeneratorType):
        return work.gi_frame is None
    if isinstance(work, AsyncGeneratorType):
        return work.ag_frame is None
    return inspect.iscoroutine(work) and work.cr_frame is None


async def finish(
    runtime: Runtime, result: object, is_data: Callable[[object], bool] = lambda _: False
) -> None:
    """Wait for the work that a function has returned, and raise if nothing would run it.

    `is_data` tells whether a generator or a map is only a value.
    """
    mistake: tuple[object, str] | None = None
    for part in result if isinstance(result, list | tuple) else [result]:
        if _has_ended(part):
            continue
        if isinstance(part, Future):
            # A thread only calls an async function, and doesn't run it.
            if inspect.iscoroutine(value := await runtime.offload(part.result, None)):
                await finish(runtime, value)
        elif inspect.iscoroutine(part):
            part.close()
            mistake = part, _USE_ASYNC_CLIENT if runtime.blocking else "await it"
        elif inspect.isawaitable(part):
            if runtime.blocking:
                mistake = part, _USE_ASYNC_CLIENT
            else:
                await part
        elif isinstance(part, GeneratorType | AsyncGeneratorType | map) and not is_data(part):
            mistake = part, "loop over it"
    if mistake:
        raise TypeError(f"the function returned {mistake[0]!r}, which never ran: {mistake[1]}")


async def complete(runtime: Runtime, function: Callable[[T], Awaitable[R]], argument: T) -> R:
    """Call a handler, and return only when all of its work is done."""
    result: R = await call(function, argument)
    await finish(runtime, result)
    for part in result if isinstance(result, list | tuple) else [result]:
        # Other iterators, such as a database's cursor, are usually the result of finished work.
        if isinstance(part, filter | enumerate | zip) or type(part).__module__ == "itertools":
            raise TypeError(f"the function returned {part!r}, which never ran: make it a list")
    return result


async def finish_callback(runtime: Runtime, result: object) -> None:
    """Like `finish`, for a function that may be plain or async."""
    if inspect.isawaitable(result) and not runtime.blocking:
        result = await result
    await finish(runtime, result)


class Listener:
    """A callback that is told of errors.

    An async one runs beside our work: it may wait for the very outage that it is told of.
    """

    def __init__(
        self,
        runtime: Runtime,
        function: Callable[..., object],
        failed: Callable[[Exception], object],
    ) -> None:
        refuse_unrunnable(function, runtime.blocking)
        self._runtime = runtime
        self._function = function
        self._failed = failed
        self._monitor = runtime.monitor()
        self._jobs: list[Job[None]] = []

    def tell(self, *arguments: Any) -> None:
        """Call the function. What fails after it has returned goes to `failed`."""
        if (result := self._function(*arguments)) is not None:
            with self._monitor:
                self._jobs = [job for job in self._jobs if not job.done]
                self._jobs.append(Job(self._runtime, self._monitor, self._finish(result)))

    async def _finish(self, result: object) -> None:
        try:
            await finish_callback(self._runtime, result)
        except Exception as error:
            self._failed(error)

    async def end(self) -> None:
        """Give the running calls some time, because the program may exit next."""
        deadline = time.monotonic() + _LAST_CALLBACK
        await self._monitor.until(lambda: all(job.done for job in self._jobs), deadline)
