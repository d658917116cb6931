"""The retry rules: what follows a failed attempt, and what is known in the end."""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

from ._address import Route
from ._caller import Caller
from ._errors import Aborted, Broken, LockstepError, Problem, Unavailable, doubted

JSON = "application/json"
NDJSON = "application/x-ndjson"
FIRST_PAUSE = 0.02
LONGEST_PAUSE = 1.0
# We wait this much longer than the server, so that its answer with an outcome arrives in time.
ANSWER_GRACE = 0.25
# The time that must be left to try again after row_held.
_LEAST_HELD_ATTEMPT = 0.3

Failure = Problem | Broken


def jitter(pause: float) -> float:
    """Shorten a pause at random, so that clients that failed together don't return together."""
    return random.uniform(pause / 2, pause)


def server_time(left: float) -> float:
    """Return the time to give to the server if we wait for `left` seconds."""
    return max(left - min(ANSWER_GRACE, left / 10), 0.001)


def path(*names: str) -> str:
    """Return /v1/… with each name as one element."""
    for name in names:
        if name in ("", ".", ".."):
            raise ValueError(f"{name!r} can't be a name or an id")
    return "/v1/" + "/".join(quote(name, safe="") for name in names)


@dataclass(slots=True)
class Request:
    """A request, which may be sent several times."""

    method: str
    path: str
    query: Mapping[str, Any] = field(default_factory=dict)
    body: bytes | None = None
    headers: Mapping[str, str] = field(default_factory=dict)
    group: str | None = None  # whose primary is asked first
    id: str | None = None
    write: bool = False  # an unanswered attempt may have changed something
    long: bool = False  # one attempt may take all the remaining time
    sql: bool = False  # the answer may have results of SQL
    resumed: bool = False  # the addresses have worked, so refused connections are an outage
    wait: float = 0.0  # how long the server may hold the request on purpose
    exceeded: int = 0  # answers that the time of an attempt was too short
    json: bool = True  # an answer is unreadable unless it is a JSON object
    needs: str | None = None  # the same, unless it has this member
    caller: Caller | None = None  # of all its attempts, unless the credentials are fixed
    sent: Mapping[str, str] | None = field(default=None, repr=False)  # its last headers


@dataclass(frozen=True)
class Response:
    """A 2xx answer. The names of its headers are in lower case."""

    server: str
    status: int
    headers: Mapping[str, str]
    body: bytes
    json: Any = None
    """The parsed body, if it is JSON."""


@dataclass(frozen=True)
class Patience:
    """Limits in seconds. None means until the deadline."""

    call: float
    attempt: float
    dial: float | None
    quorum: float | None


class Tries:
    """What a call has learnt from its attempts."""

    def __init__(self, request: Request, routes: Sequence[Route], patience: Patience) -> None:
        self.request = request
        self._routes = routes
        self._patience = patience
        self.attempts = 0
        self.reached = request.resumed  # a server could be connected to
        self.ambiguous = False  # an attempt may have been applied
        self.final: LockstepError | None = None  # what `error` has returned
        self._last: Failure | None = None
        self._problem: Problem | None = None
        self._renewed = False
        self._advice = 0.0
        self._pause = FIRST_PAUSE

    def note(self, failure: Failure) -> bool:
        """Record a failed attempt, and report whether another one may succeed."""
        self._last = failure
        if isinstance(failure, Broken):
            self.reached |= failure.sent
            self.ambiguous |= failure.sent and self.request.write
            return True
        self.reached = True
        if failure.status == 401 and self._renews():
            self.ambiguous |= self.request.write and failure.outcome != "not_applied"
            return True
        self._problem = failure
        self._advice = max(self._advice, failure.retry_after)
        if failure.code == "deadline_exceeded":
            self.request.exceeded += 1
        again = failure.retryable and not isinstance(failure, Aborted)
        self.ambiguous |= again and self.request.write and failure.outcome != "not_applied"
        return again

    def _renews(self) -> bool:
        """Only one new token gets an attempt, because a function may make useless ones for ever."""
        caller, sent = self.request.caller, self.request.sent
        first = not self._renewed
        self._renewed = True
        return caller is not None and sent is not None and caller.renew(sent) and first

    def is_hopeless(self, elapsed: float) -> bool:
        """Report whether patience has run out while nothing can have been applied."""
        if self.ambiguous or self.attempts < len(self._routes):
            return False
        if not self.reached:
            return self._patience.dial is not None and elapsed >= self._patience.dial
        no_quorum = self._problem is not None and self._problem.code == "no_quorum"
        return no_quorum and self._patience.quorum is not None and elapsed >= self._patience.quorum

    def pause(self, left: float) -> float | None:
        """Return the pause before the next attempt, or None if no attempt can help in time."""
        problem = self._last if isinstance(self._last, Problem) else None
        code = problem.code if problem else None
        # "held" is a setting of the group, so every other node would answer the same.
        closed = problem and code == "held" and problem.outcome == "not_applied"
        if closed and problem and problem.retry_after > left:
            return None
        pause = 0.0
        if self.attempts % len(self._routes) == 0:
            if self._advice > left:
                return None
            pause, self._advice = max(jitter(self._pause), self._advice), 0.0
            self._pause = min(2 * self._pause, LONGEST_PAUSE)
        # An attempt that the deadline cuts off would turn this refusal into an unknown outcome.
        if code == "row_held" and pause + _LEAST_HELD_ATTEMPT > left:
            return None
        return pause if pause < left else None

    def error(self) -> LockstepError:
        """Return the call's error. A node's answer says more than a later timeout."""
        last, id = self._last, self.request.id
        error: LockstepError
        if self._problem and not (isinstance(last, Broken) and last.sent and not last.timed_out):
            error = doubted(self._problem, id) if self.ambiguous else self._problem
        else:
            routes = ", ".join(map(str, self._routes))
            error = Unavailable(
                f"no answer from {routes} in {self.attempts} attempts "
                f"(is a node running there?): {last}",
                code="unavailable",
                outcome="unknown" if self.ambiguous else "not_applied",
                retryable=True,
            )
            error.__cause__ = last
        error.id = error.id or id
        self.final = error
        return error
