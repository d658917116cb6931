"""Sends a file in parts under one key. Nodes skip the bytes that they have, so parts can repeat."""

from __future__ import annotations

import hashlib
import inspect
import time
from collections.abc import AsyncIterable, Awaitable, Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Any, Protocol

from ._answers import FileInfo, file_info
from ._core import Core
from ._errors import LockstepError, Problem, over_proxy_limit
from ._retry import Request
from ._runtime import Runtime
from ._source import watch
from ._values import Duration

# Nodes store pieces of this size, so parts are multiples of it if the caller's limit allows.
_LEAST_PART = 256 << 10
_MOST_PART = 4 << 20
_LEAST_PROXY_PART = 1 << 10  # below it, a proxy's refusal doesn't lead to smaller parts
_END = object()
# A failed upload delays its error by at most this many seconds, to free its room.
_CANCEL_TIME = 2.0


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


def _wrong_size(what: str) -> LockstepError:
    detail = f"{what}, so nothing was stored: open the source again, and repeat the call"
    return LockstepError(detail, code="upload_conflict", outcome="not_applied")


class _Parts:
    """Cuts content into parts. It reads ahead, to know which is the last."""

    def __init__(self, runtime: Runtime, content: FileContent, total: int | None) -> None:
        self.total = total  # the size, if it is known in advance
        self.began = False  # a part was returned that is not the last
        self.digest = hashlib.sha256()  # of all that was read
        self._count = self._hashed = 0
        self._again: list[memoryview] = []  # what follows the rest, in reverse order
        self._missing = watch(content)
        self._rest = memoryview(b"")
        self._more = None
        if isinstance(content, str):
            content = content.encode()
        if isinstance(content, bytes | bytearray | memoryview):
            self._rest = memoryview(content).cast("B")
            self.total = len(self._rest) if total is None else total
        else:
            self._more = _source(runtime, content)

    async def next(self, size: int) -> tuple[bytes, bool]:
        """Return a part, and whether it is the last."""
        part = bytearray()
        while (more := await self._has_more()) and len(part) < size:
            room = size - len(part)
            part += self._rest[:room]
            self._rest = self._rest[room:]
        self.digest.update(memoryview(part)[self._hashed - self._count :])
        self._count += len(part)
        self._hashed = max(self._hashed, self._count)
        self._check_size(more)
        self.began |= more
        return bytes(part), not more

    def put_back(self, part: bytes) -> None:
        """Make the part that was returned last the beginning of the rest."""
        self._again.append(self._rest)
        self._rest = memoryview(part)
        self._count -= len(part)

    def _check_size(self, more: bool) -> None:
        if self.total is not None and (
            self._count >= self.total if more else self._count != self.total
        ):
            has = "more" if more else self._count
            raise _wrong_size(f"the content should have {self.total} bytes, but it has {has}")
        if not more and (missing := self._missing()) > 0:
            raise _wrong_size(f"the source ended {missing} bytes early")

    async def _has_more(self) -> bool:
        while not self._rest:
            if self._again:
                self._rest = self._again.pop()
                continue
            chunk = await self._more() if self._more else _END
            if chunk is _END:
                self._more = None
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


def _fitting(limit: object, otherwise: int) -> int:
    """Return the size of the parts under a caller's limit, in whole pieces if possible."""
    if not isinstance(limit, int) or limit < 1:
        return otherwise
    return limit // _LEAST_PART * _LEAST_PART or limit


def _shorter(error: LockstepError, sent: int) -> int:
    """Return a size that may pass if a limit has refused a body, or else 0."""
    if over_proxy_limit(error) and sent > _LEAST_PROXY_PART:
        return _fitting(sent // 2, 0)
    raw = error.raw if isinstance(error, Problem) else {}
    if error.code != "too_large" or raw.get("limit") != "max_bytes":
        return 0
    size = _fitting(raw.get("max_bytes", sent // 2), 0)  # older nodes don't name the limit
    return size if size < sent else 0


async def upload(
    core: Core,
    common: Request,
    content: FileContent,
    *,
    size: int | None,
    sha256: str | None,
    timeout: Duration | None,
    cancel: Request | None,
) -> FileInfo:
    """Store a file. `common` has what all requests share, and `cancel` follows a failure."""
    parts = _Parts(core.runtime, content, size)
    try:
        return await _send(core, common, parts, sha256, timeout)
    except GeneratorExit:  # the coroutine may not wait any more
        raise
    except BaseException as error:
        # After an unknown outcome, the caller repeats the upload under the error's id.
        in_doubt = isinstance(error, LockstepError) and (error.outcome, error.id) == (
            "unknown",
            common.id,
        )
        if cancel and parts.began and not in_doubt:
            with suppress(Exception):  # the upload then expires
                await core.json(cancel, "status", _CANCEL_TIME)
        raise


async def _send(
    core: Core, common: Request, parts: _Parts, sha256: str | None, timeout: Duration | None
) -> FileInfo:
    attempt = min(core.patience.attempt, core.deadline(timeout) - time.monotonic())
    first, size, most = 0, _LEAST_PART, _MOST_PART
    doubt = False  # an attempt before a refusal may have passed, if the limit was lowered meanwhile
    while True:
        body, last = await parts.next(min(size, most))
        end = first + len(body)
        request = replace(common, body=body, write=last)
        if first or not last:
            span = f"bytes {first}-{end - 1}/{end if last else parts.total or '*'}"
            request.headers = {**common.headers, "Content-Range": span}
        if last:
            expected = parts.digest.hexdigest() if sha256 is None else sha256
            request.query = {**common.query, "sha256": expected}
        began = time.monotonic()
        try:
            if last:
                return file_info(await core.json(request, "sha256", timeout))
            # If the id has stored a file already, the last part finds out whether it is this one.
            answer = await core.json(request, "path", timeout)
            most = min(most, _fitting(answer.get("max_bytes"), most))
        except LockstepError as error:
            if not last:
                error.outcome = "not_applied"  # only the last part changes the file
            if doubt and not (isinstance(error, Problem) and error.revision):
                error.outcome, error.id = "unknown", common.id
            if not (most := _shorter(error, len(body))):
                raise
            doubt = error.outcome == "unknown"
            parts.put_back(body)
            continue
        first, size = end, _next_size(size, time.monotonic() - began, attempt)
