#!/bin/sh
# Packs the program for two architectures on x64, and runs its arm64 part under emulation: first `doctor`, which tests the native
# addons, and then a node that joins an x64 seed with the line of --join-command, and generates the load of a scenario.
#
# It needs what as-arm64.sh needs, and a free core.
set -eu
if [ "${1:-}" != inside ]; then
  folder=$(mktemp -d)
  trap 'rm -rf "$folder"' EXIT
  node "$(dirname "$0")/../../node/quilt-swarm.mjs" bundle --arch amd64,arm64 --out "$folder/bundle.tar.gz"
  unshare --map-root-user --net --pid --fork --kill-child --mount-proc "$0" inside "$folder"
  exit
fi

lab=$(cd "$(dirname "$0")" && pwd)
cd "$2"
tar -xzf bundle.tar.gz
ip link set lo up
emulated() { "$lab/as-arm64.sh" "$PWD" "$@"; }
export QUILT_WORKERS=1

emulated ./quilt-swarm doctor | tee doctor.txt
grep -q 'linux arm64' doctor.txt
grep -q sendmmsg doctor.txt
emulated runtime/node -e "require('./dist/node_modules/node-datachannel').cleanup()"

cat >scenario.yaml <<'END'
name: arm64
groups:
  users:
    type: http
    load: { endpoints: 2, shape: [{ step: 100%, for: 20s }] }
    behavior: { baseUrl: 'http://127.0.0.1:8080', think: 1s, requests: [{ name: list, url: /api/meetings }] }
thresholds:
  http_reqs: count>10
  http_req_failed: rate==0
END
./quilt-swarm target --port 8080 >/dev/null &
mkfifo output
./quilt-swarm seed --join-command --arch arm64 --expect-nodes 1 --scenario scenario.yaml --data seed --listen /ip4/127.0.0.1/tcp/4001 >output &
seed=$!
{
  while read -r line && [ "${line%% *}" != env ]; do :; done
  emulated sh -c "$line --data node --listen /ip4/127.0.0.1/tcp/4003" &
  cat
} <output
# An emulated node may be slow enough to taint the run.
wait "$seed" || [ $? = 116 ]
states=$(node -p "require('./seed/report/summary.json').thresholds.map(({ state }) => state).join()")
[ "$states" = pass,pass ]
echo 'the arm64 node met the thresholds'
