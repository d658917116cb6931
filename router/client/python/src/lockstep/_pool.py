"""Opens connections, and keeps them for later requests."""

from __future__ import annotations

import os
import ssl
import time
import weakref
from collections import deque
from collections.abc import Iterable

from ._address import Route
from ._errors import Broken
from ._http import Connection, Failures, head
from ._runtime import Runtime
from ._values import present
from ._wire import TCP, TLS

_DIAL_TIMEOUT = 3.0
_IDLE_CONNECTIONS = 256
_IDLE_TIME = 60.0  # nodes close a connection after two minutes

# Connections, each with the process that used it and the time when it did.
_Idle = dict[Route, deque[tuple[Connection, int, float]]]


def _close_all(idle: _Idle) -> None:
    for connections in idle.values():
        while True:
            try:
                connections.pop()[0].tcp.close()
            except IndexError:
                break


class Pool:
    """Uses only atomic operations of deques. A lock could stay held in a forked process."""

    def __init__(self, runtime: Runtime, routes: Iterable[Route], tls: ssl.SSLContext | None):
        self._runtime = runtime
        self._idle: _Idle = {route: deque() for route in routes}
        self._closed = False
        self._tls = tls
        self._system: ssl.SSLContext | None = None
        weakref.finalize(self, _close_all, self._idle)

    async def take(self, route: Route, deadline: float) -> Connection:
        while True:
            try:
                connection, process, used = self._idle[route].pop()
            except IndexError:
                return await self.connect(route, deadline)
            # A request on a connection that the server has closed would have an unknown outcome.
            fresh = process == os.getpid() and time.monotonic() - used < _IDLE_TIME
            if fresh and connection.wire.is_quiet():
                return connection
            connection.tcp.close()

    def give_back(self, connection: Connection) -> None:
        idle = self._idle[connection.route]
        if len(idle) < _IDLE_CONNECTIONS and connection.is_idle():
            idle.append((connection, os.getpid(), time.monotonic()))
        else:
            connection.tcp.close()
        if self._closed:
            _close_all(self._idle)

    def close(self) -> None:
        self._closed = True
        _close_all(self._idle)

    async def connect(self, route: Route, deadline: float) -> Connection:
        deadline = min(deadline, time.monotonic() + _DIAL_TIMEOUT)
        peer = route.proxy or route.server
        with Failures(route, sent=False):
            tcp = await TCP.connect(self._runtime, peer.host, peer.port, deadline)
            connection = Connection(route, tcp)
            try:
                await self._secure(connection, deadline)
            except BaseException as error:
                tcp.close()
                if isinstance(error, Broken):
                    error.sent = False  # only the proxy was asked
                raise
        return connection

    async def _secure(self, connection: Connection, deadline: float) -> None:
        server, proxy = connection.route.server, connection.route.proxy
        if proxy and proxy.scheme == "https":
            tls = TLS(connection.wire, await self._system_context(), proxy.host)
            connection.wire = await tls.handshake(deadline)
        if server.scheme != "https":
            return
        if proxy:
            target = server.host_and_port
            headers = present({"Host": target, "Proxy-Authorization": proxy.credentials})
            await connection.write(head("CONNECT", target, headers), deadline)
            await connection.read_head(deadline, has_body=False)
            if connection.status // 100 != 2:
                raise OSError(f"the proxy refused the tunnel with status {connection.status}")
        tls = TLS(connection.wire, self._tls or await self._system_context(), server.host)
        connection.wire = await tls.handshake(deadline)

    async def _system_context(self) -> ssl.SSLContext:
        if self._system is None:
            self._system = await self._runtime.offload(ssl.create_default_context, None)
        return self._system
