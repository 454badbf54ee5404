#!/usr/bin/env bash
# Compares this service's Consul DNS with Consul's: answers per second and CPU time per answer, for services with three instances.
# Usage: consul-dns.sh [SECONDS]       needs dnsperf, curl, consul (1.7.3 from conda-forge), and: dotnet build -c Release Kv.Gateway
# KV_SERVER selects another build. Everything runs on loopback, one server at a time.
set -euo pipefail
cd "$(dirname "$0")/../.."
seconds=${1:-5}
folder=$(mktemp -d "${TMPDIR:-/tmp}/consul-dns.XXXXXX")
trap 'kill $(jobs -p) 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$folder"' EXIT

for i in $(seq 100); do
  echo "service$((i % 10)).service.consul A"
  echo "service$((i % 10)).service.consul SRV"
done > "$folder/queries"

# cpu PID: prints its CPU time in clock ticks (100 per second)
cpu() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }

# measure NAME PID
measure() {
  for _ in $(seq 200); do
    curl -sf http://127.0.0.1:18500/v1/health/service/consul 2>/dev/null | grep -q passing && break
    sleep 0.1
  done
  for i in $(seq 30); do
    curl -sf -X PUT http://127.0.0.1:18500/v1/agent/service/register \
      -d "{\"ID\": \"$i\", \"Name\": \"service$((i % 10))\", \"Address\": \"10.0.0.$i\", \"Port\": 80}"
  done
  dnsperf -s 127.0.0.1 -p 18600 -d "$folder/queries" -l 2 > /dev/null
  local before after
  before=$(cpu "$2")
  dnsperf -s 127.0.0.1 -p 18600 -d "$folder/queries" -l "$seconds" > "$folder/result"
  after=$(cpu "$2")
  grep -q 'NOERROR .*(100.00%)' "$folder/result" || { cat "$folder/result"; exit 1; }
  awk -v name="$1" -v ticks=$((after - before)) \
    '/Queries completed/ { answers = $3 } /Queries per second/ { printf "%-10s %8.0f answers/s  %6.1f us of CPU for each\n", name, $4, ticks * 10000 / answers }' "$folder/result"
}

cat > "$folder/consul.hcl" << END
disable_update_check = true
ports { http = 18500 dns = 18600 grpc = -1 serf_lan = 18301 serf_wan = -1 server = 18300 }
END
consul agent -dev -bind 127.0.0.1 -client 127.0.0.1 -config-file "$folder/consul.hcl" -log-level err > "$folder/consul.log" 2>&1 &
measure consul $!
kill $! && wait $! 2>/dev/null || true

server=${KV_SERVER:-Kv.Gateway/bin/Release/net11.0/Kv.Gateway.dll}
host=dotnet
[ "${server%.dll}" != "$server" ] || host=env
$host "$server" --data-dir "$folder/data" --listen-client-urls http://127.0.0.1:18379 --advertise-client-urls http://127.0.0.1:18379 \
  --listen-peer-urls http://127.0.0.1:18380 --initial-advertise-peer-urls http://127.0.0.1:18380 --initial-cluster default=http://127.0.0.1:18380 \
  --enable-consul --listen-consul-urls http://127.0.0.1:18500 --listen-consul-dns 127.0.0.1:18600 --log-outputs "$folder/kv.log" &
measure kvactors $!
