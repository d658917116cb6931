"""The only place that decides whose credentials a request has. Other modules carry a Caller."""

from __future__ import annotations

import base64
import re
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from contextvars import copy_context
from typing import NamedTuple

Headers = Mapping[str, str]

_SESSION = re.compile(r"bearer +lockstep_session_([\w-]+)\.", re.IGNORECASE)
# A user ends with three limits as varints. They don't change who it is.
_LIMITS = re.compile(r"([\x80-\xff]*[^\x80-\xff]){3}\Z")


class Credentials:
    """A client's options `token` and `headers`."""

    def __init__(
        self,
        token: str | Callable[[], str] | None,
        headers: Headers | Callable[[], Headers] | None,
        user_agent: str,
    ) -> None:
        self._token = token
        self._headers = headers
        self._agent = {"User-Agent": user_agent} if user_agent else {}
        self._fixed = self._agent if token is None or callable(token) else self._with(token)
        # The program may change a mapping too.
        self.vary = callable(token) or headers is not None

    def present(self) -> Headers:
        """Ask the program's functions."""
        own = self._with(self._token()) if callable(self._token) else self._fixed
        given = self._headers() if callable(self._headers) else self._headers
        return own | dict(given) if given else own

    def can_renew(self, authorization: str) -> bool:
        """Report whether this header has come from a function."""
        by_headers = callable(self._headers) and authorization != _authorization(self._fixed)
        return callable(self._token) or by_headers

    def _with(self, token: object) -> dict[str, str]:
        if not isinstance(token, str):
            got = type(token).__name__  # errors end up in logs, so it doesn't show the token
            raise TypeError(
                f"a token must be a str, but got {got}: of a session, use the field token"
            )
        return self._agent | {"Authorization": f"Bearer {token.strip()}"} if token else self._agent


class Caller:
    """The credentials of one call, however many requests that takes.

    They are resolved when the call is made. The program's functions are asked again for later
    requests, in the call's context, but another user's answer is never used.
    """

    def __init__(self, credentials: Credentials) -> None:
        self._credentials = credentials
        self._headers = credentials.present()
        self._unused = True  # so the next request needn't ask again
        self._context = copy_context()
        self._thread = threading.get_ident()
        self._superseded = False  # at the last refusal, the program had another caller's token
        self._undecided = False  # the next answer decides who is calling

    @property
    def can_renew(self) -> bool:
        return self._credentials.can_renew(_authorization(self._headers))

    def headers(self) -> Headers:
        """Return the headers of the next request."""
        if not self._unused:
            self._consider(self._ask(), refused=False)
        self._unused = False
        return self._headers

    def renew(self, refused: Headers) -> bool:
        """Report whether there is a successor for credentials that a node has refused."""

        def replaced() -> bool:
            return _authorization(self._headers) != _authorization(refused)

        offered = self._headers if replaced() else self._ask()
        self._consider(offered, refused=True)
        if not replaced() and _session(_authorization(refused)):
            # The program may have stored a new session since the context was copied.
            with suppress(Exception):
                self._consider(self._credentials.present(), refused=False)
        self._unused = replaced()
        pair = _authorization(refused), _authorization(offered)
        both_name_someone = not any(map(_is_anonymous, pair))
        self._superseded = not replaced() and both_name_someone and pair[0] != pair[1]
        return replaced()

    def outlasts_refusal(self) -> bool:
        """Report whether a call's token may still come, for a call that goes on after a refusal."""
        self._undecided = _is_anonymous(_authorization(self._headers))
        return not self._superseded

    def _ask(self) -> Headers:
        try:
            # Two threads can't enter the same context.
            return self._context.copy().run(self._credentials.present)
        except Exception:
            if threading.get_ident() == self._thread:
                raise
            return self._headers  # this thread lacks the caller's thread-local variables

    def _consider(self, offered: Headers, refused: bool) -> None:
        held = _authorization(self._headers)
        if self._undecided or may_succeed(held, _authorization(offered), refused):
            self._headers = offered
            self._undecided = False


def may_succeed(held: str, offered: str, refused: bool) -> bool:
    """Report whether a running call may change from one Authorization header to another.

    A session shows whom it stands for. Other tokens don't, so a new one only counts as the
    replacement of one that was refused.
    """
    if held == offered:
        return True
    if _is_anonymous(held) or _is_anonymous(offered):
        return False
    old, new = _session(held), _session(offered)
    if not old and not new:
        return refused
    if not old or not new or (old.role, old.user) != (new.role, new.user):
        return False
    if old.issuer == new.issuer:
        return True
    # The application may have replaced its own token. Another name may be another tenant's.
    same_name = old.issuer_name != "" and old.issuer_name == new.issuer_name
    return same_name and refused


def _is_anonymous(header: str) -> bool:
    return header.lower() in ("", "bearer")


def _authorization(headers: Headers) -> str:
    """The last spelling wins, as in a request. It is empty only if the header is missing."""
    values = [value for name, value in headers.items() if name.lower() == "authorization"]
    return (values[-1].strip() or "Bearer") if values else ""


class _Session(NamedTuple):
    """Whom a session claims to stand for. Only nodes check its signature."""

    issuer: str
    issuer_name: str  # a digest; empty before format 9
    role: str
    user: str  # the name and the claims, still encoded


def _session(header: str) -> _Session | None:
    """Read a session's payload, which is "KEY:ISSUER-NAME ISSUER/ROLE/EXPIRY/USER"."""
    match = _SESSION.match(header)
    if not match:
        return None
    head, _, token_id = _decoded(match[1]).partition(" ")
    issuer_name = head.partition(":")[2]
    issuer, role, _, user, *_ = [*token_id.split("/"), "", "", ""]
    return _Session(issuer, issuer_name, role, _LIMITS.sub("", _decoded(user)))


def _decoded(text: str) -> str:
    try:
        return base64.urlsafe_b64decode(text + "==").decode("latin-1")
    except ValueError:
        return ""  # the nodes will refuse this token
