"""Runs containerd and a kubelet without an API server, and a DNS server for its static pods."""
import json
import pathlib
import signal
import subprocess
import time
import urllib.request
from collections.abc import Callable
from typing import Any

ADDRESS = '10.9.0.1'
PODS = pathlib.Path('/pods')
HOSTS = pathlib.Path('/run/pod-hosts')

CONTAINERD = '''version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:1"
disable_apparmor = true
cni.bin_dir = "/usr/lib/cni"
'''
NETWORK = {
    'cniVersion': '1.0.0',
    'name': 'pods',
    'plugins': [{'type': 'bridge', 'isDefaultGateway': True, 'ipam': {'type': 'host-local', 'subnet': '10.88.0.0/24'}}],
}
KUBELET = {
    'apiVersion': 'kubelet.config.k8s.io/v1beta1',
    'kind': 'KubeletConfiguration',
    'staticPodPath': str(PODS),
    'clusterDNS': [ADDRESS],
    'enableServer': False,
    'address': '127.0.0.1',
    'readOnlyPort': 10255,
    'authentication': {'webhook': {'enabled': False}},
    'authorization': {'mode': 'AlwaysAllow'},
    'makeIPTablesUtilChains': False,
    'runtimeRequestTimeout': '10m',
}


def run(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def start(*command: str) -> subprocess.Popen[bytes]:
    with open(f'/results/{command[0]}.log', 'ab') as log:
        return subprocess.Popen(command, stdout=log, stderr=log)


def write(path: str, text: str) -> str:
    pathlib.Path(path).parent.mkdir(parents=True, exist_ok=True)
    pathlib.Path(path).write_text(text, encoding='utf-8')
    return path


def fetch(url: str) -> str:
    """Returns an empty text while the server does not answer."""
    try:
        with urllib.request.urlopen(url, timeout=60) as response:
            return response.read().decode()
    except OSError:
        return ''


def until(what: str, find: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + 900
    while not (found := find()):
        if time.monotonic() > deadline:
            raise TimeoutError(f'not true after 15 minutes: {what}')
        time.sleep(2)
    print(f'{time.monotonic():6.0f} s  {what}')
    return found


class Node:
    def __init__(self) -> None:
        PODS.mkdir()
        HOSTS.touch()
        write('/etc/cni/net.d/pods.conflist', json.dumps(NETWORK))
        self._dns = start('dnsmasq', '--no-daemon', '--user=root', '--group=root', '--no-resolv', '--local=/svc/', f'--addn-hosts={HOSTS}')
        start('containerd', '--config', write('/etc/containerd/config.toml', CONTAINERD))
        until('containerd listens', pathlib.Path('/run/containerd/containerd.sock').exists)
        for image in pathlib.Path('/images').iterdir():
            run('ctr', '--connect-timeout=5m', '--namespace=k8s.io', 'images', 'import', str(image))
        start('kubelet', '--config', write('/etc/kubelet.json', json.dumps(KUBELET)))

    def add(self, pod: dict[str, Any]) -> None:
        partial = write('/pod.json', json.dumps(pod))
        pathlib.Path(partial).rename(PODS / pod['metadata']['name'])

    def remove(self, name: str) -> None:
        process = self.process_of(name)
        (PODS / name).unlink()
        until(f'{name} has stopped', lambda: not pathlib.Path(f'/proc/{process}').exists())

    def ready(self, name: str, restarts: int = 0) -> str:
        """Waits until the pod's probes pass, and returns its address."""
        until(f'{name} is ready after {restarts} restarts', lambda: {'ready': True, 'restartCount': restarts}.items() <= self.container(name).items())
        return self._statuses()[name].get('podIP', ADDRESS)    # a pod in the host's network has none

    def container(self, name: str) -> dict[str, Any]:
        return self._statuses().get(name, {}).get('containerStatuses', [{}])[0]

    def process_of(self, name: str) -> int:
        container = self.container(name)['containerID'].removeprefix('containerd://')
        return int(pathlib.Path(f'/run/containerd/io.containerd.runtime.v2.task/k8s.io/{container}/init.pid').read_text(encoding='ascii'))

    def _statuses(self) -> dict[str, Any]:
        """Also publishes the pods' addresses, as the manifest's headless service would."""
        assert self._dns.poll() is None, 'dnsmasq has exited'
        pods = json.loads(fetch('http://127.0.0.1:10255/pods') or '{}').get('items') or []
        statuses = {pod['metadata']['name'].removesuffix('-guest'): pod['status'] for pod in pods}
        hosts = sorted(f'{status["podIP"]} {name}.kvactors.default.svc\n' for name, status in statuses.items() if 'podIP' in status)
        if ''.join(hosts) != HOSTS.read_text(encoding='ascii'):
            HOSTS.write_text(''.join(hosts), encoding='ascii')
            self._dns.send_signal(signal.SIGHUP)
        return statuses
