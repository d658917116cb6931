"""Follows the change feed or a topic, and continues on another server after a failure."""

from __future__ import annotations

import time
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal, Protocol

from ._answers import Document, shaped
from ._core import Core
from ._errors import Broken, Problem, Unavailable, problem_from
from ._handlers import finish_callback, refuse_unrunnable
from ._http import parse_object
from ._retry import FIRST_PAUSE, LONGEST_PAUSE, NDJSON, Request, jitter
from ._runtime import Runtime
from ._values import Shape, parse_timestamp

_HEARTBEAT = 10.0  # a quiet feed may send nothing for this long, not even the head of its answer
_SILENCE = 3 * _HEARTBEAT
# A proxy may make the death of a node look like a regular end. So we ask for a last line.
_HEADERS = {"Accept": NDJSON, "Lockstep-End": "true"}


@dataclass(frozen=True)
class Change:
    """A transaction's change of a row."""

    table: str
    op: Literal["insert", "update", "delete"]
    key: Any
    old: Any
    new: Any
    renamed_from: str | None


@dataclass(frozen=True)
class Emitted:
    """A message that a transaction emitted."""

    topic: str
    value: Any


@dataclass(frozen=True)
class SchemaNotice:
    """What a schema change did to a table, to one of its columns, or to a topic."""

    op: Literal["dropped", "created", "restored", "converted"]
    table: str | None
    column: str | None
    topic: str | None


@dataclass(frozen=True)
class Event:
    """The effects of a committed transaction. To continue later, store its revision.

    The event of a schema change only has `schema`. A copy of the rows that it names is out of date.
    """

    revision: int
    id: str
    time: datetime
    changes: list[Change]
    emitted: list[Emitted]
    raw: Document = field(repr=False, compare=False)
    schema: list[SchemaNotice] = field(default_factory=list)


def event_of(raw: Document, shapes: Mapping[str, Shape]) -> Event:
    changes = []
    for change in raw.get("changes") or ():
        table, op = change["table"], change["op"]
        old, new = (shaped(shapes.get(table), change.get(side)) for side in ("old", "new"))
        changes.append(Change(table, op, change["key"], old, new, change.get("renamed_from")))
    emitted = [Emitted(m["topic"], m.get("value")) for m in raw.get("emitted") or ()]
    schema = [
        SchemaNotice(n["op"], n.get("table"), n.get("column"), n.get("topic"))
        for n in raw.get("schema") or ()
    ]
    at = parse_timestamp(raw["time"])
    return Event(raw["revision"], raw["id"], at, changes, emitted, raw, schema)


def names(option: str, given: Sequence[str] | None) -> str | None:
    if given is not None and (isinstance(given, str) or not given):
        raise ValueError(f"{option} is {given!r}: give a list with at least one name")
    return None if given is None else ",".join(given)


class Position(Protocol):
    """Knows where a feed continues."""

    query: dict[str, Any]

    async def advance(self, line: Document) -> bool:
        """Move past a line. Return false if the feed is complete with it."""

    def may_end(self) -> bool:
        """Report whether a regular end of the answer completes the feed."""


class _News:
    """Calls a program's function only with news, because every server reports the same again."""

    def __init__(self, runtime: Runtime, callback: Callable[..., object] | None) -> None:
        refuse_unrunnable(callback, runtime.blocking)
        self._runtime = runtime
        self._callback = callback
        self._last: tuple[object, ...] | None = None

    async def tell(self, *report: object) -> None:
        if self._callback and report != self._last:
            self._last = report
            await finish_callback(self._runtime, self._callback(*report))


class ChangesPosition:
    def __init__(
        self,
        runtime: Runtime,
        query: dict[str, Any],
        on_shown: Callable[[list[str], bool], object] | None,
        on_lacks: Callable[[list[str]], object] | None,
    ) -> None:
        self.query = query
        self._shown = _News(runtime, on_shown)
        self._lacks = _News(runtime, on_lacks)
        self._searched = False

    async def advance(self, line: Document) -> bool:
        if "tables" in line:
            await self._shown.tell(line["tables"], bool(line.get("messages")))
        if "lacks" in line:
            await self._lacks.tell(line["lacks"])
        from_now = self.query["from"] is None  # then there is nothing to search
        self.query["from"] = line.get("revision", 0)
        self._searched = not line.get("id")  # also true for the heartbeat of a long search
        return not (from_now and self.may_end())

    def may_end(self) -> bool:
        return self._searched and not self.query["follow"]


class TopicPosition:
    def __init__(self, query: dict[str, Any]) -> None:
        self.query = query

    async def advance(self, line: Document) -> bool:
        if line.get("id"):
            self.query |= {"from": None, "offset": line["offset"] + 1}
        return True

    def may_end(self) -> bool:
        return not self.query["follow"]


async def follow_feed(core: Core, path: str, position: Position) -> AsyncGenerator[Document, None]:
    """Yield each line that has an id, once. The others are heartbeats."""
    pause, progress, begun = FIRST_PAUSE, time.monotonic(), False
    while True:
        request = Request("GET", path, position.query, headers=_HEADERS, wait=_HEARTBEAT)
        try:
            connection = await core.open(request, None)
        except (Unavailable, Problem) as outage:
            if position.query["follow"]:
                progress = time.monotonic()
            # If the feed has never begun, the addresses may be wrong.
            if not (begun and outage.retryable) or time.monotonic() - progress > core.patience.call:
                raise
            await core.runtime.sleep(jitter(LONGEST_PAUSE))
            continue
        route, begun = connection.route, True
        promised = "lockstep-end" in connection.headers
        try:
            while data := await connection.read_line(time.monotonic() + _SILENCE):
                line = parse_object(route, data)
                if line.get("code"):
                    raise problem_from(line, route.server.url)
                if promised and line == {"complete": True}:
                    return
                before = dict(position.query)
                if not await position.advance(line):
                    return
                if line.get("id"):
                    yield line
                if position.query["follow"] or position.query != before:
                    pause, progress = FIRST_PAUSE, time.monotonic()
            if position.may_end() and not promised:
                return
            raise Broken(f"{route}: the server ended the feed")
        except (Broken, Problem) as failure:
            if core.renews and isinstance(failure, Problem) and failure.code == "unauthenticated":
                # A session has expired. The next request has a new token, or is refused for good.
                failure.retryable, progress = True, time.monotonic()
            tries = core.tries(request)
            tries.attempts = 1
            # Without this limit, servers that only send what we can't read would hang the caller.
            stuck = pause == LONGEST_PAUSE and time.monotonic() - progress > core.patience.call
            if not tries.note(failure) or stuck:
                raise tries.error() from failure.__cause__
            core.retrying(route, failure)
            core.pass_over(request, route, failure)
        finally:
            connection.tcp.close()
        await core.runtime.sleep(jitter(pause))
        pause = min(2 * pause, LONGEST_PAUSE)
