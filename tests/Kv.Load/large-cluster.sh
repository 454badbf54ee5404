#!/usr/bin/env bash
# Loads three members, deletes and compacts two thirds of the keys, and replaces a member. Prints the time and the number of elections of each step.
# Usage: large-cluster.sh [KEYS [VALUE_BYTES]]       needs etcdctl, etcd's benchmark, and: dotnet build -c Release Kv.Gateway
# KV_SERVER selects another build. Everything runs on loopback, and needs four times KEYS × VALUE_BYTES of free disk.
set -euo pipefail
cd "$(dirname "$0")/../.."
keys=${1:-1000000} value_bytes=${2:-3072}
server=("${KV_SERVER:-Kv.Gateway/bin/Release/net11.0/Kv.Gateway.dll}")
[[ ${server[0]} != *.dll ]] || server=(dotnet "${server[0]}")
folder=$(mktemp -d "${TMPDIR:-/tmp}/large-cluster.XXXXXX")
trap 'kill -9 $(jobs -p) 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$folder"' EXIT
declare -A pid

client() { echo "http://127.0.0.1:1837$1"; }
peer() { echo "http://127.0.0.1:1838$1"; }
ctl() { etcdctl --command-timeout=120s --endpoints="$(client "$1")" "${@:2}"; }
status() { ctl "$1" endpoint status -w fields | awk -v name="\"$2\"" '$1 == name { print $3; exit }'; }
written() { awk '/^write_bytes/ { print int($2 / 1048576) }' "/proc/${pid[$1]}/io"; }
slowest() { tr '\r' '\n' | awk '/Slowest/ { print "slowest put", $2, "s" }'; }

# start MEMBER new|existing
start() {
  "${server[@]}" --name "m$1" --data-dir "$folder/m$1" --quota-backend-bytes $((1 << 40)) --initial-cluster-state "$2" \
    --listen-client-urls "$(client "$1")" --advertise-client-urls "$(client "$1")" \
    --listen-peer-urls "$(peer "$1")" --initial-advertise-peer-urls "$(peer "$1")" \
    --initial-cluster "m1=$(peer 1),m2=$(peer 2),m3=$(peer 3)" >> "$folder/m$1.log" 2>&1 &
  pid[$1]=$!
}

ready() {
  until ctl "$1" --command-timeout=2s get none > /dev/null 2>&1; do
    kill -0 "${pid[$1]}" 2>/dev/null || { tail -n 3 "$folder/m$1.log"; return 1; }
    sleep 0.2
  done
}

# report STEP DETAILS
report() {
  local now
  now=$(status "$leader" RaftTerm)
  echo "$1: $((SECONDS - began)) s, $((now - term)) elections, $2"
  term=$now began=$SECONDS
}

for member in 1 2 3; do start "$member" new; done
for member in 1 2 3; do
  ready "$member"
  if [ "$(status "$member" MemberID)" = "$(status "$member" Leader)" ]; then leader=$member; else follower=$member; fi
done
term=$(status "$leader" RaftTerm) began=$SECONDS
put=(benchmark --endpoints="$(client "$leader")" put --key-size=16)

report load "$("${put[@]}" --conns=100 --clients=500 --total="$keys" --key-space-size="$keys" --sequential-keys --val-size="$value_bytes" 2>/dev/null | slowest)"

old=$(printf %x "$(status "$follower" MemberID)") before=$(written "$leader")
kill -9 "${pid[$follower]}"
wait "${pid[$follower]}" 2>/dev/null || true           # a large process takes a while to release its ports
ctl "$leader" member remove "$old" > /dev/null
rm -rf "$folder/m$follower"
until ctl "$leader" member add "m$follower" --peer-urls="$(peer "$follower")" > /dev/null 2>&1; do sleep 1; done
began=$SECONDS
start "$follower" existing
"${put[@]}" --conns=10 --clients=50 --rate=1000 --total=20000 --key-space-size=1000 --val-size=256 2>/dev/null | slowest > "$folder/beside" &
writer=$!
ready "$follower"
report "replace a member" "the leader wrote $(($(written "$leader") - before)) MiB"
wait "$writer"
echo "  beside 1,000 puts a second: $(cat "$folder/beside")"

# The first byte of a key is the low end of its number, so these deletes thin out every segment.
before=$(du -sm "$folder/m$leader" | cut -f1) began=$SECONDS
for byte in $(seq 128 2 254) $(seq 129 6 254); do ctl "$leader" del --prefix "$(printf %b "\\x$(printf %x "$byte")")" > /dev/null; done
ctl "$leader" compact --physical "$(status "$leader" Revision)" > /dev/null
until [ "$(du -sm "$folder/m$leader" | cut -f1)" -lt $((before / 2)) ]; do kill -0 "${pid[$leader]}"; sleep 1; done
report "delete and compact" "the leader's files went from $before MiB to less than half"
