"""The lines of a batch and of its answer."""

from __future__ import annotations

import json
from collections.abc import Mapping
from itertools import starmap
from typing import Any

from ._address import Route
from ._errors import Broken, excerpt, foreign, refusal
from ._http import is_header
from ._retry import Failure
from ._values import encode

# Each line has its own value of these headers, in a member.
_MEMBERS = {"Traceparent": "traceparent", "Tracestate": "tracestate", "X-Request-Id": "request_id"}
# These would mean something else for a batch than for one transaction.
_UNSHARED = ("Idempotency-Key", "Content-Type", "Content-Encoding")

_decode = json.JSONDecoder().raw_decode


class LineForm:
    """Divides a call's headers between its batch and its line."""

    def __init__(self, headers: Mapping[str, str]) -> None:
        self.headers = headers
        shared = {name.title(): value for name, value in headers.items()}
        own = {member: shared.pop(name) for name, member in _MEMBERS.items() if name in shared}
        self.shared = frozenset(shared.items())
        # An invalid header must fail its own call, and a single request does that.
        valid = all(starmap(is_header, headers.items()))
        self.can_share = valid and shared.keys().isdisjoint(_UNSHARED)
        self._start = encode(own)[:-1] + b"," if own and self.can_share else b"{"
        self.overhead = len(self.line(b"", 1e9))  # what a line adds to its document

    def line(self, document: bytes, timeout: float) -> bytes:
        """The document must come from `encode`, so that it is one value without a line break."""
        return b'%b"timeout":%.3f,"transaction":%b}\n' % (self._start, timeout, document)


def parse_line(route: Route, line: bytes) -> dict[str, Any]:
    """Return a line of an answer. It has an `index`, a `status` and a `body`."""
    try:
        text = line.decode().strip()
        answer: dict[str, Any]
        answer, end = _decode(text)
        numbered = type(answer["index"]) is type(answer["status"]) is int
        if numbered and "body" in answer and end == len(text):
            return answer
    except (ValueError, LookupError, TypeError, RecursionError):
        pass
    raise Broken(f"{route}: the answer to a batch has a damaged line: {excerpt(line)}")


def failure_of(route: Route, line: Mapping[str, Any]) -> Failure:
    """Treat a line that has no outcome like the same answer to a single request."""
    status, body = line["status"], json.dumps(line["body"]).encode()
    if status // 100 == 2:
        return foreign(str(route), body)
    return refusal(route.server.url, str(route), status, str(line.get("retry_after", "")), body)
