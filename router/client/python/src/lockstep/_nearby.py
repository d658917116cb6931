"""Chooses nearby servers for reads.

It learns only from the answers to reads, so it needs no rights, requests or timers of its own.
"""

from __future__ import annotations

import re
import time
from asyncio import CancelledError
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, NamedTuple

from ._avoidance import Avoidance
from ._errors import Problem
from ._primaries import FIRST_AVOIDANCE, LONGEST_AVOIDANCE, MAX_GROUPS
from ._retry import Failure, Request

# The requests that any copy answers. It captures the group and the route.
_READ_ROUTE = re.compile(
    r"(?:GET|POST) /v1/groups/([^/]+)/"
    r"(query$|sql$|changes$|tables/[^/]+/rows$|topics/[^/]+$|files(?:/|$))"
)


class Read(NamedTuple):
    """What reads have in common that a node refuses for the same reasons."""

    group: str
    route: str
    consistency: str


def _needs_present(route: str, query: Mapping[str, Any]) -> bool:
    """Report whether a feed ends or begins at the present.

    That would be the present of a nearby copy, which may be far behind, and a feed has no
    consistency that could demand more.
    """
    if route != "changes" and not route.startswith("topics/"):
        return False
    now = query.get("offset") is None and query.get("from") in (None, "", "now", "end")
    return now or query.get("follow") in (False, "false")


class Nearby:
    """Has no lock: these are only hints, so a lost update costs one attempt."""

    def __init__(self, servers: Sequence[int]) -> None:
        self.servers = servers
        self._start: dict[str, int] = {}  # by group: the place in `servers` of the one to ask first
        self._silent = Avoidance(FIRST_AVOIDANCE, LONGEST_AVOIDANCE)
        # A refusal says nothing about other reads: a node without a majority serves local ones.
        self._refusing: dict[Read, Avoidance] = {}

    def read_of(self, request: Request) -> Read | None:
        if not self.servers or request.write:
            return None
        match = _READ_ROUTE.match(f"{request.method} {request.path}")
        if not match or _needs_present(match[2], request.query):
            return None
        return Read(match[1], match[2], str(request.query.get("consistency") or ""))

    def order(self, read: Read, usual: Sequence[int]) -> list[int]:
        """Put the nearby servers first, and those that are avoided last."""
        start, refusing = self._start.get(read.group, 0), self._refusing.get(read)
        near = [*self.servers[start:], *self.servers[:start]]
        avoided = [n for n in near if self._silent.avoids(n) or (refusing and refusing.avoids(n))]
        return [n for n in near if n not in avoided] + [n for n in usual if n not in near] + avoided

    def cutoff(
        self, request: Request, order: Sequence[int], attempt: int, deadline: float
    ) -> float | None:
        """Return when to give up a statement, so that a frozen server leaves time to the next."""
        if request.long and attempt + 1 < len(order) and self._prefers(request, order[attempt]):
            return (time.monotonic() + deadline) / 2
        return None

    @contextmanager
    def asking(self, request: Request, server: int) -> Iterator[None]:
        sent = time.monotonic()
        try:
            yield
        except CancelledError:
            self.gave_up(request, server, sent)
            raise

    def gave_up(self, request: Request, server: int, sent: float) -> None:
        """Record a caller that gives up. Its own timeout may be shorter than that of an attempt."""
        if self._prefers(request, server):
            self._silent.timed_out(server, time.monotonic() - sent)

    def _prefers(self, request: Request, server: int) -> bool:
        return server in self.servers and self.read_of(request) is not None

    def answered(self, read: Read, server: int, *, forwarded: bool) -> None:
        """Record an answer or a final refusal."""
        self._silent.heard(server)
        self._silent.tried(server, worked=True)
        if refusing := self._refusing.get(read):
            refusing.tried(server, worked=True)
        if forwarded:  # it may have no copy, and the next one may
            self._move_on(read.group, server)

    def failed(self, read: Read, server: int, failure: Failure) -> None:
        """Record a failure that another attempt may solve."""
        avoidance = self._silent
        if isinstance(failure, Problem):
            self._silent.heard(server)
            if failure.code == "unauthenticated":
                return  # a feed's session has expired
            if len(self._refusing) >= MAX_GROUPS:
                self._refusing.clear()
            fresh = Avoidance(FIRST_AVOIDANCE, LONGEST_AVOIDANCE)
            avoidance = self._refusing.setdefault(read, fresh)
        avoidance.tried(server, worked=False)
        self._move_on(read.group, server)

    def _move_on(self, group: str, server: int) -> None:
        if len(self._start) >= MAX_GROUPS:
            self._start.clear()
        self._start[group] = self.servers.index(server) + 1
