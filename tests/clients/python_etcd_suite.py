"""The integration tests that python-etcd comes with, against the `etcd` on PATH: that is musterd here.

Owns: what they need and a machine of today lacks, and which are run. They use fixed ports, so they want a network of their own.
Left out are those over TLS, whose certificates are signed with SHA-1, and those of users, which a newer API than theirs breaks. The status is 0 when all that are run hold.
"""
import contextlib
import json
import sys
import time
import types
import unittest
import urllib.request

if not hasattr(unittest.TestCase, 'assertEquals'):
    unittest.TestCase.assertEquals = unittest.TestCase.assertEqual
# All that they take of nose: a mark for what is no test.
nose = types.ModuleType('nose')
nose.tools = types.ModuleType('nose.tools')
nose.tools.nottest = lambda _function: None
sys.modules.update({'nose': nose, 'nose.tools': nose.tools})

from etcd.tests.integration import helpers, test_simple  # noqa: E402

WAIT_S = 30
# Each of TestClusterFunctions starts three members; one of them is enough to see a client reconnect.
WANTED = ['TestSimple', 'TestErrors', 'TestWatch', 'TestClusterFunctions.test_reconnect']

# They wait two seconds for every process, whatever it does. The functions below wait for the event itself.
helpers.time = types.SimpleNamespace(sleep=lambda _seconds: None)
run = helpers.EtcdProcessHelper.run
kill_and_remove = helpers.EtcdProcessHelper.kill_one


def run_until_served(self, number=1, proc_args=None):
    run(self, number, list(proc_args or []))
    # A client learns of the members when it is made: by then all have to be known to all.
    wait_for('all members', lambda: all(len(answer.split(b', ')) == number for answer in answers(self, '/v2/machines')))


def wait_for(what, holds):
    until = time.monotonic() + WAIT_S
    while True:
        with contextlib.suppress(OSError):
            if holds():
                return
        assert time.monotonic() < until, f'waited {WAIT_S} s for {what}'
        time.sleep(0.05)


def answers(helper, path):
    """What each running member answers. Raises OSError while one of them does not."""
    for slot in helper.processes:
        with urllib.request.urlopen(f'http://127.0.0.1:{helper.port_range_start + slot}{path}', timeout=WAIT_S) as answer:
            yield answer.read()


def kill_one(helper, slot):
    """The process has to be gone before its data are removed and its ports are used again."""
    _directory, process = helper.processes[slot]
    process.kill()
    process.wait(WAIT_S)
    kill_and_remove(helper, slot)


def stop_all(self):
    for slot in list(self.processes):
        kill_one(self, slot)


def kill_one_and_wait(self, slot):
    """A test goes on with the others: as its author has it, once they have a leader."""
    kill_one(self, slot)
    wait_for('a leader', lambda: any(json.loads(answer)['state'] == 'StateLeader' for answer in answers(self, '/v2/stats/self')))


helpers.EtcdProcessHelper.run = run_until_served
helpers.EtcdProcessHelper.stop = stop_all
helpers.EtcdProcessHelper.kill_one = kill_one_and_wait

if __name__ == '__main__':
    unittest.main(module=test_simple, argv=['integration', *WANTED], verbosity=2)
