#!/bin/sh
# Usage: as-arm64.sh FOLDER COMMAND...
# Runs a command as if on an Arm machine: `uname` says so, and arm64 programs start under emulation. FOLDER is for scratch files.
#
# It needs Debian's qemu-user-static, libstdc++6-arm64-cross and libatomic1-arm64-cross, and Linux 6.7 or newer, where the emulator
# can be registered in a user namespace without affecting the machine.
# QEMU and QEMU_LD_PREFIX name other copies of the emulator and the libraries.
set -eu
[ "$1" = --inside ] || exec unshare --map-root-user --mount "$0" --inside "$@"
scratch=$(mktemp -d "$2/arm64.XXXXXX")
shift 2
mkdir "$scratch/binfmt"
mount -t binfmt_misc none "$scratch/binfmt"
# The machine type of an ELF file is at offset 18.
printf '%s\n' ":arm64:M:18:\\xb7\\x00::${QEMU:-$(command -v qemu-aarch64-static)}:F" >"$scratch/binfmt/register"
printf '#!/bin/sh\necho Linux aarch64\n' >"$scratch/uname"
chmod +x "$scratch/uname"
export PATH="$scratch:$PATH" QEMU_LD_PREFIX="${QEMU_LD_PREFIX:-/usr/aarch64-linux-gnu}" QEMU_CPU=neoverse-n1 QUILT_WORKERS=1
exec "$@"
