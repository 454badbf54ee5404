"""Lets each of four tenants fill its quota, compact and flood the cluster, while the other three work.

Arguments: the folder of the certificates, the URLs of two API servers, Consul's port and ZooKeeper's port.
"""
import json
import logging
import os
import subprocess
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

import consul
import requests
from kazoo import exceptions
from kazoo.client import KazooClient
from kazoo.handlers.threading import KazooTimeoutError

FOLDER, EAST, WEST, CONSUL_PORT, ZOOKEEPER_PORT = sys.argv[1:]
AUTHORITY = f"{FOLDER}/ca.pem"
LARGE = 200_000
FLOOD_CLIENTS = 16
FLOOD_WRITES = 96


class QuotaExceededError(exceptions.ZookeeperError):
    """kazoo has this error since 2.9."""


def files(user):
    return f"{FOLDER}/{user}.pem", f"{FOLDER}/{user}-key.pem"


def shell(command, user="root"):
    cert, key = files(user)
    return subprocess.check_output(["bash", "-c", command], env={**os.environ, "ETCDCTL_CERT": cert, "ETCDCTL_KEY": key}, text=True)


def report(name):
    return json.loads(shell(f"kvactors tenant show {name} -w json", name))["tenants"][0]


def failure_of(action):
    try:
        action()
    except Exception as failure:  # each client has its own types
        return failure
    raise AssertionError("the request was not refused")


def connect(user, timeout=60):
    cert, key = files(user)
    client = KazooClient(f"127.0.0.1:{ZOOKEEPER_PORT}", timeout=20, use_ssl=True, ca=AUTHORITY, certfile=cert, keyfile=key)
    client.start(timeout)
    return client


class Kubernetes:
    refusal = "database space exceeded"

    def __init__(self, name, url):
        self.authority = f"{FOLDER}/{name}-ca.pem"
        self.url = f"{url}api/v1/namespaces/kube-system/configmaps"

    def call(self, method, path="", **options):
        headers = {"Authorization": "Bearer administrator"}
        response = requests.request(method, self.url + path, headers=headers, verify=self.authority, **options)
        if not response.ok:
            raise RuntimeError(response.text)
        return response.json()

    def write(self, name, value):
        self.call("POST", json={"metadata": {"name": name}, "data": {"value": value}})

    def read(self, name):
        return self.call("GET", f"/{name}")["data"]["value"]

    def delete(self, name):
        self.call("DELETE", f"/{name}")


class Consul:
    refusal = "database space exceeded"

    def __init__(self):
        self.client = consul.Consul(port=int(CONSUL_PORT), scheme="https", verify=AUTHORITY, cert=files("web"))

    def write(self, name, value):
        assert self.client.kv.put(f"web/{name}", value)

    def read(self, name):
        return self.client.kv.get(f"web/{name}")[1]["Value"].decode()

    def delete(self, name):
        assert self.client.kv.delete(f"web/{name}")


class ZooKeeper:
    refusal = "QuotaExceededError"

    def __init__(self):
        self.client = connect("jobs")
        self.states = []
        self.client.add_listener(self.states.append)
        self.client.ensure_path("/jobs")

    def write(self, name, value):
        self.client.create(f"/jobs/{name}", value.encode(), ephemeral=True)

    def read(self, name):
        return self.client.get(f"/jobs/{name}")[0].decode()

    def delete(self, name):
        self.client.delete(f"/jobs/{name}")


def cycle(team, size):
    name, value = uuid.uuid4().hex, "v" * size
    team.write(name, value)
    assert team.read(name) == value
    team.delete(name)


def work(team, done):
    while not done.wait(0.1):
        cycle(team, 10)


def misbehave(name, team, others):
    team.write("spare", "v")
    shell(f"kvactors tenant set {name} --quota {report(name)['bytes'] + 5 * LARGE}")
    failure = failure_of(lambda: [cycle(team, LARGE) for _ in range(50)])
    assert team.refusal in repr(failure), repr(failure)
    assert report(name)["full"]
    team.delete("spare")
    for other in others:
        cycle(other, LARGE)

    revision = json.loads(shell("etcdctl put operator x -w json"))["header"]["revision"]
    if not isinstance(team, Kubernetes):  # the API servers compact every second
        shell(f"etcdctl compact {revision}", name)
    shell("etcdctl get /east/key --rev=2", "east")
    assert shell("etcdctl alarm list") == ""

    shell(f"kvactors tenant set {name} --quota 256MiB")
    if isinstance(team, ZooKeeper):  # its member may not have applied the new quota yet
        team.client.sync("/")
    with ThreadPoolExecutor(FLOOD_CLIENTS) as flood:
        list(flood.map(lambda _: cycle(team, LARGE), range(FLOOD_WRITES)))


def check_users(tree):
    assert isinstance(failure_of(lambda: tree.client.create("/outside")), exceptions.NoAuthError)
    neighbour = connect("web")
    assert isinstance(failure_of(lambda: neighbour.delete("/jobs")), exceptions.NoAuthError)
    assert isinstance(failure_of(lambda: neighbour.create("/outside")), exceptions.NoAuthError)
    shell("kvactors tenant set web --subtree /teams/web")
    neighbour.sync("/")
    assert isinstance(failure_of(lambda: neighbour.create("/teams", ephemeral=True)), exceptions.NoAuthError)
    neighbour.ensure_path("/teams/web")
    neighbour.stop()

    disconnected = threading.Event()
    tree.client.add_listener(lambda _: disconnected.set())
    shell("etcdctl user delete jobs")
    assert disconnected.wait(60)
    assert isinstance(failure_of(lambda: connect("jobs", timeout=1)), KazooTimeoutError)


def main():
    logging.disable(logging.CRITICAL)
    exceptions.EXCEPTIONS[-125] = QuotaExceededError
    teams = {"east": Kubernetes("east", EAST), "west": Kubernetes("west", WEST), "web": Consul(), "jobs": ZooKeeper()}
    for name, team in teams.items():
        others = [other for other in teams.values() if other is not team]
        done = threading.Event()
        with ThreadPoolExecutor() as pool:
            working = [pool.submit(work, other, done) for other in others]
            try:
                misbehave(name, team, others)
            finally:
                done.set()
        for result in working:
            result.result()
        usage = report(name)
        assert all(usage[figure] > 0 for figure in ("connections", "requests", "refusals", "usedSeconds")), usage
        print(name)

    assert teams["jobs"].states == []
    check_users(teams["jobs"])
    print("users")


main()
