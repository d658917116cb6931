"""Batches that don't end well: silence, interrupts, and event loops that stall or close."""

import asyncio
import gc
import itertools
import json
import sys
import threading
import time
import unittest
import weakref
from concurrent import futures
from unittest import mock

from batching import STREAMED, Rig, commit, is_batch
from support import PATIENCE, Async, Blocking, eventually, on_loop

from lockstep import _batch


def silent_on_batches(_, exchange):
    exchange.hang() if is_batch(exchange) else commit(exchange)


async def gather(rig, ids, **options):
    """The first call goes alone, and the others share a batch."""
    outcomes = await asyncio.gather(*(rig.group.call("p", id=id, **options) for id in ids))
    return "".join(outcome.id for outcome in outcomes)


class Deadlines(Blocking, unittest.TestCase):
    kind = Blocking

    def watch_avoidance(self, rig):
        tried = rig.core.batches._avoidance.tried = mock.Mock()
        return tried

    def test_a_batch_that_nobody_waits_for_is_aborted_and_silence_is_a_failure(self):
        with mock.patch("lockstep._batch._FIRST_AVOIDANCE", PATIENCE):
            rig = Rig(self, self.kind, silent_on_batches)
        for _ in range(3):  # each deadline alone is too short to count
            if not rig.core.batches._avoidance.avoids(rig.core.routes[0]):
                calls = rig.time_out_in_a_batch("a", "b")
                self.assertEqual([call.exception().outcome for call in calls], ["unknown"] * 2)
        eventually(lambda: rig.mocks[0].closed and not rig.core.batches._lanes)
        self.assertTrue(rig.core.batches._avoidance.avoids(rig.core.routes[0]))
        rig.seen.clear()
        rig.check_committed(rig.together("c", "d"), ["c"], ["d"])

    def test_short_deadlines_between_answers_say_nothing_about_batches(self):
        rig = Rig(self, self.kind, lambda _, e: e.hang() if b'"a"' in e.body else commit(e))
        tried = self.watch_avoidance(rig)
        rig.core.batches._avoidance.longest_silence = PATIENCE
        for now in 0, 10:
            with mock.patch("lockstep._avoidance.time", monotonic=lambda now=now: now * PATIENCE):
                rig.time_out_in_a_batch("a", "b")
                rig.seen.clear()
                rig.check_committed(rig.together("c", "d"), ["c", "d"])
        self.assertNotIn(mock.call(mock.ANY, worked=False), tried.mock_calls)

    def test_the_cutoff_of_a_shortcut_says_nothing_about_batches(self):
        rig = Rig(self, self.kind, silent_on_batches, 2, attempt_timeout=PATIENCE)
        tried = self.watch_avoidance(rig)
        rig.core._first_server = lambda _, left: (1, time.monotonic() + left / 2)
        calls = rig.time_out_in_a_batch("a", "b")
        self.assertEqual([call.result().id for call in calls], ["a", "b"])
        eventually(lambda: not rig.core.batches._lanes)
        tried.assert_not_called()

    def test_the_timeout_of_a_line_leaves_out_its_time_in_the_queue(self):
        rig = Rig(self, self.kind)
        rig.hold()
        calls = [rig.enqueue(id, timeout=PATIENCE) for id in "ab"]
        later = time.monotonic() + 10
        with mock.patch("lockstep._batch.time", monotonic=lambda: later):
            rig.release()
            rig.check_committed(calls, ["a", "b"])
        for line in rig.seen[0][4].splitlines():
            self.assertLess(json.loads(line)["timeout"], PATIENCE - 10)

    def test_a_job_that_misses_its_cancellation_ends_by_itself(self):
        for answer in bool, lambda exchange: exchange.begin(200, STREAMED):
            rig = Rig(self, self.kind, lambda _, e, answer=answer: (answer(e), e.hang()))
            start = rig.core.runtime.start
            rig.core.runtime.start = lambda *job, start=start: start(*job) and bool
            with mock.patch("lockstep._batch._END_PATIENCE", 0.1):
                rig.time_out_in_a_batch("a", "b")
                eventually(lambda rig=rig: not rig.core.batches._lanes)

    def test_close_does_not_wait_for_a_job_that_is_stuck(self):
        rig, go_on = Rig(self, self.kind), threading.Event()

        async def stuck(*_):
            await rig.core.runtime.offload(go_on.wait, None)

        rig.core.runtime.start = lambda *job, start=rig.core.runtime.start: start(*job) and bool
        rig.core.batches._exchange = stuck
        self.addCleanup(go_on.set)
        rig.time_out_in_a_batch("a", "b", left=lambda: rig.core.batches._carried)
        closing = threading.Thread(target=rig.client.close)
        closing.start()
        closing.join(PATIENCE)
        self.assertFalse(closing.is_alive())


