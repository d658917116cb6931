"""HTTP/1.1 on one connection.

http.client can neither be used with asyncio nor read an answer while it still sends the request.
"""

from __future__ import annotations

import json
import re
import ssl
import zlib
from collections import deque
from collections.abc import Mapping
from typing import Any

from ._address import Route
from ._errors import Broken, Problem, foreign, problem_from
from ._wire import CHUNK, TCP, Wire

MAX_ANSWER = 64 << 20  # also of one line in a stream
GZIP = 16 + zlib.MAX_WBITS
_MAX_HEAD = 64 << 10
_STATUS = re.compile(r"HTTP/1\.([01]) (\d{3})(?: .*)?")
_LENGTH = re.compile("[0-9]{1,18}")
_CHUNK_SIZE = re.compile(b"[0-9a-fA-F]{1,15}")
_NAME = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+")
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")


def is_header(name: str, value: str) -> bool:
    return bool(_NAME.fullmatch(name)) and not _CONTROL.search(value)


def parse_object(route: Route, data: bytes, needs: str | None = None) -> dict[str, Any]:
    try:
        document = json.loads(data)
    except ValueError:
        document = None
    if not isinstance(document, dict) or (needs and needs not in document):
        raise foreign(str(route), data)
    return document


def head(method: str, target: str, headers: Mapping[str, str]) -> bytes:
    """Write the beginning of a request."""
    if not _NAME.fullmatch(method):
        raise ValueError(f"{method!r} is no HTTP method")
    lines = [f"{method} {target} HTTP/1.1"]
    for name, value in headers.items():
        if not is_header(name, value):
            raise ValueError(f"the header {name!r} has a line break or another invalid character")
        lines.append(f"{name}: {value}")
    return "\r\n".join([*lines, "", ""]).encode()


def chunk(data: bytes) -> bytes:
    """Frame a part of a body of unknown length. An empty part ends the body."""
    return b"%x\r\n%b\r\n" % (len(data), data)


class Failures:
    """Turns errors of the network into Broken, with the route and the fix. Use it in `with`."""

    def __init__(self, route: Route, *, sent: bool = True) -> None:
        self._route = route
        self._sent = sent

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is None or not isinstance(error, OSError | zlib.error):
            return
        route, sent = self._route, self._sent
        if isinstance(error, TimeoutError):
            raise Broken(f"{route}: no answer in time", sent=sent, timed_out=True) from error
        text = f"{route}: {error}"
        if isinstance(error, ssl.SSLCertVerificationError):
            text += ": give the file with the cluster's authority as ca=, and a name that it signed"
        elif (
            re.search("WRONG_VERSION_NUMBER|RECORD_LAYER_FAILURE|PACKET_LENGTH", text) and not sent
        ):
            text = f"{route}: the server doesn't use TLS: write its address with http://"
        elif re.search("ALERT.*(CERTIFICATE|UNKNOWN_CA)", getattr(error, "reason", None) or ""):
            # With TLS 1.3 this refusal arrives late, but the server has read no request.
            text += ": the server wants a certificate that its authority signed (cert= and key=)"
            sent = False
        raise Broken(text, sent=sent) from error


