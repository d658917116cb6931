"""The configuration of both clients, and the asyncio client."""

from __future__ import annotations

import os
import re
import ssl
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, ClassVar, Literal, TypeVar

from ._address import Route, route_to
from ._answers import Session
from ._caller import Credentials
from ._core import Core
from ._environment import OWN_GROUP, connection, group_named
from ._errors import Problem, refused_at
from ._group import AsyncGroup
from ._loop import Loop
from ._retry import Patience, Request, Response, path
from ._runtime import Runtime
from ._settings import Settings
from ._task import AsyncTask
from ._values import Duration, encode, new_id, optional_duration, parse_timestamp, positive, present

File = str | os.PathLike[str]
C = TypeVar("C", bound="BaseClient")

# These routes take a POST, but change nothing.
_READING_POST = re.compile(r"/v1/(groups/[^/]+/(query|sql|watch)|auth/session)")
# The routes that need an id to be repeated safely. The others are idempotent.
_RECORDED = re.compile(
    r"/v1/groups/[^/]+/(transactions|(procedures|topics|timers|schedules|later)/.+)"
)


class BaseClient:
    _runtime: ClassVar[Callable[[], Runtime]]

    def __init__(
        self,
        servers: str | Sequence[str],
        token: str | Callable[[], str] | None = None,
        *,
        nearby: str | Sequence[str] | None = None,
        ca: File | None = None,
        cert: File | None = None,
        key: File | None = None,
        tls: ssl.SSLContext | None = None,
        timeout: Duration = 30,
        attempt_timeout: Duration = 5,
        dial_patience: Duration | None = 2,
        quorum_patience: Duration | None = None,
        compression: Literal["gzip"] | None = None,
        headers: Mapping[str, str] | Callable[[], Mapping[str, str]] | None = None,
        user_agent: str = "lockstep-client-python",
        on_retry: Callable[[str, Exception], object] | None = None,
        batches: bool = True,
        typed_expressions: bool = False,
    ) -> None:
        """Check the configuration and read the certificates. Don't connect yet.

        Args:
            servers: Nodes as host:port or URLs, in a list or separated by commas.
            token: A bearer token, or a function that returns the current one.
            nearby: Those of `servers` that reads of rows, queries, SQL, feeds, topics and files ask
                first. It affects neither writes nor the consistency of reads.
            ca: The file with the cluster's authority. With it, `cert` or `tls`, host:port is HTTPS.
            cert: The file with this client's certificate.
            key: The file with the certificate's key, unless `cert` has it.
            tls: A context to use instead of these three files.
            timeout: The limit of a call that has no timeout of its own.
            attempt_timeout: The limit of one attempt, if there is another server to try.
            dial_patience: How long to go on if no server can be connected to.
            quorum_patience: How long to go on after no_quorum. None means until the deadline.
            compression: Compresses large bodies and answers. Earlier nodes refuse such bodies.
            headers: Headers for every request, or a function that returns them.
            user_agent: The name of the program.
            on_retry: Gets the server and the error of each attempt that will be repeated.
            batches: Whether concurrent transactions, and concurrent reads, may share a request.
            typed_expressions: Whether bools, durations and json keep their types in the expressions
                and unions of SQL, such as max(took). A column that mixes types which SQL can't
                tell apart is then refused. Groups with language 10 or later always do that.
        """
        context = _context(ca, cert, key, tls)
        listed = servers.split(",") if isinstance(servers, str) else servers
        if not servers:
            raise ValueError("servers is empty: name at least one node, such as 127.0.0.1:7400")
        if compression not in (None, "gzip"):
            raise ValueError(f"compression is {compression!r}: use 'gzip' or None")

        patience = Patience(
            positive("timeout", timeout),
            positive("attempt_timeout", attempt_timeout),
            None if dial_patience is None else positive("dial_patience", dial_patience),
            None if quorum_patience is None else positive("quorum_patience", quorum_patience),
        )
        scheme = "https" if context else "http"
        routes = [route_to(server, scheme, os.environ) for server in listed]
        settings = Settings(
            routes,
            patience,
            context,
            bool(compression),
            Credentials(token, headers, user_agent),
            on_retry,
            batches=batches,
            nearby=_places(nearby or (), routes, scheme),
            typed_expressions=typed_expressions,
        )
        self._core = Core(type(self)._runtime(), settings)

    @classmethod
    def from_environment(cls: type[C], **options: Any) -> C:
        """Make a client from the variables that a node sets for a task's command.

        They are LOCKSTEP_SERVER, LOCKSTEP_TOKEN or LOCKSTEP_TOKEN_FILE, and the files
        LOCKSTEP_CACERT, LOCKSTEP_CERT and LOCKSTEP_KEY. `options` are the other arguments of a
        client, such as `timeout`.
        """
        return cls(**connection(), **options)

    @property
    def servers(self) -> list[str]:
        """The URLs of the servers."""
        return [route.server.url for route in self._core.routes]


