#!/bin/sh
# Usage: debian.sh FOLDER SUITE MIRROR PACKAGE,PACKAGE
# Creates a minimal Debian tree. The packages are only unpacked: skipping their install scripts reduces the CPU time
# from minutes to seconds.
set -eu
folder=$1 suite=$2 mirror=$3 packages=$4

debootstrap --download-only --variant=minbase --include="$packages" "$suite" "$folder" "$mirror"
mkdir -p "$folder/usr/bin" "$folder/usr/sbin" "$folder/usr/lib" "$folder/usr/lib64"
for name in bin sbin lib lib64; do ln -sfn "usr/$name" "$folder/$name"; done
for package in "$folder"/var/cache/apt/archives/*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -x -C "$folder" --keep-directory-symlink
done
rm -rf "$folder/var/cache/apt" "$folder/var/lib/apt" "$folder/debootstrap" "$folder/usr/share/locale" "$folder/usr/share/doc"
