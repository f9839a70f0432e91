#!/bin/sh
# Makes an unpacked Debian one that machines boot from: base.sh FOLDER. Of all its packages' scripts a boot needs these lines.
set -eu
folder=$1

cp "$folder/usr/share/base-passwd/passwd.master" "$folder/etc/passwd"
cp "$folder/usr/share/base-passwd/group.master" "$folder/etc/group"
ldconfig -r "$folder"
cat "$folder"/usr/share/ca-certificates/mozilla/*.crt >"$folder/etc/ssl/certs/ca-certificates.crt"
# By this name newer units of cloud-init call it.
[ ! -e "$folder/usr/bin/nc.openbsd" ] || ln -s nc.openbsd "$folder/usr/bin/nc"
# As the vendors' images have it: cloud-init, and networkd, for whose network it waits.
units=$(cd "$folder/usr/lib/systemd/system" && ls cloud-*.service cloud-*.socket | grep -v hotplug)
# shellcheck disable=SC2086
systemctl --quiet --root="$folder" enable $units dbus.socket systemd-networkd.service
# Python would compile what it imports anew in each boot.
chroot "$folder" sh -c 'python3 -m compileall -q /usr/lib/python3*' >/dev/null || true
# User data comes from the machine's own disk: no metadata service is asked.
printf 'datasource_list: [ NoCloud, None ]\nnetwork: { config: disabled }\n' >"$folder/etc/cloud/cloud.cfg.d/99-lab.cfg"
