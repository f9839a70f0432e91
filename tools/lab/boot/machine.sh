#!/bin/sh
# Boots one machine: machine.sh BASE FOLDER FLAG... mounts a fresh overlay on the Debian image in BASE and boots it. The mount is
# in this process's namespace, so it disappears however the process exits.
set -eu
base=$1 folder=$2
shift 2
# Machines that shared a cgroup would mistake each other's services for their own.
for tree in /sys/fs/cgroup /sys/fs/cgroup/unified /sys/fs/cgroup/systemd; do
  [ -e "$tree/cgroup.procs" ] || continue
  mkdir -p "$tree/${folder##*/}"
  echo 0 >"$tree/${folder##*/}/cgroup.procs"
done
mount -t overlay overlay -o "lowerdir=$base,upperdir=$folder/disk,workdir=$folder/work" "$folder/root"
# systemd-nspawn exits with 133 when the machine requests a reboot.
code=133
while [ "$code" = 133 ]; do
  code=0
  systemd-nspawn --quiet --directory="$folder/root" --register=no --keep-unit --boot --console=pipe "$@" || code=$?
done
exit "$code"
