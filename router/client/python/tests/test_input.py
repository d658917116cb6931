"""Shapes, addresses and mistakes of the program. Nothing here sends a request."""

import inspect
import unittest
from datetime import datetime, timedelta, timezone

from support import refusing

import lockstep
from lockstep._address import route_to


class Input(unittest.TestCase):
    def test_decode(self):
        at = datetime(2026, 1, 2, 3, 4, 5, 123456, timezone.utc)
        for shape, value, expected in (
            ({"list": "int"}, [1, "-9007199254740993", None], [1, -9007199254740993, None]),
            ({"map": "bytes"}, {"a": "+/8="}, {"a": b"\xfb\xff"}),
            ({"fields": {"n": "uint", "o": "int"}}, {"n": "7", "s": "7"}, {"n": 7, "s": "7"}),
            ("timestamp", "2026-01-02T03:04:05.123456Z", at),
            ("duration", "-1h2m0.5s", -timedelta(seconds=3720.5)),
            ("json", {"n": "7"}, {"n": "7"}),
        ):
            self.assertEqual(lockstep.decode(shape, value), expected)

    def test_decode_names_the_place_of_a_mismatch(self):
        for shape, value in ("int", 1.5), ("int", True), ("duration", "1x"), ("integer", 1):
            with self.assertRaisesRegex(ValueError, r"value\.a\[0\]"):
                lockstep.decode({"fields": {"a": {"list": shape}}}, {"a": [value]})

    def test_no_proxy(self):
        for server, no_proxy, direct in (
            ("localhost:1", "", True),
            ("[::1]:1", "", True),
            ("a.example:1", "", False),
            ("a.example:1", "*", True),
            ("a.example:1", "b, EXAMPLE", True),
            ("anexample:1", "example", False),
            ("example:1", ".example", False),
            ("a.example:1", "*.example", True),
            ("a.example:1", "a.example:2", False),
            ("a.example", "a.example:80", True),
            ("192.0.2.1:1", "example,192.0.2.0/24", True),
            ("192.0.2.1:1", "2.1", False),
            ("[2001:db8::1]:1", "[2001:db8::1]:1", True),
        ):
            route = route_to(server, "http", {"http_proxy": "proxy:1", "NO_PROXY": no_proxy})
            self.assertEqual(route.proxy is None, direct, (server, no_proxy))

    def test_mistakes_name_their_fix(self):
        address = refusing(self)
        group = lockstep.Client(address).group("g")

        async def handle(_):
            raise AssertionError

        for text, mistake in {
            "at least one node": lambda: lockstep.Client([]),
            "host:port": lambda: lockstep.Client("a:port"),
            "more than host and port": lambda: lockstep.Client("http://a/v1"),
            "http or https": lambda: lockstep.Client("ftp://a"),
            "use 'gzip'": lambda: lockstep.Client(address, compression="zstd"),
            "ca=missing.crt": lambda: lockstep.Client(address, ca="missing.crt"),
            r"^Group\.call\(\) missing": group.call,
            r"^Group\.rows\(\) missing": group.rows,
            "positive": lambda: group.call("p", timeout=0),
            "time zone": lambda: group.call("p", {"at": datetime(2026, 1, 1)}),
            "no type for set": lambda: group.call("p", {"ids": {1}}),
            "leave out id": lambda: group.transact({"id": "a"}, id="b"),
            "key is empty": lambda: group.row("t", ()),
            "can't be a name": lambda: group.outcome(".."),
            "put it in a list": lambda: group.sql("select ?", "ab"),
            "give a list": lambda: next(group.changes(tables="accounts")),
            "use AsyncClient": lambda: group.topic("t").consumer("c").work(handle),
        }.items():
            with self.subTest(text), self.assertRaisesRegex((ValueError, TypeError), text):
                mistake()

    def test_both_clients_have_the_same_methods(self):
        def methods(kind):
            return {
                name: [(p.name, p.default) for p in inspect.signature(method).parameters.values()]
                for name, method in inspect.getmembers(kind, inspect.isfunction)
                if not name.startswith("_")
            }

        for name in lockstep.__all__:
            if name.startswith("Async"):
                twin = getattr(lockstep, name.removeprefix("Async"))
                self.assertEqual(methods(twin), methods(getattr(lockstep, name)))
