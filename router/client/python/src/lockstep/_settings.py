"""A client's checked options."""

from __future__ import annotations

import ssl
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from ._address import Route
from ._caller import Credentials
from ._retry import Patience


@dataclass(frozen=True)
class Settings:
    routes: Sequence[Route]
    patience: Patience
    tls: ssl.SSLContext | None
    compression: bool
    credentials: Credentials
    on_retry: Callable[[str, Exception], object] | None
    batches: bool
    nearby: Sequence[int]  # indexes of routes
    typed_expressions: bool
