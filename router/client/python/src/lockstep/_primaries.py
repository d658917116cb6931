"""Remembers which configured server is each group's primary. Asking it first saves a hop."""

from __future__ import annotations

from ._avoidance import Avoidance

# The nodes need about as long to replace a frozen primary.
SHORTCUT_PATIENCE = 0.2
FIRST_AVOIDANCE = 5.0
LONGEST_AVOIDANCE = 600.0
MAX_GROUPS = 16_384


class Primaries:
    """Has no lock: these are only hints, so a lost update costs one hop."""

    def __init__(self) -> None:
        self._by_group: dict[str, int] = {}
        self._avoidance = Avoidance(FIRST_AVOIDANCE, LONGEST_AVOIDANCE)

    def of(self, group: str) -> int | None:
        server = self._by_group.get(group)
        if server is None or self._avoidance.avoids(server):
            return None
        return server

    def set(self, group: str, server: int | None) -> None:
        if server is None:
            self._by_group.pop(group, None)
            return
        if len(self._by_group) >= MAX_GROUPS:
            self._by_group.clear()
        self._by_group[group] = server

    def tried(self, server: int, *, answered: bool) -> None:
        """Avoid a server for longer after each failure, because it may be out of our reach."""
        self._avoidance.tried(server, worked=answered)
