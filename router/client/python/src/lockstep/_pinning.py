"""Gives all requests of a call the same caller."""

from __future__ import annotations

import copy
import functools
from collections.abc import Callable
from typing import Any, Protocol, TypeVar, cast

from ._core import Core


class _Handle(Protocol):
    _core: Core


H = TypeVar("H", bound=_Handle)
F = TypeVar("F", bound=Callable[..., Any])


def pinned(handle: H) -> H:
    """Return a twin of a group, topic or the like. All that it sends has the present caller."""
    core = handle._core.for_call()
    if core is handle._core:
        return handle
    twin = copy.copy(handle)
    twin._core = core
    return twin


def keeps_caller(method: F) -> F:
    """Pin a method whose result sends later. Another user's code may be the one that iterates."""

    @functools.wraps(method)
    def call(self: _Handle, /, *args: Any, **kwargs: Any) -> Any:
        return method(pinned(self), *args, **kwargs)

    return cast(F, call)