class AsyncDeadlines(Async, Deadlines):
    kind = Async

    def test_cancelling_all_calls_says_nothing_about_batches(self):
        rig = Rig(self, Async, silent_on_batches)
        tried = self.watch_avoidance(rig)
        calls = rig.together("a", "b")
        eventually(lambda: rig.seen)
        for call in calls:
            call.cancel()
        eventually(lambda: rig.mocks[0].closed and not rig.core.batches._lanes)
        tried.assert_not_called()


class Interrupts(unittest.TestCase):
    def test_an_interrupt_of_the_first_call_leaves_no_queue_behind(self):
        rig = Rig(self, Blocking)
        rig.hold()
        rig.core.batches.linger = _batch.LINGER
        for place in itertools.count():
            steps = itertools.count()

            def interrupt(frame, event, _, steps=steps, place=place):
                is_ours = frame.f_code.co_filename == _batch.__file__
                if is_ours and event in ("call", "return") and next(steps) == place:
                    raise KeyboardInterrupt

            sys.setprofile(interrupt)
            try:
                rig.group.call("p", id="a")
                break
            except KeyboardInterrupt:
                self.assertFalse(any(lane.queue for lane in rig.core.batches._lanes.values()))
            finally:
                sys.setprofile(None)
            self.assertEqual(rig.group.call("p", id="b").id, "b")
        self.assertGreater(place, 5)
        rig.release()

    def test_an_interrupt_as_a_lone_call_ends_leaves_no_lane_behind(self):
        rig = Rig(self, Blocking)

        def interrupt(*_):
            del rig.core.batches._request_ended
            raise KeyboardInterrupt

        rig.core.batches._request_ended = interrupt
        self.assertRaises(KeyboardInterrupt, rig.group.call, "p", id="a")
        self.assertEqual(rig.core.batches._lanes, {})

    def test_a_call_gets_its_result_when_an_interrupted_step_is_repeated(self):
        call = mock.Mock(**{"result.put.side_effect": [KeyboardInterrupt, None]})
        batch = _batch._Batch(mock.MagicMock(), call, mock.Mock())
        batch.waiting[call] = None
        self.assertRaises(KeyboardInterrupt, batch.give_all, bool)
        batch.give_all(bool)
        self.assertEqual((call.result.put.call_count, batch.waiting), (2, {}))

    def test_an_interrupt_as_the_job_starts_lets_the_others_go_alone(self):
        for has_started in True, False:
            rig = Rig(self, Blocking)

            def interrupted(work, finish, start=rig.core.runtime.start, has_started=has_started):
                start(work, finish) if has_started else work.close()
                raise KeyboardInterrupt

            rig.core.runtime.start = interrupted
            first, *others = rig.together("a", "b", "c")
            self.assertIsInstance(first.exception(PATIENCE), KeyboardInterrupt)
            rig.check_committed(others, ["b"], ["c"])
            self.assertEqual((rig.core.batches._carried, rig.core.batches._lanes), ({}, {}))


class Loops(unittest.TestCase):
    def test_a_closed_loop_is_dropped_by_the_next_call_and_by_close(self):
        for then in lambda rig: rig.start("d").result(PATIENCE), lambda rig: rig.client.close():
            rig = Rig(self, Async, lambda _, e: (commit(e, end=False), is_batch(e) and e.hang()))
            loop = asyncio.new_event_loop()
            with mock.patch("lockstep._batch._END_PATIENCE", PATIENCE):
                self.assertEqual(loop.run_until_complete(gather(rig, "abc")), "abc")
            loop.close()
            loop = weakref.ref(loop)
            with self.assertNoLogs("asyncio"):
                then(rig)
                gc.collect()
            self.assertEqual((rig.core.batches._carried, rig.core.batches._lanes), ({}, {}))
            self.assertIsNone(loop())
            eventually(lambda rig=rig: rig.mocks[0].closed)

    def test_answers_that_arrive_while_the_loop_stalls_count(self):
        stalled, answered = threading.Event(), []
        rig = Rig(self, Async, lambda _, e: (stalled.wait(PATIENCE), answered.append(commit(e))))

        async def scenario(timeout):
            calls = asyncio.ensure_future(gather(rig, "abc", timeout=timeout))
            while len(rig.seen) < 2 and not calls.done():
                await asyncio.wait([calls], timeout=0.01)
            deadline = time.monotonic() + timeout + 0.01
            stalled.set()
            eventually(lambda: len(answered) == 2 and time.monotonic() > deadline)
            return await calls

        self.assertEqual(asyncio.run(scenario(2), debug=False), "abc")

    def test_two_loops_at_once(self):
        together = threading.Barrier(4, timeout=PATIENCE)  # a single request and a batch of each
        rig = Rig(self, Async, lambda _, exchange: (together.wait(), commit(exchange)))
        with futures.ThreadPoolExecutor() as pool:
            other = pool.submit(asyncio.run, gather(rig, "abc"))
            self.assertEqual((on_loop(gather(rig, "xyz")), other.result()), ("xyz", "abc"))
        self.assertEqual(sorted("".join(seen[2]) for seen in rig.seen), ["a", "bc", "x", "yz"])
        eventually(lambda: not rig.core.batches._lanes)
