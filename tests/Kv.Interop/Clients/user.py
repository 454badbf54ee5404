"""Runs Python's etcd3 as the user alice, who may access the prefix own/. Argument: the address."""
import sys
import threading

import etcd3
import grpc

host, port = sys.argv[1].rsplit(":", 1)
client = etcd3.client(host=host, port=int(port), timeout=20, user="alice", password="alice")
client.call_credentials = client.watcher._credentials = None    # grpc gives these to TLS connections only; the token goes as metadata too

client.put("own/a", "1")
assert client.get("own/a")[0] == b"1"
assert len(list(client.get_prefix("own/"))) == 2
lease = client.lease(30)
client.put("own/leased", "v", lease=lease)
lease.revoke()
assert client.get("own/leased")[0] is None
print("own keys")

for call in (lambda: client.get("secret"), lambda: client.put("secret", "x"), lambda: list(client.get_all()), lambda: client.compact(1)):
    try:
        call()
    except grpc.RpcError as refused:
        assert refused.code() == grpc.StatusCode.PERMISSION_DENIED, refused
    else:
        raise AssertionError("it was allowed")
print("others refused")

seen = threading.Event()
client.add_watch_prefix_callback("own/", lambda response: seen.set())
client.put("own/a", "2")
assert seen.wait(20)
print("watch")
