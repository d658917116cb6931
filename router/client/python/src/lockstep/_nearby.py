"""Chooses nearby servers for reads.

It learns only from the answers to reads, so it needs no rights, requests or timers of its own.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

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
        return match and Read(match[1], match[2], str(request.query.get("consistency") or ""))

    def order(self, read: Read, usual: Sequence[int]) -> list[int]:
        """Put the nearby servers first, and those that are avoided last."""
        start, refusing = self._start.get(read.group, 0), self._refusing.get(read)
        near = [*self.servers[start:], *self.servers[:start]]
        avoided = [n for n in near if self._silent.avoids(n) or (refusing and refusing.avoids(n))]
        return [n for n in near if n not in avoided] + [n for n in usual if n not in near] + avoided

    def answered(self, read: Read, server: int, *, forwarded: bool) -> None:
        """Record an answer or a final refusal."""
        self._silent.tried(server, worked=True)
        if refusing := self._refusing.get(read):
            refusing.tried(server, worked=True)
        if forwarded:  # it may have no copy, and the next one may
            self._move_on(read.group, server)

    def failed(self, read: Read, server: int, failure: Failure) -> None:
        """Record a failure that another attempt may solve."""
        avoidance = self._silent
        if isinstance(failure, Problem):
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
