"""Sends a file in parts under one key. Nodes skip the bytes that they have, so parts can repeat."""

from __future__ import annotations

import hashlib
import inspect
import time
from collections.abc import AsyncIterable, Awaitable, Callable, Iterable
from dataclasses import replace
from typing import Any, Protocol

from ._answers import FileInfo, file_info
from ._core import Core
from ._errors import LockstepError
from ._retry import Request
from ._runtime import Runtime
from ._values import Duration

# Nodes store pieces of this size, so every part but the last is a multiple of it.
_LEAST_PART = 256 << 10
_MOST_PART = 4 << 20
_END = object()


class Readable(Protocol):
    def read(self, size: int, /) -> bytes | Awaitable[bytes]: ...


FileContent = (
    str | bytes | bytearray | memoryview | Readable | Iterable[bytes] | AsyncIterable[bytes]
)


def _source(runtime: Runtime, content: Any) -> Callable[[], Awaitable[object]]:
    """Return a function that gets the next chunk, or _END. It never blocks the event loop."""

    async def read() -> object:
        if inspect.iscoroutinefunction(content.read):
            data = content.read(_LEAST_PART)
        else:
            data = await runtime.offload(lambda: content.read(_LEAST_PART), None)
        data = await data if inspect.isawaitable(data) else data
        return _END if isinstance(data, bytes | bytearray) and not data else data

    if hasattr(content, "read"):
        return read
    if isinstance(content, AsyncIterable):
        stream = aiter(content)
        return lambda: anext(stream, _END)
    if isinstance(content, Iterable):
        chunks = iter(content)
        return lambda: runtime.offload(lambda: next(chunks, _END), None)
    raise TypeError(
        f"a file's content can't be a {type(content).__name__}: "
        "use text, bytes, a file that is open in binary mode, or an iterable of bytes"
    )


class _Parts:
    """Cuts content into parts. It reads ahead, to know which is the last."""

    def __init__(self, runtime: Runtime, content: FileContent) -> None:
        self.total: int | None = None  # the size, if it is known in advance
        self._rest = memoryview(b"")
        self._more = None
        if isinstance(content, str):
            content = content.encode()
        if isinstance(content, bytes | bytearray | memoryview):
            self._rest = memoryview(content).cast("B")
            self.total = len(self._rest)
        else:
            self._more = _source(runtime, content)

    async def next(self, size: int) -> tuple[bytes, bool]:
        """Return a part, and whether it is the last."""
        part = bytearray()
        while await self._has_more():
            if len(part) == size:
                return bytes(part), False
            room = size - len(part)
            part += self._rest[:room]
            self._rest = self._rest[room:]
        return bytes(part), True

    async def _has_more(self) -> bool:
        while not self._rest:
            chunk = await self._more() if self._more else _END
            if chunk is _END:
                return False
            if not isinstance(chunk, bytes | bytearray | memoryview):
                raise TypeError(
                    f"the content must consist of bytes, but it has a {type(chunk).__name__}: "
                    "open files in binary and blocking mode"
                )
            self._rest = memoryview(bytes(chunk))  # the source may reuse its buffer
        return True


def _next_size(size: int, took: float, attempt: float) -> int:
    """Aim at a fifth of an attempt's time, so that a slow connection doesn't look dead."""
    fitting = min(size * attempt / 5 / max(took, 0.001), 4 * size, _MOST_PART)
    return max(int(fitting) // _LEAST_PART, 1) * _LEAST_PART


async def upload(
    core: Core, common: Request, content: FileContent, sha256: str | None, timeout: Duration | None
) -> FileInfo:
    """Store a file. `common` has what all requests share."""
    attempt = min(core.patience.attempt, core.deadline(timeout) - time.monotonic())
    parts, digest = _Parts(core.runtime, content), hashlib.sha256()
    first, size = 0, _LEAST_PART
    while True:
        body, last = await parts.next(size)
        digest.update(body)
        end = first + len(body)
        request = replace(common, body=body, write=last)
        if first or not last:
            span = f"bytes {first}-{end - 1}/{end if last else parts.total or '*'}"
            request.headers = {**common.headers, "Content-Range": span}
        if last:
            expected = digest.hexdigest() if sha256 is None else sha256
            request.query = {**common.query, "sha256": expected}
            return file_info(await core.json(request, "sha256", timeout))
        began = time.monotonic()
        try:
            # If the id has stored a file already, the last part finds out whether it is this one.
            await core.json(request, "path", timeout)
        except LockstepError as error:
            error.outcome = "not_applied"  # only the last part changes the file
            raise
        first, size = end, _next_size(size, time.monotonic() - began, attempt)
