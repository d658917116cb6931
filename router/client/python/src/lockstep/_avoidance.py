"""Remembers what has failed, so that the client leaves it alone for a while."""

from __future__ import annotations

import time
from collections.abc import Hashable


class Avoidance:
    """Has no lock: a lost update costs one more try."""

    def __init__(self, first: float, longest: float) -> None:
        self._first = first
        self._longest = longest
        self._avoided: dict[Hashable, tuple[float, float]] = {}  # until when, and for how long
        self.longest_silence = 1.0
        self._silent_since: dict[Hashable, float] = {}

    def avoids(self, server: Hashable) -> bool:
        avoided = self._avoided.get(server)
        return avoided is not None and avoided[0] > time.monotonic()

    def tried(self, server: Hashable, *, worked: bool) -> None:
        """Avoid a server for twice as long after each failure."""
        if self.avoids(server):
            return  # concurrent failures count as one
        _, length = self._avoided.pop(server, (0.0, 0.0))
        if not worked:
            length = min(max(2 * length, self._first), self._longest)
            self._avoided[server] = (time.monotonic() + length, length)

    def timed_out(self, server: Hashable, waited: float) -> None:
        """Only a long silence is a failure, because a healthy server misses short deadlines too."""
        now = time.monotonic()
        if now - self._silent_since.setdefault(server, now - waited) >= self.longest_silence:
            self.tried(server, worked=False)

    def heard(self, server: Hashable) -> None:
        """End a server's silence."""
        self._silent_since.pop(server, None)
