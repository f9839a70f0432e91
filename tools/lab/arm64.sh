#!/bin/sh
# Packs the program for two architectures on x64, and runs its arm64 part under emulation: first `doctor`, which tests the native
# addons, and then a node that joins an x64 seed and generates the load of a scenario.
#
# It needs Debian's qemu-user-static and libstdc++6-arm64-cross, and Linux 6.7 or newer, where the emulator can be registered
# in a user namespace without affecting the machine. QEMU names another copy of the emulator.
set -eu
if [ "${1:-}" != inside ]; then
  folder=$(mktemp -d)
  trap 'rm -rf "$folder"' EXIT
  node "$(dirname "$0")/../../node/quilt-swarm.mjs" bundle --arch amd64,arm64 --out "$folder/bundle.tar.gz"
  unshare --map-root-user --net --pid --fork --kill-child --mount-proc "$0" inside "$folder"
  exit
fi

cd "$2"
tar -xzf bundle.tar.gz
ip link set lo up
mkdir binfmt bin
mount -t binfmt_misc none binfmt
# The machine type of an ELF file is at offset 18.
printf '%s\n' ":arm64:M:18:\\xb7\\x00::${QEMU:-$(command -v qemu-aarch64-static)}:F" >binfmt/register
export QEMU_LD_PREFIX="${QEMU_LD_PREFIX:-/usr/aarch64-linux-gnu}" QEMU_CPU=neoverse-n1 QUILT_WORKERS=1
printf '#!/bin/sh\necho Linux aarch64\n' >bin/uname
chmod +x bin/uname
emulated() { PATH="$PWD/bin:$PATH" "$@"; }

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
./quilt-swarm seed --expect-nodes 1 --scenario scenario.yaml --data seed --listen /ip4/127.0.0.1/tcp/4001 >output &
seed=$!
{
  read -r ticket
  emulated ./quilt-swarm join "$ticket" --data node --listen /ip4/127.0.0.1/tcp/4003 &
  tee summary.txt
} <output
# An emulated node may be slow enough to taint the run.
wait "$seed" || [ $? = 116 ]
grep -q '2 of 2 met' summary.txt
echo 'the arm64 node met the thresholds'
