"""The lines of a batch and of its answer."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from itertools import starmap
from json.encoder import encode_basestring as _quote
from typing import Any

from ._address import Route
from ._errors import Broken, Problem, excerpt, foreign, refusal, refused_at
from ._http import is_header
from ._retry import Failure
from ._values import encode, present

# Each line has its own value of these headers, in a member.
_MEMBERS = {"Traceparent": "traceparent", "Tracestate": "tracestate", "X-Request-Id": "request_id"}
# These would mean something else for a batch than for one call.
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
        self._end = b"," + encode(own)[1:] if own and self.can_share else b"}"
        self.overhead = len(self.line(b"", 1e9))  # what a line adds to its members

    def line(self, members: bytes, timeout: float) -> bytes:
        """The members' values must be encoded as by `encode`, which writes no line break."""
        return b'{%b,"timeout":%.3f%b\n' % (members, timeout, self._end)


def row_members(table: str, key: Sequence[str], freshness: Mapping[str, Any]) -> bytes:
    # `encode` would take several times as long.
    row = f'"row":{{"table":{_quote(table)},"key":[{",".join(map(_quote, key))}]}}'
    return row.encode() + _more(freshness)


def query_members(document: bytes, freshness: Mapping[str, Any]) -> bytes:
    return b'"query":' + document + _more(freshness)


def _more(members: Mapping[str, Any]) -> bytes:
    given = members and present(members)
    return b"," + encode(given)[1:-1] if given else b""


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


def knows_no_reads(route: Route, line: Mapping[str, Any]) -> bool:
    """Report whether a refusal comes from an earlier version. It names the line's first member."""
    failure = failure_of(route, line)
    return isinstance(failure, Problem) and any(refused_at(failure, p) for p in ("/row", "/query"))


def needs_single(line: Mapping[str, Any], query: Mapping[str, Any]) -> bool:
    """Report whether only a single request can give a read its answer or its proper error.

    The node may have refused the form of the line, which the caller hasn't written. Or it has
    forwarded the read to an earlier version, which ignores at_revision.
    """
    wanted = query.get("at_revision")
    return bool(line["status"] == 400 or (wanted and line.get("revision", wanted) != wanted))


def failure_of(route: Route, line: Mapping[str, Any]) -> Failure:
    """Treat a line that has no outcome like the same answer to a single request."""
    status, body = line["status"], json.dumps(line["body"]).encode()
    if status // 100 == 2:
        return foreign(str(route), body)
    return refusal(route.server.url, str(route), status, str(line.get("retry_after", "")), body)
