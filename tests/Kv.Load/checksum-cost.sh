#!/usr/bin/env bash
# Prints the share of three members' CPU time that goes into the checksums of their messages, for puts of several sizes.
# Needs perf, curl, the ports 23791 to 23803, and Release builds of Kv.Gateway and Kv.Load. It takes about a minute.
# KV_SERVER selects another Kv.Gateway.dll, and KV_LOAD another Kv.Load.dll.
set -euo pipefail
repository=$(cd "$(dirname "$0")/../.." && pwd)
gateway=${KV_SERVER:-$repository/Kv.Gateway/bin/Release/net11.0/Kv.Gateway.dll}
load=${KV_LOAD:-$repository/tests/Kv.Load/bin/Release/net11.0/Kv.Load.dll}
scratch=$(mktemp -d)
members=()

stop_members() {
  for pid in "${members[@]}"; do
    kill -9 "$pid"
    wait "$pid" 2>/dev/null || true
    rm -f "/tmp/perf-$pid.map" "/tmp/perfinfo-$pid.map"
  done
  rm -rf "$scratch"
}
trap stop_members EXIT

# The JIT optimizes from the first call on, so that the code resembles the native program.
start_members() {
  for i in 1 2 3; do
    DOTNET_PerfMapEnabled=3 DOTNET_EnableWriteXorExecute=0 DOTNET_TC_QuickJit=0 dotnet "$gateway" --name "m$i" --data-dir "$scratch/m$i" \
      --listen-client-urls "http://127.0.0.1:2379$i" --advertise-client-urls "http://127.0.0.1:2379$i" \
      --listen-peer-urls "http://127.0.0.1:2380$i" --initial-advertise-peer-urls "http://127.0.0.1:2380$i" \
      --initial-cluster m1=http://127.0.0.1:23801,m2=http://127.0.0.1:23802,m3=http://127.0.0.1:23803 >"$scratch/m$i.log" 2>&1 &
    members+=($!)
  done
  for i in 1 2 3; do
    curl --silent --fail --retry 60 --retry-delay 1 --retry-all-errors --output /dev/null "http://127.0.0.1:2379$i/health"
  done
}

# Puts go to a follower, so that each value crosses the network three times.
measure() {
  local bytes=$1 keys=$2 follower=1
  if curl --silent http://127.0.0.1:23791/metrics | grep '^etcd_server_is_leader 1' >/dev/null; then follower=2; fi
  local fill=(dotnet "$load" fill --endpoint "127.0.0.1:2379$follower" --value-bytes "$bytes" --keys "$keys")
  "${fill[@]}" >/dev/null
  perf record --quiet -e cpu-clock -F 2000 -g -p "$(IFS=,; echo "${members[*]}")" -o "$scratch/perf.data" -- "${fill[@]}" >/dev/null

  # One paragraph is one sample with its stack. The JIT compiler's thread does not count.
  perf script -i "$scratch/perf.data" -F comm,ip,sym | awk -v RS= -v bytes="$bytes" '
    /^ *\.NET (TC|Tiered)/ { next }
    { all++ }
    /Crc32C|ChecksummedFrame/ {
      if (/Remoting\.(PeerFrameReader::(AppendCrc|ReadHead|TryTake)|PeerFrameReader\+<ReadLarge|ChecksummedFrame|PeerStreamWriter::FinishFrames)/) peers++
      else files++
    }
    END { printf "%d bytes: messages %.2f %%, other checksums %.2f %% of %d samples\n", bytes, 100 * peers / all, 100 * files / all, all }'
}

start_members
measure 256 50000
measure 10000 5000
measure 200000 300
