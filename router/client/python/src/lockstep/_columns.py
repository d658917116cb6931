"""The types of a group's columns, for values that don't show theirs."""

from __future__ import annotations

from typing import Any

from ._core import Core
from ._errors import Problem
from ._retry import Request, path

Place = tuple[str, str | int]
"""A table, and a column's name or its position in the key."""

# The types that a value may stand for, because reads without a shape return them in that form.
_MEANINGS: dict[type, tuple[str, ...]] = {
    int: ("int", "uint", "double", "decimal"),
    str: ("int", "uint", "decimal", "bytes", "date", "timestamp", "duration"),
}


class Columns:
    """Knows no types until a node refuses one that was taken from a value."""

    def __init__(self, group: str) -> None:
        self._group = group
        self._tables: dict[str, Any] = {}

    def type_at(self, place: Place, value: object) -> str | None:
        """Return the column's type if the value may stand for it."""
        table, column = self._tables.get(place[0], {}), place[1]
        name = (
            dict(enumerate(table.get("key", ()))).get(column) if isinstance(column, int) else column
        )
        declared: str | None = table.get("columns", {}).get(name, {}).get("type")
        return declared if declared in _MEANINGS.get(type(value), ()) else None

    async def load(self, core: Core, deadline: float) -> None:
        try:
            await self._load(core, "tables", deadline)  # it needs no right to other tables
        except Problem as problem:
            if problem.code not in ("not_found", "not_implemented"):
                raise
            await self._load(core, "schema", deadline)  # earlier nodes have only this

    async def _load(self, core: Core, route: str, deadline: float) -> None:
        request = Request("GET", path("groups", self._group, route))
        # A caller who sees fewer tables must not take away those that another is about to use.
        answer = await core.send(request, deadline)
        self._tables |= answer.json.get("tables") or {}
