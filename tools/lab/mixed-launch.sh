#!/bin/sh
# Runs the launches of architectures.test.ts, which mix x64 and emulated arm64 instances. Arguments go to Vitest.
#
# It needs root, what as-arm64.sh needs, and a free core. On a busy machine, emulated nodes start so slowly that they are declared lost.
set -eu
cd "$(dirname "$0")/../.."
[ "$(id -u)" = 0 ] || { echo 'this lab needs root' >&2; exit 1; }
QEMU=${QEMU:-$(command -v qemu-aarch64-static)} || { echo 'see as-arm64.sh for the packages to install' >&2; exit 1; }
export QEMU
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
node node/quilt-swarm.mjs bundle --arch amd64,arm64 --out "$folder/bundle.tar.gz"

# The variable enables the tests, and names the cache that `bundle` has filled.
QUILT_TEST_ARM64=${XDG_CACHE_HOME:-$HOME/.cache} npx --no -- vitest run --config test/vitest.config.ts test/long/cloud/architectures "$@"
