"""Uses kazoo's operations, watches and recipes against the servers in the first argument."""
import queue
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NoAuthError, RolledBackError
from kazoo.security import make_digest_acl

PATIENCE = 30

first, second = KazooClient(sys.argv[1]), KazooClient(sys.argv[1])
first.start(PATIENCE)
second.start(PATIENCE)

first.create("/app/config", b"1", makepath=True)
values = queue.Queue()
second.sync("/app/config")
second.DataWatch("/app/config", lambda data, stat: values.put(data))
assert values.get(timeout=PATIENCE) == b"1"
assert first.set("/app/config", b"2", version=0).version == 1
assert values.get(timeout=PATIENCE) == b"2"
print("nodes, watch")

refused = first.transaction()
refused.create("/app/extra")
refused.check("/app/config", 0)
assert [type(result) for result in refused.commit()] == [RolledBackError, BadVersionError]
with first.transaction() as accepted:
    accepted.create("/app/extra")
    accepted.check("/app/config", 1)
assert sorted(first.get_children("/app")) == ["config", "extra"]
print("transaction")

first.create("/secret", b"s", acl=[make_digest_acl("ann", "password", all=True)])
second.sync("/secret")
try:
    second.get("/secret")
    raise AssertionError("read without a password")
except NoAuthError:
    second.add_auth("digest", "ann:password")
assert second.get("/secret")[0] == b"s"
print("acl")

counter = first.Counter("/counter")
counter += 5
jobs = first.Queue("/jobs")
jobs.put(b"later", priority=200)
jobs.put(b"sooner", priority=1)
assert (counter.value, jobs.get(), jobs.get(), jobs.get()) == (5, b"sooner", b"later", None)
print("counter, queue")

assert first.Lock("/lock", "first").acquire(timeout=PATIENCE)
waiting = second.Lock("/lock", "second")
assert not waiting.acquire(blocking=False)
first.stop()
assert waiting.acquire(timeout=PATIENCE)
assert waiting.contenders() == ["second"]
second.stop()
print("lock")
