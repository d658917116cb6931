"""The messages of topics."""

from __future__ import annotations

import threading
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime, timedelta
from typing import Any, Generic, TypeVar

from ._answers import Document, shaped
from ._errors import Effect
from ._runtime import Cancellation
from ._values import Duration, Shape, parse_timestamp

T_co = TypeVar("T_co", covariant=True)


@dataclass(frozen=True)
class NewMessage(Generic[T_co]):
    """A message to append."""

    value: T_co
    _: KW_ONLY
    key: str | None = None
    """Messages with the same key are handled in order."""
    id: str | None = None
    """Makes it safe to append the message again."""
    delay: Duration | None = None
    """Hides the message from consumers for a while."""


@dataclass(frozen=True)
class Appended:
    """The result of an append. `duplicates` were left out because their id was known."""

    revision: int
    appended: int
    duplicates: int
    first_offset: int | None
    id: str | None
    """Only for a single message."""


@dataclass(frozen=True)
class Message(Generic[T_co]):
    """A message in a topic."""

    id: str
    offset: int
    revision: int
    key: str | None
    value: T_co
    time: datetime
    dead: Document | None
    """Where a dead letter came from, and why."""


@dataclass(frozen=True)
class Delivery(Message[T_co]):
    """A message that is leased to a worker."""

    receipt: str
    attempt: int
    lease: timedelta
    _cancellation: Cancellation = field(default_factory=Cancellation, repr=False, compare=False)

    @property
    def cancelled(self) -> threading.Event:
        """Is set when a handler of `work` should end: its lease is lost, or its time is up."""
        return self._cancellation


def message_fields(
    raw: Document, shape: Shape | None, effect: Effect = "not_applied"
) -> dict[str, Any]:
    return {
        "id": raw["id"],
        "offset": raw["offset"],
        "revision": raw["revision"],
        "key": raw.get("key"),
        "value": shaped(shape, raw.get("value"), effect),
        "time": parse_timestamp(raw["time"]),
        "dead": raw.get("dead"),
    }
