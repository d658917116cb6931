"""The bookkeeping of a stream of transactions: which line is where, and what is known of it."""

from __future__ import annotations

import copy
import json
import time
from collections import deque
from dataclasses import dataclass
from typing import Any

from ._answers import Document, Outcome, outcome_of
from ._errors import Aborted, Broken, LockstepError, Problem, doubted, problem_from
from ._retry import jitter
from ._values import parse_timestamp
from ._wire import CHUNK

_HELD_PAUSE = 0.05
# These refusals may be true only of their server, which is isolated or fenced.
_CUT_OFF = ("no_quorum", "no_primary")


@dataclass(frozen=True)
class Line:
    """The answer to one transaction of a stream. It has an `outcome` or an `error`, not both.

    The error is the one that `transact` would raise.
    """

    id: str
    outcome: Outcome[Any] | None
    error: LockstepError | None


@dataclass
class _Item:
    id: str
    data: bytes
    answer: Line | None = None
    doubt: bool = False  # an earlier attempt may have been applied


class Ledger:
    def __init__(self, ordered: bool, patience: float, renews: bool) -> None:
        self._ordered = ordered
        self._patience = patience
        self._renews = renews
        self.order: deque[_Item] = deque()  # accepted, and not yet returned to the program
        self.todo: deque[_Item] = deque()  # to write to this connection
        self.flight: deque[_Item] = deque()  # unanswered on this connection
        self.held: list[_Item] = []  # refused for now, to send again at held_until
        self.held_until = 0.0
        self.sent = 0  # bytes of the last request
        self.open = 0  # lines without a final answer
        self.answered = 0
        self.closing = False
        self.failure: LockstepError | None = None
        self.refusal: Problem | None = None  # the last one, unless a final answer followed
        self.moved = 0.0  # when the connection last answered, or began to owe an answer
        self._settled = 0.0  # the same for final answers on any connection

    def add(self, id: str, data: bytes) -> None:
        if not self.open:
            self._settled = time.monotonic()
        item = _Item(id, data)
        self.open += 1
        self.order.append(item)
        self.todo.append(item)

    def has_answer(self) -> bool:
        return bool(self.order and self.order[0].answer)

    def has_doubt(self) -> bool:
        """Report whether a line to send may have been applied beside another line's refusal."""
        return not self._ordered and any(item.doubt for item in self.todo)

    def is_over(self) -> bool:
        return self.failure is not None or (self.closing and not self.open)

    def time_left(self) -> float:
        """Return how much longer the open lines may wait for any final answer."""
        return self._patience - (time.monotonic() - self._settled if self.open else 0)

    def fits(self, most: float) -> bool:
        """Report whether the next line keeps the request within `most` bytes, or is its first."""
        return bool(self.todo) and (not self.sent or self.sent + len(self.todo[0].data) <= most)

    def take(self, most: float) -> bytes:
        """Return the next lines to write."""
        if self.held and time.monotonic() >= self.held_until:
            self.todo.extend(self.held)
            self.held.clear()
        if not self.flight:
            self.moved = time.monotonic()
        data = bytearray()
        while self.fits(most) and len(data) < CHUNK:
            self.flight.append(self.todo.popleft())
            data += self.flight[-1].data
            self.sent += len(self.flight[-1].data)
        return bytes(data)

    def disconnected(self, *, maybe_applied: bool) -> None:
        """Queue every open line for the next connection, in the order sent."""
        for item in self.flight:
            item.doubt |= maybe_applied
        self.flight.clear()
        self.held.clear()
        self.todo = deque(item for item in self.order if not item.answer)

    def accept(self, raw: Document, server: str) -> None:
        """Assign an answer to the oldest line in flight. An exception ends the connection."""
        if not self.flight or raw.get("id", self.flight[0].id) != self.flight[0].id:
            raise Broken(f"{server}: an answer doesn't belong to the next line: {raw!r:.200}")
        item = self.flight[0]
        self.moved = time.monotonic()
        if raw.get("status") == "committed":
            self._finish(self.flight.popleft(), outcome_of(raw), None)
        elif raw.get("status") == "aborted":
            abort = {"detail": raw.get("message", ""), "outcome": "not_applied", **raw}
            abort["type"] = "/problems/aborted"
            self._finish(self.flight.popleft(), None, problem_from(abort, server, 409))
        elif isinstance(raw.get("code"), str):
            self._refused(self.flight.popleft(), problem_from(raw, server))
        else:
            raise Broken(f"{server}: the answer to {item.id} is unreadable: {raw!r:.200}")

    def _refused(self, item: _Item, problem: Problem) -> None:
        # A session has expired. Only a new connection can have a new token.
        expired = self._renews and problem.code == "unauthenticated"
        problem.retryable |= expired
        if problem.retryable and not isinstance(problem, Aborted) and not self._closed(problem):
            item.doubt |= problem.outcome != "not_applied"
            self.refusal = problem
            if self._ordered or expired or problem.code in _CUT_OFF:
                raise problem  # the next connection begins with this line
            if not self.held:
                self.held_until = time.monotonic() + max(problem.retry_after, jitter(_HELD_PAUSE))
            self.held.append(item)
            return
        self._finish(item, None, doubted(problem, item.id) if item.doubt else problem)
        if self._ordered:
            self.disconnected(maybe_applied=False)  # the server proposes nothing after a refusal
            detail = f"the ordered stream ended at the refusal of {item.id} ({problem.code})"
            self.fail(LockstepError(detail, code="stream_ended"))

    def _closed(self, problem: Problem) -> bool:
        """Report whether the group accepts no updates for longer than the stream waits."""
        opens = problem.raw.get("opens_at")
        if problem.code != "held" or problem.outcome != "not_applied" or not opens:
            return False
        return parse_timestamp(opens).timestamp() - time.time() > self._patience

    def fail(self, failure: LockstepError) -> None:
        """End the stream. Each open line gets the error, with what is known of that line."""
        if self.failure:
            return
        self.disconnected(maybe_applied=True)
        self.failure = copy.copy(failure)
        self.failure.__cause__, self.failure.id = failure.__cause__, None
        self.failure.outcome = "unknown" if any(i.doubt for i in self.todo) else "not_applied"
        while self.todo:
            item, error = self.todo.popleft(), copy.copy(failure)
            error.outcome = "unknown" if item.doubt else "not_applied"
            self._finish(item, None, error)

    def _finish(
        self, item: _Item, outcome: Outcome[Any] | None, error: LockstepError | None
    ) -> None:
        if error:
            error.id, error.document = item.id, json.loads(item.data)
        item.answer = Line(item.id, outcome, error)
        self.open -= 1
        self.answered += 1
        self.refusal, self._settled = None, time.monotonic()
