#!/bin/sh
# Usage: base.sh FOLDER
# Makes an unpacked Debian tree bootable. These are the only steps of the packages' install scripts that a boot needs.
set -eu
folder=$1

cp "$folder/usr/share/base-passwd/passwd.master" "$folder/etc/passwd"
cp "$folder/usr/share/base-passwd/group.master" "$folder/etc/group"
ldconfig -r "$folder"
cat "$folder"/usr/share/ca-certificates/mozilla/*.crt >"$folder/etc/ssl/certs/ca-certificates.crt"
# Newer cloud-init units call netcat as `nc`.
[ ! -e "$folder/usr/bin/nc.openbsd" ] || ln -s nc.openbsd "$folder/usr/bin/nc"
# Enable the same units as the providers' images: cloud-init, and networkd, which cloud-init waits for.
units=$(cd "$folder/usr/lib/systemd/system" && ls cloud-*.service cloud-*.socket | grep -v hotplug)
# shellcheck disable=SC2086
systemctl --quiet --root="$folder" enable $units dbus.socket systemd-networkd.service
# Precompile the Python modules, which would otherwise be compiled on every boot.
chroot "$folder" sh -c 'python3 -m compileall -q /usr/lib/python3*' >/dev/null || true
# User data is read from the machine's disk, so no metadata service is contacted.
printf 'datasource_list: [ NoCloud, None ]\nnetwork: { config: disabled }\n' >"$folder/etc/cloud/cloud.cfg.d/99-lab.cfg"
