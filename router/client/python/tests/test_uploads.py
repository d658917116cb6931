"""Uploads that fail: their sources end early, and they must not keep their room."""

import io
import tempfile
import unittest
import urllib.request

import cluster
from support import Async, Blocking, Mock, problem
from test_files import CONTENT, SUM, accept, is_last, lose_last

from lockstep import LockstepError, new_id


def failing():
    yield CONTENT
    raise OSError("the disk broke")


class Scripted(Blocking, unittest.TestCase):
    def files(self, script=accept, **options):
        self.finished, self.cancelled = [], []

        def node(exchange):
            if exchange.command == "DELETE":
                self.cancelled.append(exchange.path)
                exchange.answer(problem("not_found", 404, retryable=False), 404)  # an older node
                return
            self.id = exchange.headers["Idempotency-Key"]
            self.finished += [exchange.path] * is_last(exchange)
            script(exchange)

        return self.client([Mock(self, node).address], **options).group("g").files

    def download(self, size, cut):
        source = Mock(self, lambda exchange: exchange.answer(CONTENT[:size], cut=cut))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        response = opener.open(f"http://{source.address}/")
        self.addCleanup(response.close)
        return response

    def refuses(self, *args, **options):
        error = self.failure(LockstepError, self.files().put, "a", *args, **options)
        self.assertEqual((error.code, error.outcome), ("upload_conflict", "not_applied"))
        self.assertEqual(self.finished, [])

    def test_a_download_that_was_cut_is_not_stored(self):
        for size in 1000, len(CONTENT):
            self.refuses(self.download(size, cut=True))
            self.refuses(io.BufferedReader(self.download(size, cut=True)))
        self.files().put("a", self.download(len(CONTENT), cut=False))
        self.assertIn(SUM, self.finished[0])

    def test_a_file_that_shrinks_is_not_stored(self):
        with tempfile.TemporaryFile() as file:
            file.write(CONTENT * 4)
            file.seek(1)
            self.files().put("a", file)
            file.seek(0)
            files = self.files(lambda exchange: (file.truncate(len(CONTENT)), accept(exchange)))
            self.failure(LockstepError, files.put, "a", file)
            self.assertEqual(self.finished, [])

    def test_a_small_file_that_shrinks_is_not_stored(self):
        with tempfile.TemporaryFile() as file:
            file.write(CONTENT)
            file.seek(0)
            files = self.files(lambda exchange: (file.truncate(0), accept(exchange)))
            self.failure(LockstepError, files.put, "a", file)
            self.assertEqual(self.finished, [])

    def test_content_of_another_size_is_not_stored(self):
        for size in 0, 256 << 10, len(CONTENT) - 1, len(CONTENT) + 1:
            self.refuses([CONTENT], size=size)
            self.refuses(CONTENT, size=size)
        self.assertEqual(self.files().put("a", [CONTENT], size=len(CONTENT)).sha256, SUM)

    def limited(self, most, refusal, progress):
        self.taken, self.refused = [], 0

        def node(exchange):
            if len(exchange.body) > most:
                self.refused += 1
                more = {"retryable": False, "limit": "max_bytes", **refusal}
                exchange.answer(problem("too_large", 413, **more), 413)
                return
            self.taken.append(exchange.body)
            if is_last(exchange):
                accept(exchange)
            else:
                exchange.answer({"path": "a", **progress}, 202)

        return self.files(node)

    def test_parts_fit_the_limit_of_the_caller(self):
        for most, refusal, progress, refusals in (
            (50_000, {"max_bytes": 50_000}, {}, 1),
            (50_000, {}, {}, 3),  # an older node doesn't name the limit
            (300_000, {}, {"max_bytes": 300_000}, 0),
        ):
            self.limited(most, refusal, progress).put("a", [CONTENT])
            self.assertEqual((b"".join(self.taken), self.refused), (CONTENT, refusals))
            self.assertIn(SUM, self.finished[-1])
        error = self.failure(LockstepError, self.limited(0, {}, {}).put, "a", "text")
        self.assertEqual((error.code, error.outcome), ("too_large", "not_applied"))

    def test_put_cancels_what_nobody_will_continue(self):
        self.failure(OSError, self.files().put, "a", failing())
        self.assertEqual(self.cancelled, [f"/v1/groups/g/uploads/a?id={self.id}"])
        changed = problem("changed", 412, retryable=False)
        self.failure(LockstepError, self.files(lambda e: e.answer(changed, 412)).put, "a", CONTENT)
        self.assertEqual(len(self.cancelled), 1)

    def test_put_keeps_an_upload_whose_id_the_caller_needs(self):
        self.failure(OSError, self.files().put, "a", failing(), id="mine")
        self.assertEqual(self.cancelled, [])
        error = self.failure(LockstepError, self.files(lose_last, timeout=0.5).put, "a", CONTENT)
        self.assertEqual((error.outcome, self.cancelled), ("unknown", []))


class AsyncScripted(Async, Scripted):
    pass


class Live(Blocking, unittest.TestCase):
    def test_list_and_cancel(self):
        files, path = self.client(cluster.servers()).group("main").files, new_id() + "/a ?é"
        for id in "one", "two", None:
            self.failure(OSError, files.put, path, failing(), id=id)
        one, two = files.uploads(path, page_size=1)
        self.assertEqual((one.path, one.id, one.size, two.id), (path, "one", None, "two"))
        self.assertGreater(one.received, 0)
        self.assertEqual([files.cancel_upload(path, "one") for _ in range(2)], [True, False])
        self.assertFalse(files.cancel_upload(path, "two", owner="another"))
        self.assertTrue(files.cancel_upload(path, "two", owner=two.owner))
        self.assertEqual(list(files.uploads(path)), [])


class AsyncLive(Async, Live):
    pass
