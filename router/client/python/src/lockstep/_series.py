"""Chooses a key's group in a series of groups that share one database."""

from __future__ import annotations

import zlib

MAX_COUNT = 256


def group_for(series: str, count: int, key: str) -> str:
    """Return the group that has a key's data, such as a tenant's.

    group_for("shop", 16, tenant) is one of shop-00 to shop-15. The number is the CRC-32 of the
    key's UTF-8, modulo count. All clients and versions agree on it. Keys are taken byte for byte,
    so "Acme" and "acme" are different.
    """
    if type(count) is not int or not 1 <= count <= MAX_COUNT:
        raise ValueError(f"a series has 1 to {MAX_COUNT} groups, not {count!r}")
    if not isinstance(key, str):
        raise TypeError(f"the key must be text, not {type(key).__name__}: convert it with str()")
    return f"{series}-{zlib.crc32(key.encode()) % count:02d}"
