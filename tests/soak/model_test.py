#!/usr/bin/env python3
"""The soak's model refuses each kind of wrong log."""

import pathlib
import sys
import unittest

sys.path.insert(1, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import model

END = 2500


def log_of(name):
    topic = model.TOPICS[name]
    return topic, [(offset, *topic.record(1, offset)) for offset in range(END)]


class Model(unittest.TestCase):
    def judge(self, topic, right, *wrong):
        topic.check_log(1, END, right)
        for log in wrong:
            self.assertRaises(c.Failed, topic.check_log, 1, END, log)

    def test_a_log_keeps_every_record_once_and_in_order(self):
        topic, log = log_of("events")
        changed = [(*log[0][:2], b"x"), *log[1:]]
        self.judge(topic, log, [], log[1:], log[:-1], log[:9] + log[10:], log + log[-1:], log[::-1], changed)

    def test_retention_removes_only_an_old_prefix(self):
        topic, log = log_of("recent")
        self.judge(topic, log[-topic.kept :], log[1 - topic.kept :], log[:1] + log[2:])

    def test_compaction_keeps_the_last_value_of_each_key(self):
        topic, log = log_of("table")
        last = {record[1]: record for record in log}
        live = sorted(record for record in last.values() if record[2])
        deleted = next(record for record in log if record[2] and not last[record[1]][2])
        self.judge(topic, live, live[1:], sorted([*live, deleted]))

    def test_a_leak_does_not_level_off(self):
        self.assertTrue(model.levels_off([min(10 * n, 100) + n % 7 for n in range(90)]))
        self.assertFalse(model.levels_off([100 + n for n in range(90)]))

    def test_slow_growth_does_not_return_but_a_trimmed_log_does(self):
        slow = [10_000 + n for n in range(90)]
        self.assertTrue(model.levels_off(slow))
        self.assertFalse(model.returns(slow, 1))
        self.assertTrue(model.returns([10_000 + 50 * (n % 20) for n in range(90)], 1))


if __name__ == "__main__":
    unittest.main()
