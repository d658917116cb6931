"""Files, against a real cluster and against scripted servers."""

import asyncio
import hashlib
import io
import os
import re
import shutil
import unittest
from dataclasses import replace

import cluster
from support import Async, Blocking, Mock, on_loop, problem

from lockstep import AsyncClient, LockstepError, new_id

CONTENT = os.urandom(600_000)
SUM = hashlib.sha256(CONTENT).hexdigest()
STORED = {"path": "a", "size": len(CONTENT), "sha256": SUM, "type": "a/b", "revision": 7}
STORED["modified"] = "2026-01-01T00:00:00Z"


class Files(Blocking):
    def fails(self, code, call, *args, outcome="not_applied", **kwargs):
        error = self.failure(LockstepError, call, *args, **kwargs)
        self.assertEqual((error.code, error.outcome), (code, outcome))
        return error


def read(files, path="a", **options):
    with files.get(path, **options) as download:
        return download.read()


class Live(Files, unittest.TestCase):
    def setUp(self):
        self.files = self.client(cluster.servers()).group("main").files
        self.path = new_id() + "/a ?#%é"

    def test_small_files(self):
        files, paths = self.files, [f"{self.path}{n}" for n in range(3)]
        contents = "día", io.BytesIO("día".encode()), [b"d", b"", "ía".encode()]
        stored = [files.put(*pair, retain=3600) for pair in zip(paths, contents, strict=True)]
        self.assertEqual(list(files.list(self.path, page_size=2)), stored)
        self.assertEqual([read(files, path).decode() for path in paths], ["día"] * 3)
        self.assertEqual((files.stat(paths[0]), files.stat(self.path)), (stored[0], None))
        with files.get(paths[0]) as download:
            seconds = stored[0].modified.replace(microsecond=0)
            self.assertEqual(download.info, replace(stored[0], modified=seconds))
        self.assertIsNotNone(stored[0].expires)

        files.put(paths[0], b"", if_match=stored[0].sha256)
        self.assertEqual((read(files, paths[0]), read(files, paths[0], length=1)), (b"", b""))
        self.fails("range_not_satisfiable", read, files, paths[1], offset=4)
        refusals = [
            self.fails("checksum_mismatch", files.put, paths[0], "x", sha256=SUM),
            self.fails("changed", files.remove, paths[0], if_match=SUM),
            self.fails("unknown_file", files.remove, self.path),
        ]
        # This tells the client that a refusal is recorded, whatever an earlier attempt did.
        self.assertTrue(all(error.raw["id"] and error.revision for error in refusals))
        id = new_id()
        self.assertEqual(files.remove(paths[0], id=id), files.remove(paths[0], id=id))
        self.fails("unknown_file", read, files, paths[0])

    def test_an_id_stores_a_file_of_several_parts_once(self):
        files, path, options = self.files, self.path, {"id": new_id(), "if_absent": True}
        stored = files.put(path, io.BytesIO(CONTENT), **options)
        self.assertEqual(files.put(path, CONTENT, **options), stored)
        self.fails("idempotency_key_reused", files.put, path, CONTENT[::-1], **options)
        self.fails("changed", files.put, path, CONTENT, if_absent=True)
        with files.get(path) as download:
            shutil.copyfileobj(download, copy := io.BytesIO(), 1000 + len(CONTENT) // 7)
        self.assertEqual(copy.getvalue(), CONTENT)
        self.assertEqual(read(files, path, offset=9, length=300_000), CONTENT[9:300_009])


class AsyncLive(Async, Live):
    def test_async_sources(self):
        async def chunks():
            yield CONTENT

        async def put():
            reader = asyncio.StreamReader()
            reader.feed_data(CONTENT)
            reader.feed_eof()
            async with AsyncClient(cluster.servers(), compression="gzip") as client:
                files = client.group("main").files
                return [(await files.put(self.path, each)).sha256 for each in (reader, chunks())]

        cluster.servers()
        self.assertEqual(on_loop(put()), [SUM, SUM])


def is_last(exchange):
    return "sha256=" in exchange.path


def accept(exchange):
    exchange.answer(*((STORED, 201) if is_last(exchange) else ({"path": "a"}, 202)))


def lose_last(exchange):
    if is_last(exchange):
        exchange.close_connection = True
    else:
        accept(exchange)


def serve(content=CONTENT, sha256=SUM, most=None, silent=False, ranges=True):
    """Answer a range of a file. After `most` bytes, break the connection or stay silent."""

    def script(exchange):
        first, last = re.search(r"(\d+)-(\d*)", exchange.headers.get("Range", "0-")).groups()
        first = int(first) if ranges else 0
        part = content[first : int(last) + 1 if last else None]
        headers = {
            "ETag": f'"{sha256}"',
            "Content-Length": len(part),
            "Content-Range": f"bytes {first}-{first + len(part) - 1}/{len(content)}",
            "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT",
            "Lockstep-File-Revision": 7,
            "Connection": "close",
        }
        exchange.begin(206, headers)
        exchange.wfile.write(part[:most])
        if silent:
            exchange.hang()

    return script


class Scripted(Files, unittest.TestCase):
    def files(self, *scripts, **options):
        servers = [Mock(self, script).address for script in scripts]
        return self.client(servers, **options).group("g").files

    def test_put_repeats_each_part_under_one_key(self):
        seen = []

        def flaky(exchange):
            seen.append((exchange.headers, exchange.body, exchange.path))
            if len(seen) % 2:
                exchange.close_connection = True
            else:
                accept(exchange)

        files = self.files(flaky, flaky)
        self.assertEqual(files.put("a", [CONTENT]).sha256, SUM)
        headers, bodies, paths = zip(*seen[1::2], strict=True)
        self.assertEqual(len({each["Idempotency-Key"] for each, _, _ in seen}), 1)
        self.assertEqual(b"".join(bodies), CONTENT)
        self.assertEqual(headers[0]["Content-Range"], "bytes 0-262143/*")
        self.assertRegex(headers[-1]["Content-Range"], "-599999/600000$")
        self.assertIn(SUM, paths[-1])
        files.put("a", CONTENT[: 256 << 10])
        self.assertNotIn("Content-Range", seen[-1][0])

    def test_only_the_last_part_can_leave_the_outcome_unknown(self):
        gateway = self.files(lambda exchange: exchange.answer(b"", 500))
        self.fails("unexpected_answer", gateway.put, "a", CONTENT)
        put = self.files(lose_last, timeout=0.3).put
        self.assertEqual(
            self.fails("unavailable", put, "a", "x", id="k", outcome="unknown").id, "k"
        )
        for outcome, more in ("not_applied", {"id": "k", "revision": 8}), ("unknown", {}):
            changed = problem("changed", 412, retryable=False, **more)
            files = self.files(lose_last, lambda exchange, p=changed: exchange.answer(p, 412))
            self.fails("changed", files.put, "a", CONTENT, id="k", outcome=outcome)

    def test_bad_input_never_finishes_an_upload(self):
        def failing():
            yield CONTENT
            raise OSError("the disk broke")

        files = self.files(lambda exchange: self.assertFalse(is_last(exchange)) or accept(exchange))
        self.failure(OSError, files.put, "a", failing())
        for content in None, io.StringIO(""), [CONTENT, None]:
            self.failure(TypeError, files.put, "a", content)
        for path in "", "/a", "a//b", "a/../b":
            self.failure(ValueError, files.put, path, "x")

    def test_get_continues_after_broken_and_silent_connections(self):
        def resumed(exchange):
            self.assertEqual(exchange.headers["If-Match"], f'"{SUM}"')
            serve(most=250_000)(exchange)

        files = self.files(serve(most=200_000, silent=True), resumed, attempt_timeout=0.2)
        with files.get("a") as download:
            self.assertEqual(download.read(5) + b"".join(download), CONTENT)
        self.assertEqual(read(self.files(serve(most=400)), offset=5, length=999), CONTENT[5:1004])

    def test_get_never_completes_corrupt_replaced_or_stuck_content(self):
        changed = problem("changed", 412, retryable=False)
        for code, *scripts in (
            ("checksum_mismatch", serve(CONTENT[::-1])),
            ("changed", serve(most=1000), lambda exchange: exchange.answer(changed, 412)),
            ("changed", serve(most=1000), serve(CONTENT[::-1], "a" * 64)),
            ("unexpected_answer", serve(most=1000), serve(ranges=False)),
            ("unavailable", serve(most=0)),
        ):
            timeout, chunks = 0.3 if code == "unavailable" else None, []
            with self.subTest(code), self.files(*scripts).get("a", timeout=timeout) as download:
                self.fails(code, chunks.extend, download)
                self.assertLess(len(b"".join(chunks)), len(CONTENT))
                self.failure(RuntimeError, download.read)


class AsyncScripted(Async, Scripted):
    pass