class Connection:
    """Sends one request at a time, and reads its answer piece by piece."""

    def __init__(self, route: Route, tcp: TCP) -> None:
        self.route = route
        self.tcp = tcp
        self.wire: Wire = tcp
        self.status = 0
        self.headers: dict[str, str] = {}  # with names in lower case
        self.keep = False  # whether another request may follow this answer
        self._failures = Failures(route)
        self._buffer = bytearray()
        self._chunked = False
        self._left: int | None = None  # of the body or its chunk; None: until the connection ends
        self._ended = True
        self._inflater: zlib._Decompress | None = None
        self._lines: deque[bytes] = deque()
        self._partial = bytearray()

    def is_idle(self) -> bool:
        """Report whether the last answer was read to its end, and allows another request."""
        return self.keep and self._ended and not self._buffer

    async def write(self, data: bytes, deadline: float | None) -> None:
        self.keep = False  # until the answer says otherwise
        with self._failures:
            await self.wire.write(data, deadline)

    async def read_head(self, deadline: float | None, *, has_body: bool = True) -> None:
        self.keep, self._ended = False, False
        with self._failures:
            version = await self._read_status(deadline)
            while self.status < 200:
                version = await self._read_status(deadline)
            self._chunked = self.headers.get("transfer-encoding", "").lower() == "chunked"
            length = self.headers.get("content-length")
            if not has_body or self.status in (204, 304):
                self._chunked, length = False, "0"
            if length is not None and not _LENGTH.fullmatch(length):
                raise OSError(f"the answer has the length {length!r}")
            self._left = 0 if self._chunked else None if length is None else int(length)
            encoding = self.headers.get("content-encoding", "identity").lower()
            if encoding not in ("identity", "gzip"):
                raise OSError(f"the answer has the encoding {encoding!r}, which we didn't ask for")
        compressed = encoding == "gzip" and length != "0"
        self._inflater = zlib.decompressobj(GZIP) if compressed else None
        self._lines.clear()
        self._partial.clear()
        closes = "close" in self.headers.get("connection", "").lower()
        self.keep = version == "1" and not closes and self._left is not None

    async def _read_status(self, deadline: float | None) -> str:
        first, *lines = (await self._until(b"\r\n\r\n", deadline)).decode("latin-1").split("\r\n")
        status = _STATUS.fullmatch(first)
        if not status:
            raise OSError(f"the answer is not HTTP: {first[:80]!r}")
        self.status = int(status[2])
        fields = (line.partition(":") for line in lines)
        self.headers = {name.lower(): value.strip() for name, _, value in fields}
        return status[1]

    async def _until(self, end: bytes, deadline: float | None) -> bytes:
        while (at := self._buffer.find(end)) < 0:
            if len(self._buffer) > _MAX_HEAD:
                raise OSError(f"the answer has a head of more than {_MAX_HEAD} bytes")
            await self._fill(deadline)
        found = bytes(self._buffer[:at])
        del self._buffer[: at + len(end)]
        return found

    async def _fill(self, deadline: float | None) -> None:
        data = await self.wire.read(deadline)
        if not data:
            raise ConnectionError("the connection was closed before the answer was complete")
        self._buffer += data

    async def _next_chunk(self, deadline: float | None) -> int:
        # An empty line is the end of the previous chunk.
        line = await self._until(b"\r\n", deadline) or await self._until(b"\r\n", deadline)
        size = line.partition(b";")[0].strip()
        if not _CHUNK_SIZE.fullmatch(size):
            raise OSError(f"the answer has a chunk of the size {size[:20]!r}")
        if int(size, 16) == 0:
            while await self._until(b"\r\n", deadline):
                pass  # a trailer
        return int(size, 16)

    async def _read_raw(self, deadline: float | None) -> bytes:
        if self._left == 0 and self._chunked and not self._ended:
            self._left = await self._next_chunk(deadline)
        if self._left == 0:
            self._ended = True
            return b""
        if self._left is None and not self._buffer:
            return await self.wire.read(deadline)
        if not self._buffer:
            await self._fill(deadline)
        data = bytes(self._buffer[: self._left])
        del self._buffer[: len(data)]
        if self._left is not None:
            self._left -= len(data)
        return data

    async def read(self, deadline: float | None) -> bytes:
        """Return a piece of the body, or nothing at its end."""
        with self._failures:
            if not self._inflater:
                return await self._read_raw(deadline)
            # Pieces are limited, because a small input can expand a thousandfold.
            data = self._inflater.decompress(self._inflater.unconsumed_tail, CHUNK)
            while not data:
                raw = await self._read_raw(deadline)
                if not raw and self._inflater.eof:
                    break
                if not raw or self._inflater.eof:
                    raise OSError("the compressed answer doesn't end with its body")
                data = self._inflater.decompress(raw, CHUNK)
            return data

    async def read_body(self, deadline: float | None) -> bytes:
        body = bytearray()
        while data := await self.read(deadline):
            body += data
            if len(body) > MAX_ANSWER:
                raise self._too_large()
        return bytes(body)

    async def read_line(self, deadline: float | None) -> bytes | None:
        """Return the next line that isn't empty, or None at the regular end of the body."""
        if not self._lines:
            self._lines.extend(await self.read_lines(deadline))
        return self._lines.popleft() if self._lines else None

    async def read_lines(self, deadline: float | None) -> list[bytes]:
        """Return the next lines that aren't empty, or none at the regular end of the body."""
        while data := await self.read(deadline):
            if b"\n" in data:
                *lines, rest = (bytes(self._partial) + data).split(b"\n")
                self._partial[:] = rest
                if lines := list(filter(bytes.strip, lines)):
                    return lines
            else:
                self._partial += data
                if len(self._partial) > MAX_ANSWER:
                    raise self._too_large()
        if self._partial:
            raise Broken(f"{self.route}: the answer ended within a line")
        return []

    def _too_large(self) -> Problem:
        detail = f"the answer is larger than {MAX_ANSWER} bytes: ask for less at once"
        document = {"code": "too_large", "detail": detail}
        return problem_from(document, self.route.server.url, self.status)
