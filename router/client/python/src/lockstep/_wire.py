"""Byte streams: TCP, and TLS over another stream."""

from __future__ import annotations

import socket
import ssl
import threading
import time
from contextlib import ExitStack, suppress
from typing import Protocol

from ._runtime import Runtime

CHUNK = 64 << 10


class Wire(Protocol):
    """One reader and one writer may use it at the same time."""

    async def read(self, deadline: float | None) -> bytes:
        """Return some bytes, or none at the end."""

    async def write(self, data: bytes, deadline: float | None) -> None: ...

    def is_quiet(self) -> bool:
        """Report whether the peer has neither closed the stream nor sent anything."""


class TCP:
    def __init__(self, runtime: Runtime, sock: socket.socket) -> None:
        self._runtime = runtime
        self._sock = sock

    @classmethod
    async def connect(cls, runtime: Runtime, host: str, port: int, deadline: float) -> TCP:
        stream = socket.SOCK_STREAM
        try:
            found = socket.getaddrinfo(host, port, type=stream, flags=socket.AI_NUMERICHOST)
        except socket.gaierror:
            found = await runtime.offload(
                lambda: socket.getaddrinfo(host, port, type=stream), deadline
            )
        failure = OSError(f"{host} has no address")
        for tried, (family, _, _, _, address) in enumerate(found):
            # An address that doesn't answer must leave time for the others.
            now = time.monotonic()
            share = now + (deadline - now) / (len(found) - tried)
            try:
                with ExitStack() as unless_connected:
                    sock = unless_connected.enter_context(socket.socket(family, stream))
                    sock.setblocking(False)
                    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                    await runtime.connect(sock, address, share)
                    unless_connected.pop_all()
                    return cls(runtime, sock)
            except OSError as error:
                failure = error
        raise failure

    async def read(self, deadline: float | None) -> bytes:
        return await self._runtime.receive(self._sock, CHUNK, deadline)

    async def write(self, data: bytes, deadline: float | None) -> None:
        await self._runtime.send(self._sock, data, deadline)

    def is_quiet(self) -> bool:
        try:
            self._sock.recv(1, socket.MSG_PEEK)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False

    def interrupt(self) -> None:
        """End the waits of the reader and the writer."""
        with suppress(OSError):
            self._sock.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        """Send nothing, because the parent of a forked process may still use the connection."""
        self._sock.close()


class TLS:
    """Encrypts in memory. An SSLSocket can't be read and written by two threads at once."""

    def __init__(self, below: Wire, context: ssl.SSLContext, host: str) -> None:
        self._below = below
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
        self._lock = threading.Lock()

    async def handshake(self, deadline: float) -> TLS:
        while True:
            try:
                self._tls.do_handshake()
            except ssl.SSLWantReadError:
                await self._below.write(self._outgoing.read(), deadline)
                await self._fill(deadline)
            else:
                await self._below.write(self._outgoing.read(), deadline)
                return self

    async def _fill(self, deadline: float | None) -> None:
        data = await self._below.read(deadline)
        with self._lock:
            if data:
                self._incoming.write(data)
            else:
                self._incoming.write_eof()

    async def read(self, deadline: float | None) -> bytes:
        while True:
            with self._lock, suppress(ssl.SSLWantReadError):
                return self._tls.read(CHUNK)
            await self._fill(deadline)

    async def write(self, data: bytes, deadline: float | None) -> None:
        with self._lock:
            self._tls.write(data)
            encrypted = self._outgoing.read()
        await self._below.write(encrypted, deadline)

    def is_quiet(self) -> bool:
        return not self._incoming.pending and not self._tls.pending() and self._below.is_quiet()
