"""A function that may run again must write only through its tx.

Any other write would happen once for each attempt.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar

from ._errors import LockstepError


class WriteGuard:
    """Refuses the writes that one call of such a function makes beside its tx."""

    def __init__(self) -> None:
        # The first refusal prevents the commit, even if the function has caught it.
        self.refusal: LockstepError | None = None
        self._has_committed = False

    def active(self) -> AbstractContextManager[None]:
        """Guard a block, and the tasks that it starts."""
        return _guarded_by(self)

    def release(self) -> None:
        """This call is the one that counts, so what its tasks write from now on happens once."""
        self._has_committed = True

    def refuse(self) -> None:
        if self._has_committed:
            return
        error = LockstepError(
            "a function that may run again has written beside its transaction: write through its "
            "tx, or after it has returned; put a write that may happen several times into "
            "`with lockstep.outside_transaction():`, and also the start of a task that outlasts it",
            code="outside_transaction",
            outcome="not_applied",
        )
        self.refusal = self.refusal or error
        raise error


_present: ContextVar[WriteGuard | None] = ContextVar("write guard", default=None)


@contextmanager
def _guarded_by(guard: WriteGuard | None) -> Iterator[None]:
    outer = _present.set(guard)
    try:
        yield
    finally:
        _present.reset(outer)


def refuse_side_write() -> None:
    """Call it before every write, in the context of its caller."""
    if guard := _present.get():
        guard.refuse()


def outside_transaction() -> AbstractContextManager[None]:
    """Let a `with` block of a transaction function, or of `certify`'s, write beside it.

    Such writes happen in each attempt, and stay if the transaction fails.
    """
    return _guarded_by(None)
