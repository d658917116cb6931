"""Addresses of servers, and the proxy for each. The rules for proxies are those of Go."""

from __future__ import annotations

import base64
import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import SplitResult, unquote, urlsplit


@dataclass(frozen=True)
class Address:
    scheme: str
    authority: str
    host: str
    port: int
    credentials: str | None = field(default=None, repr=False)  # of a proxy
    url: str = field(init=False, repr=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "url", f"{self.scheme}://{self.authority}")

    @property
    def host_and_port(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


@dataclass(frozen=True, eq=False)  # a key in every call, and hashing its fields is slow
class Route:
    server: Address
    proxy: Address | None

    def __str__(self) -> str:
        return self.server.url + (f" through the proxy {self.proxy.url}" if self.proxy else "")


def _parse(text: str, scheme: str, what: str) -> tuple[Address, SplitResult]:
    text = text.strip()
    try:
        url = urlsplit(text if "://" in text else f"{scheme}://{text}")
        host, port = url.hostname, url.port
        if not host or " " in host or not host.encode("idna") or not url.netloc.isascii():
            raise ValueError(text)
    except ValueError:
        raise ValueError(f"{what} is no address: write host:port, such as 127.0.0.1:7400") from None
    if url.scheme not in ("http", "https"):
        raise ValueError(f"{what} has the scheme {url.scheme}: use http or https")
    credentials = None
    if url.username is not None:
        pair = f"{unquote(url.username)}:{unquote(url.password or '')}"
        credentials = "Basic " + base64.b64encode(pair.encode()).decode()
    port = port or (443 if url.scheme == "https" else 80)
    return Address(url.scheme, url.netloc.rpartition("@")[2], host, port, credentials), url


def route_to(server: str, scheme: str, environment: Mapping[str, str]) -> Route:
    what = f"the server {server.rpartition('@')[2]!r}"
    address, url = _parse(server, scheme, what)
    if url.path.strip("/") or url.query or url.fragment or address.credentials:
        raise ValueError(f"{what} has more than host and port: write it like 127.0.0.1:7400")
    return Route(address, _proxy_for(address, environment))


def _proxy_for(server: Address, environment: Mapping[str, str]) -> Address | None:
    def variable(name: str) -> str:
        return environment.get(name) or environment.get(name.lower(), "")

    name = f"{server.scheme.upper()}_PROXY"
    if not variable(name) or _is_direct(server, variable("NO_PROXY")):
        return None
    if name == "HTTP_PROXY" and environment.get("REQUEST_METHOD"):
        raise ValueError("in a CGI program, callers can set HTTP_PROXY: unset it or use NO_PROXY")
    return _parse(variable(name), "http", name)[0]


def _is_direct(server: Address, no_proxy: str) -> bool:
    try:
        ip = ipaddress.ip_address(server.host)
    except ValueError:
        ip = None
    if server.host == "localhost" or (ip and ip.is_loopback):
        return True
    for entry in no_proxy.lower().split(","):
        host = entry.strip()
        if host == "*":
            return True
        if host.count(":") == 1 or "]:" in host:
            host, _, port = host.rpartition(":")
            if port != str(server.port):
                continue
        if ip:
            try:
                if ip in ipaddress.ip_network(host.strip("[]"), strict=False):
                    return True
            except ValueError:
                continue  # a name, which no address matches
        elif host.startswith((".", "*.")):
            if server.host.endswith(host.removeprefix("*")):
                return True
        elif host and (server.host == host or server.host.endswith("." + host)):
            return True
    return False
