"""The checks that run inside the guest. The arguments select some of PARTS."""
import functools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import traceback
from typing import Any

import yaml

from node import ADDRESS, PODS, Node, fetch, run, start, until, write

IMAGE = 'kvactors:guest'
MIB = 1 << 20

# It starts at its first use, so that it takes no processor from the memory tests.
get_node = functools.cache(Node)


def etcdctl(address: str, *arguments: str) -> str:
    return run('etcdctl', f'--endpoints={address}:2379', '--dial-timeout=1m', '--command-timeout=1m', *arguments).strip()


def heap_limit(metrics: str) -> float:
    return float(re.findall(r'^go_gc_gomemlimit_bytes (\S+)', metrics, re.MULTILINE)[0])


def manifest_pod(number: int, members: int) -> dict[str, Any]:
    """Returns the StatefulSet's pod, with stand-ins only for what needs an API server."""
    objects = yaml.safe_load_all(pathlib.Path('/repository/build/kubernetes/kvactors.yaml').read_bytes())
    by_kind = {item['kind']: item for item in objects if item}
    stateful_set, settings = by_kind['StatefulSet'], by_kind['ConfigMap']
    name = f'kvactors-{number}'
    spec = stateful_set['spec']['template']['spec']
    container = spec['containers'][0]
    del spec['serviceAccountName'], container['envFrom']

    data = f'/volumes/{members}/{name}'
    os.makedirs(data, exist_ok=True)
    os.chown(data, 0, spec['securityContext']['fsGroup'])
    os.chmod(data, 0o2770)
    spec['volumes'] = [{'name': 'data', 'hostPath': {'path': data}}, {'name': 'tls', 'emptyDir': {}}, {'name': 'auth', 'emptyDir': {}}]

    variables = {'POD_NAME': name, 'POD_NAMESPACE': 'default', **settings['data']}
    container['env'] = [{'name': key, 'value': value} for key, value in variables.items()]
    container['image'] = IMAGE
    flags = [flag for flag in container['command'] if not flag.startswith('--cluster-size=')]
    container['command'] = [','.join(flag.split(',')[:members]) if flag.startswith('--initial-cluster=') else flag for flag in flags]
    return {'apiVersion': 'v1', 'kind': 'Pod', 'metadata': {'name': name}, 'spec': spec}


def check_pod() -> None:
    node, name = get_node(), 'kvactors-0'
    node.add(manifest_pod(0, members=1))
    address = node.ready(name)
    assert heap_limit(fetch(f'http://{address}:2381/metrics')) == 1536 * MIB
    etcdctl(address, 'put', 'greeting', 'hello')

    os.kill(node.process_of(name), signal.SIGKILL)
    assert etcdctl(node.ready(name, restarts=1), 'get', '--print-value-only', 'greeting') == 'hello'

    with next(pathlib.Path('/var/log/pods').glob(f'*{name}*/kvactors/1.log')).open(encoding='utf-8') as log:
        node.remove(name)
        until('it has stopped gracefully', lambda: 'closed etcd server' in log.read())

    again = manifest_pod(0, members=1)
    again['metadata']['labels'] = {'generation': '2'}          # a static pod's id is a hash of its content
    node.add(again)
    assert etcdctl(node.ready(name), 'get', '--print-value-only', 'greeting') == 'hello'
    node.remove(name)


def check_cluster() -> None:
    node = get_node()
    names = [f'kvactors-{number}' for number in range(3)]
    for number in range(3):
        node.add(manifest_pod(number, members=3))
    addresses = [node.ready(name) for name in names]
    etcdctl(addresses[0], 'put', 'greeting', 'hello')

    os.kill(node.process_of(names[0]), signal.SIGKILL)
    node.ready(names[0], restarts=1)
    for address in addresses:
        assert etcdctl(address, 'get', '--print-value-only', 'greeting') == 'hello'
    for name in names:
        node.remove(name)


def check_kubeadm() -> None:
    version = run('kubeadm', 'version', '-o', 'short').strip()
    settings = {'apiVersion': 'kubeadm.k8s.io/v1beta4', 'kind': 'ClusterConfiguration', 'kubernetesVersion': version, 'encryptionAlgorithm': 'ECDSA-P256'}
    config = write('/etc/kubeadm.json', json.dumps(settings))
    run('kubeadm', 'init', 'phase', 'certs', 'all', '--config', config)
    run('kubeadm', 'init', 'phase', 'etcd', 'local', '--config', config)

    pod = yaml.safe_load(pathlib.Path('/etc/kubernetes/manifests/etcd.yaml').read_bytes())
    pod['spec']['containers'][0]['image'] = IMAGE
    pod['spec']['securityContext']['runAsUser'] = 0            # only root can read kubeadm's keys
    node = get_node()
    node.add(pod)
    node.ready('etcd')

    pki = '/etc/kubernetes/pki'
    as_api_server = [f'--cacert={pki}/etcd/ca.crt', f'--cert={pki}/apiserver-etcd-client.crt', f'--key={pki}/apiserver-etcd-client.key']
    assert etcdctl(f'https://{ADDRESS}', *as_api_server, 'put', 'greeting', 'hello') == 'OK'
    node.remove('etcd')


def check_memory_high() -> None:
    write('/sys/fs/cgroup/high/memory.high', str(256 * MIB))
    with start('sh', '-c', 'echo $$ > /sys/fs/cgroup/high/cgroup.procs && exec kvactors --data-dir=/volumes/high') as member:
        try:
            metrics = until('a member serves under memory.high', lambda: fetch('http://127.0.0.1:2379/metrics'))
        finally:
            member.kill()
    assert heap_limit(metrics) == 192 * MIB


def check_under_memory_max(*tests: str) -> None:
    variables = {**os.environ, 'KV_SERVER': '/usr/local/bin/kvactors', 'KV_INTEROP': 'required', 'KV_EMULATED': 'true'}
    variables |= {'DOTNET_EnableWriteXorExecute': '0', 'DOTNET_TieredPGO': '0', 'DOTNET_ThreadPool_UnfairSemaphoreSpinLimit': '0'}
    for test in tests:
        command = ['/repository/tests/Kv.Interop/bin/Release/net11.0/Kv.Interop', '-noColor', '-method', f'*{test}*']
        output = subprocess.run(command, env=variables, check=False, stdout=subprocess.PIPE, text=True).stdout
        print(output)
        assert 'Total: 1, Errors: 0, Failed: 0, Skipped: 0' in output, test


PARTS = {
    'high': check_memory_high,
    'stalled': functools.partial(check_under_memory_max, 'Clients_that_stop_reading_leave_little', 'Many_connections_that_stop_reading'),
    'full': functools.partial(check_under_memory_max, 'Too_many_keys_raise_an_alarm'),
    'watchers': functools.partial(check_under_memory_max, 'The_program_survives_stalled_watchers'),
    'pod': check_pod,
    'cluster': check_cluster,
    'kubeadm': check_kubeadm,
}


def main() -> int:
    if 'kv.guest' not in pathlib.Path('/proc/cmdline').read_text(encoding='ascii'):
        sys.exit('checks.py starts a kubelet, so it runs only in the guest')

    code = 0
    for name in sys.argv[1:] or PARTS:
        try:
            PARTS[name]()
            print(f'{name}: passed')
        except (AssertionError, LookupError, OSError, StopIteration, subprocess.CalledProcessError):
            print(f'{name}: FAILED\n{traceback.format_exc()}')
            code = 1
            for pod in PODS.glob('*'):
                pod.unlink()
    return code


if __name__ == '__main__':
    sys.exit(main())
