"""A pytest plugin that makes kazoo's test cluster start KvActors members instead of ZooKeeper servers.

Only ManagedZooKeeper.run is replaced. kazoo's own stop, reset and destroy work on the process and the folder that it leaves.
"""
import json
import os
import re
import subprocess
from pathlib import Path

from kazoo.testing.common import ManagedZooKeeper


def pytest_addoption(parser):
    parser.addoption("--kvactors", required=True, help="path of Kv.Gateway.dll or of the native program")
    parser.addoption("--kvactors-logs", required=True, type=Path, help="folder for the members' logs")


def pytest_configure(config):
    ManagedZooKeeper.run = lambda member: run(member, config.getoption("--kvactors"), config.getoption("--kvactors-logs"))


def settings(member):
    """Translates the superuser and the DIGEST-MD5 users that the tests configure. The four-letter words they use are on by default."""
    digest = re.search(r"superDigest=(\S+)", " ".join(member.java_system_properties))
    users = re.findall(r'user_(\w+)="([^"]*)"', member.jaas_config or "")
    return {"super-digest": digest[1] if digest else "", "sasl-users": [f"{name}:{password}" for name, password in users]}


def run(member, program, logs):
    if member.running:
        return
    hocon = Path(member.working_path, "kvactors.conf")
    hocon.parent.mkdir(exist_ok=True)
    hocon.write_text(f"kv.zookeeper = {json.dumps(settings(member))}\n")
    ports = sorted(str(info.client_port) for info in [member.server_info, *member.peers])
    command = [Path(__file__).with_name("server"), program, member.working_path, str(member.client_port), *ports]
    with open(logs / f"server-{member.client_port}.log", "a") as log:
        member.process = subprocess.Popen(command, env={**os.environ, "KV_HOCON": str(hocon)}, stdout=log, stderr=log)
    member._running = True
