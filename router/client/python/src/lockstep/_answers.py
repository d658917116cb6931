"""What the cluster answers. `raw` is always the document as it was received."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from functools import lru_cache
from typing import Any, Generic, Literal, TypeVar

from ._errors import Effect, LockstepError
from ._values import Duration, Shape, decode, parse_timestamp, seconds

T_co = TypeVar("T_co", covariant=True)
Document = Mapping[str, Any]


def shaped(shape: Shape | None, value: Any, effect: Effect = "not_applied") -> Any:
    """Decode a value. A wrong shape must not hide that a transaction was applied."""
    try:
        return value if shape is None else decode(shape, value)
    except ValueError as error:
        detail = f"{error}; if the schema has changed, generate the types again"
        raise LockstepError(detail, code="wrong_shape", outcome=effect) from error


@lru_cache(maxsize=64)  # the transactions of one log entry have the same time
def optional_time(text: str | None) -> datetime | None:
    return parse_timestamp(text) if text else None


@dataclass(frozen=True, kw_only=True)
class Read:
    """The consistency of a read. The default is linearizable."""

    consistency: Literal["linearizable", "session", "bounded", "local"] | None = None
    min_revision: int | None = None
    """For session: the copy must have at least this revision."""
    max_lag: Duration | None = None
    """For bounded."""
    at_revision: int | None = None
    """Read the state at this revision."""


def read_query(read: Read | None) -> dict[str, Any]:
    if read is None:
        return {}
    return {
        "consistency": read.consistency,
        "min_revision": read.min_revision or (0 if read.consistency == "session" else None),
        "max_lag_ms": None if read.max_lag is None else round(seconds(read.max_lag) * 1000),
        "at_revision": read.at_revision,
    }


@dataclass(frozen=True)
class FileInfo:
    """Describes a file."""

    path: str
    size: int
    sha256: str
    """The hash of the content, in hexadecimal."""
    type: str
    """The media type."""
    revision: int
    """The revision that stored the file."""
    modified: datetime
    """A download has only its whole seconds."""
    expires: datetime | None
    """When the file's retention ends."""


def file_info(raw: Document) -> FileInfo:
    times = parse_timestamp(raw["modified"]), optional_time(raw.get("expires"))
    return FileInfo(raw["path"], raw["size"], raw["sha256"], raw["type"], raw["revision"], *times)


@dataclass(frozen=True)
class Upload:
    """An upload that is not finished. It counts against the quotas."""

    path: str
    id: str
    owner: str
    """The caller that began it; empty without authentication."""
    received: int
    size: int | None
    """The size of the whole file, if it was announced."""
    expires: datetime
    """When the group deletes it, unless more data arrives."""


def upload_info(raw: Document) -> Upload:
    expires = parse_timestamp(raw["expires"])
    return Upload(raw["path"], raw["id"], raw["owner"], raw["received"], raw.get("size"), expires)


@dataclass(frozen=True)
class PartOutcome:
    """The outcome of one part of a transaction across groups."""

    group: str
    revision: int | None
    result: Any


@dataclass(frozen=True)
class Outcome(Generic[T_co]):
    """The recorded outcome of a transaction."""

    id: str
    status: Literal["committed", "aborted", "pending", "preparing", "prepared"]
    revision: int
    result: T_co
    time: datetime | None
    code: str | None
    """Why it aborted."""
    parts: list[PartOutcome]
    expires: datetime | None
    """The end of the hold."""
    raw: Document = field(repr=False)

    @property
    def committed(self) -> bool:
        """Whether the transaction took effect."""
        return self.status == "committed"


def outcome_of(raw: Document, shape: Shape | None = None) -> Outcome[Any]:
    get = raw.get
    # The constructor of a frozen class would take a tenth of a whole call in a batch.
    outcome: Outcome[Any] = object.__new__(Outcome)
    fields = {
        "id": get("id", ""),
        "status": raw["status"],
        "revision": get("revision", 0),
        "result": shaped(shape, get("result"), "applied"),
        "time": optional_time(get("time")),
        "code": get("code"),
        "parts": list(map(_part_of, parts)) if (parts := get("parts")) else [],
        "expires": optional_time(get("expires")),
        "raw": raw,
    }
    object.__setattr__(outcome, "__dict__", fields)
    return outcome


def _part_of(raw: Document) -> PartOutcome:
    return PartOutcome(raw["group"], raw.get("revision"), raw.get("result"))


@dataclass(frozen=True)
class Result(Generic[T_co]):
    """The answer to a query."""

    revision: int
    result: T_co
    next: str | None
    """The cursor for `after`. The last page has none."""
    truncated: list[str]
    """The steps whose scan ended at its own limit although more rows matched."""
    explain: Document | None


def query_result(raw: Document, shape: Shape | None) -> Result[Any]:
    result, truncated = shaped(shape, raw.get("result")), raw.get("truncated", [])
    return Result(raw["revision"], result, raw.get("next"), truncated, raw.get("explain"))


@dataclass(frozen=True)
class Page(Generic[T_co]):
    """Some rows of a table, at one revision."""

    revision: int
    rows: list[T_co]
    next: str | None
    """The cursor for `after`. The last page has none."""


@dataclass(frozen=True)
class Session:
    """A short-lived token that has at most the rights of the caller who asked for it."""

    token: str = field(repr=False)
    caller: str
    role: str | None
    expires: datetime
