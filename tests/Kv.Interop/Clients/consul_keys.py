"""Exercises Python's consul. Argument: the port. Prints one line per step and stops at the first failure."""
import sys
import threading

import consul

client = consul.Consul(host="127.0.0.1", port=int(sys.argv[1]))

assert client.kv.put("py/a", "1", flags=3) is True
index, entry = client.kv.get("py/a")
assert (entry["Value"], entry["Flags"]) == (b"1", 3), entry
assert client.kv.put("py/a", "2", cas=0) is False
assert client.kv.put("py/a", "2", cas=entry["ModifyIndex"]) is True
assert client.kv.put("py/d/b", "") is True
assert client.kv.get("py/", keys=True)[1] == ["py/a", "py/d/b"]
assert client.kv.get("py/", keys=True, separator="/")[1] == ["py/a", "py/d/"]
assert [item["Value"] for item in client.kv.get("py/", recurse=True)[1]] == [b"2", None]
assert client.kv.get("py/none")[1] is None
print("kv")

index, _ = client.kv.get("py/a")
threading.Timer(0.2, lambda: client.kv.put("py/a", "3")).start()
later, entry = client.kv.get("py/a", index=index, wait="20s")
assert int(later) > int(index) and entry["Value"] == b"3", (index, later, entry)
print("wait")

assert client.kv.delete("py/", recurse=True) is True and client.kv.get("py/", recurse=True)[1] is None
one = client.session.create(name="one", ttl=10, lock_delay=0)
two = client.session.create(behavior="delete", lock_delay=0)
assert client.kv.put("lock", "1", acquire=one) and not client.kv.put("lock", "2", acquire=two)
assert client.kv.get("lock")[1]["Session"] == one
assert client.kv.put("lock", "1", release=one) and client.kv.put("lock", "2", acquire=two)
assert client.session.renew(one)["ID"] == one and client.session.info(one)[1]["Name"] == "one"
assert client.session.destroy(two) is True and client.kv.get("lock")[1] is None
assert [session["ID"] for session in client.session.list()[1]] == [one]
print("session")