def _places(nearby: str | Sequence[str], routes: Sequence[Route], scheme: str) -> list[int]:
    """Return the index of each nearby server, once."""
    listed = nearby.split(",") if isinstance(nearby, str) else nearby
    if not isinstance(listed, Iterable):
        raise TypeError(f"nearby is {nearby!r}: give addresses, such as ['127.0.0.1:7400']")
    urls, places = [route.server.url for route in routes], []
    for server in listed:
        if (url := route_to(server, scheme, os.environ).server.url) not in urls:
            raise ValueError(
                f"the nearby server {server!r} is not one of the servers: "
                "add it to them, with the same spelling"
            )
        places.append(urls.index(url))
    return list(dict.fromkeys(places))


def _context(
    ca: File | None, cert: File | None, key: File | None, given: ssl.SSLContext | None
) -> ssl.SSLContext | None:
    if key and not cert:
        raise ValueError("key needs cert: name the file with the certificate too")
    if not ca and not cert:
        return given
    if given:
        raise ValueError("give tls, or ca and cert, not both")
    try:
        context = ssl.create_default_context(cafile=ca and os.fspath(ca))
        if cert:
            context.load_cert_chain(cert, key)
    except OSError as error:
        files = present({"ca": ca, "cert": cert, "key": key})
        named = ", ".join(f"{name}={file}" for name, file in files.items())
        raise ValueError(f"the certificates can't be read ({named}): {error}") from error
    return context


class AsyncClient(BaseClient):
    """A client for asyncio. The tasks of one event loop may share it."""

    _runtime = Loop

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Close the idle connections, and keep no more. Calls in progress continue."""
        await self._core.close()

    def group(self, name: str = OWN_GROUP) -> AsyncGroup:
        """Refer to a group, by default the task's own in LOCKSTEP_GROUP. This sends no request."""
        return AsyncGroup(self._core, group_named(name))

    def task(self, name: str, *, group: str | None = None) -> AsyncTask:
        """Refer to a task. `group` is needed for the tasks that every group has."""
        return AsyncTask(self._core, name, group)

    async def tasks(
        self, *, group: str | None = None, timeout: Duration | None = None
    ) -> list[dict[str, Any]]:
        """List the tasks of one group or of all."""
        request = Request("GET", path("tasks"), {"group": group})
        return list((await self._core.json(request, "tasks", timeout))["tasks"])

    async def session(
        self,
        *,
        role: str,
        user: str | None = None,
        claims: Mapping[str, Any] | None = None,
        limits: Mapping[str, int] | None = None,
        expires: str | Duration | None = None,
        timeout: Duration | None = None,
    ) -> Session:
        """Get a short-lived token, for example for a browser. `role` says what it may do.

        `expires` is its lifetime, such as "10m", which is the default. A number is seconds.
        Roles and procedures see `user` and `claims` as caller.user and caller.claims.
        `limits` has the user's `rate`, `concurrency` and `cost` at each node.
        """
        lifetime = expires if isinstance(expires, str) else optional_duration(expires)
        named = {"user": user, "claims": claims, "limits": limits}
        body = encode(present({"role": role, **named, "expires": lifetime}))
        request = Request("POST", path("auth", "session"), body=body)
        try:
            raw = await self._core.json(request, "token", timeout)
        except Problem as problem:
            if isinstance(expires, int | float) and refused_at(problem, "/expires"):
                problem.detail += (
                    f'; the number {expires} was read as seconds: write a str such as "10m"'
                )
            raise
        ends = parse_timestamp(raw["expires"])
        return Session(raw["token"], raw.get("caller", ""), raw.get("role") or None, ends)

    async def request(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | bytes | None = None,
        *,
        query: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: Duration | None = None,
    ) -> Response:
        """Call any route, such as GET /v1/status. `body` is JSON unless a Content-Type says more.

        The request is repeated like all others. A transaction gets an id if it has none.
        """
        if not re.fullmatch(r"/[!-~]*", path) or "?" in path or "#" in path:
            raise ValueError(f"{path!r} is no path: begin with /, escape names, and use query=")
        data = body if body is None or isinstance(body, bytes) else encode(body)
        method, named = method.upper(), {k.title(): v for k, v in (headers or {}).items()}
        long = method not in ("GET", "HEAD")
        write = long and not _READING_POST.fullmatch(path)
        request = Request(
            method, path, query or {}, data, named, write=write, long=long, json=False
        )
        if write and _RECORDED.fullmatch(path) and not (isinstance(body, Mapping) and "id" in body):
            request.id = named.setdefault("Idempotency-Key", new_id())
        return await self._core.send(request, self._core.deadline(timeout))
