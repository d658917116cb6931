"""Reads a file, and continues on another node after a failure."""

from __future__ import annotations

import hashlib
import re
import time
from contextlib import suppress
from dataclasses import replace
from email.utils import parsedate_to_datetime

from ._answers import FileInfo, optional_time
from ._core import Core
from ._errors import Broken, LockstepError, Problem, Unavailable
from ._http import Connection
from ._retry import FIRST_PAUSE, LONGEST_PAUSE, Request, jitter
from ._values import Duration, positive


def _failure(code: str, detail: str) -> LockstepError:
    return LockstepError(detail, code=code, outcome="not_applied")


def _unexpected(connection: Connection, what: str) -> LockstepError:
    detail = f"{connection.route} sent {what}: a proxy must pass files and ranges on unchanged"
    return _failure("unexpected_answer", detail)


def _described(connection: Connection, path: str, first: int) -> FileInfo:
    """Read the headers of an answer that must begin at `first`."""
    headers = connection.headers
    span = re.fullmatch(r"bytes (\d+)-\d+/(\d+)", headers.get("content-range", ""))
    tag = re.search(r'"([0-9a-f]{64})"$', headers.get("etag", ""))
    wrong = _unexpected(connection, f"other headers than those of a file from byte {first} on")
    if not tag or first != (int(span[1]) if span else 0):
        raise wrong
    try:
        return FileInfo(
            path=path,
            size=int(span[2] if span else headers["content-length"]),
            sha256=tag[1],
            type=headers.get("content-type", "application/octet-stream"),
            revision=int(headers["lockstep-file-revision"]),
            modified=parsedate_to_datetime(headers["last-modified"]),
            expires=optional_time(headers.get("lockstep-file-expires")),
        )
    except (KeyError, ValueError) as error:
        raise wrong from error


class AsyncDownload:
    """A file's content, or a range of it. Enter it with `async with`, and iterate or `read`."""

    info: FileInfo
    """Describes the whole file."""

    def __init__(
        self,
        core: Core,
        request: Request,
        path: str,
        offset: int,
        length: int | None,
        timeout: Duration | None,
    ) -> None:
        if offset < 0 or (length is not None and length < 1):
            raise ValueError(f"offset is at least 0 and length at least 1, not {offset}, {length}")
        self._core, self._request, self._path = core, request, path
        self._timeout = core.patience.call if timeout is None else positive("timeout", timeout)
        self._offset, self._length = offset, length
        self._at = self._end = offset
        self._digest: hashlib._Hash | None = None
        self._connection: Connection | None = None
        self._rest = b""  # received, and not returned yet
        self._entered = self._readable = False

    async def __aenter__(self) -> AsyncDownload:
        if self._entered:
            raise RuntimeError("a download can be entered only once: call get again")
        self._entered = True
        deadline = time.monotonic() + self._timeout
        end = None if self._length is None else self._offset + self._length
        try:
            await self._open(self._ranged(end) if self._offset or end else self._request, deadline)
        except Problem as problem:
            if self._offset or problem.code != "range_not_satisfiable":
                raise
            await self._open(self._request, deadline)  # an empty file has no range
        self._end = min(end or self.info.size, self.info.size)
        if self._offset == 0 and self._end == self.info.size:
            self._digest = hashlib.sha256()
        self._readable = True
        return self

    async def __aexit__(self, *exception: object) -> None:
        self._readable = False
        self._release()

    def __aiter__(self) -> AsyncDownload:
        return self

    async def __anext__(self) -> bytes:
        if chunk := await self._next():
            return chunk
        raise StopAsyncIteration

    async def read(self, size: int | None = -1) -> bytes:
        """Return `size` bytes, or fewer at the end. Without `size`, return all the rest."""
        most = self._end if size is None or size < 0 else size
        data = bytearray()
        while chunk := await self._next():
            room = most - len(data)
            data += chunk[:room]
            if len(data) == most:
                self._rest = chunk[room:]
                break
        return bytes(data)

    async def _next(self) -> bytes:
        if not self._readable:
            raise RuntimeError("read a download within its `with`, and not after an error")
        chunk, self._rest = self._rest, b""
        if chunk or self._at == self._end:
            return chunk
        self._readable = False  # after an error or a cancellation, bytes may be missing
        chunk = await self._receive()
        self._at += len(chunk)
        if self._digest:
            self._digest.update(chunk)
            # A reader that counts bytes must not get all of a corrupt file.
            if self._at == self._end and (found := self._digest.hexdigest()) != self.info.sha256:
                detail = f"{self._path} arrived with the SHA-256 {found}, not {self.info.sha256}"
                raise _failure("checksum_mismatch", f"{detail}: discard it")
        self._readable = True
        return chunk

    async def _receive(self) -> bytes:
        core, pause = self._core, FIRST_PAUSE
        stall = self._timeout
        if len(core.routes) > 1:
            stall = min(stall / 2, core.patience.attempt)  # another node needs time too
        deadline = time.monotonic() + self._timeout
        while True:
            connection = self._connection or await self._resume(deadline)
            try:
                chunk = await connection.read(min(deadline, time.monotonic() + stall))
                if not chunk:
                    raise Broken(f"{connection.route}: the answer ended early")
                if len(chunk) > self._end - self._at:
                    raise _unexpected(connection, "more bytes than we asked for")
                if len(chunk) == self._end - self._at:
                    await self._finish(connection)
                return chunk
            except Broken as failure:
                self._release()
                if time.monotonic() + pause >= deadline:
                    detail = f"{self._path} made no progress at byte {self._at}: {failure}"
                    raise Unavailable(
                        detail, code="unavailable", outcome="not_applied", retryable=True
                    ) from failure
                core.retrying(connection.route, failure)
                core.pass_over(self._request, connection.route, failure)
            await core.runtime.sleep(jitter(pause))
            pause = min(2 * pause, LONGEST_PAUSE)

    async def _finish(self, connection: Connection) -> None:
        """Read the end of a body without waiting, so that the connection can be used again."""
        with suppress(Broken):
            await connection.read(time.monotonic())
        self._release()

    async def _resume(self, deadline: float) -> Connection:
        info, request = self.info, self._ranged(self._end)
        request.headers = {**request.headers, "If-Match": f'"{info.sha256}"'}
        if not request.query.get("at_revision"):
            # The hash fixes the content, so any copy will do that isn't older than the file.
            request.query = {"consistency": "session", "min_revision": info.revision}
        request.resumed = True
        self._connection = connection = await self._core.begin(request, deadline)
        if _described(connection, self._path, self._at).sha256 != info.sha256:
            raise _failure("changed", f"{self._path} was replaced during the download")
        return connection

    async def _open(self, request: Request, deadline: float) -> None:
        self._connection = await self._core.begin(request, deadline)
        try:
            self.info = _described(self._connection, self._path, self._at)
        except LockstepError:
            self._release()
            raise

    def _ranged(self, end: int | None) -> Request:
        span = f"bytes={self._at}-{'' if end is None else end - 1}"
        return replace(self._request, headers={**self._request.headers, "Range": span})

    def _release(self) -> None:
        connection, self._connection = self._connection, None
        if connection:
            self._core.pool.give_back(connection)
