#!/bin/sh
# Usage: image.sh FOLDER [TARGET [LAYOUT]]
# Builds the container image without a registry, and runs the example of docs/start/getting-started.md in it: as the image's
# user, and as an unknown user on a read-only root file system. It needs root, debootstrap, podman, runc (crun does
# not support hybrid cgroups) and slirp4netns.
# The base images and all of Podman's storage are kept in FOLDER. With LAYOUT, the image is not run, but saved in that folder.
set -eu
mkdir -p "$1"
folder=$(realpath "$1") target=${2:-default} layout=${3:+$(realpath "$3")}
cd "$(dirname "$0")/../.."

# Everything runs in a network namespace of its own, which reaches the package registries without firewall rules.
unshare --net sleep 3600 &
holder=$!
trap 'kill $holder ${slirp:-}' EXIT
while [ "$(readlink /proc/$holder/ns/net)" = "$(readlink /proc/$$/ns/net)" ]; do sleep 0.1; done
slirp4netns --configure --mtu 65520 --disable-host-loopback $holder tap0 >/dev/null &
slirp=$!

podman() {
  nsenter --net=/proc/$holder/ns/net podman --root "$folder/storage" --runroot "$folder/run" --tmpdir "$folder/tmp" \
    --runtime runc --cgroup-manager cgroupfs --events-backend none "$@"
}

if ! podman image exists lab-debian; then
  [ -x "$folder/debian/usr/bin/apt-get" ] || debootstrap --variant=minbase --include=libatomic1 bookworm "$folder/debian"
  tar -c -C "$folder/debian" --exclude '*.deb' . | podman import --quiet - lab-debian
fi

# Debian with this machine's npm, certificate authorities and Node, which must be an official build.
if ! podman image exists lab-node; then
  mkdir -p "$folder/node"
  cp -L "$(node --print process.execPath)" /etc/ssl/certs/ca-certificates.crt "$folder/node"
  cp -rT "$(dirname "$(realpath "$(command -v npm)")")/.." "$folder/node/npm"
  cat >"$folder/node/Dockerfile" <<'END'
FROM localhost/lab-debian
COPY . /opt/node
ENV NODE_EXTRA_CA_CERTS=/opt/node/ca-certificates.crt
RUN ln -s /opt/node/node /usr/local/bin/node && ln -s /opt/node/npm/bin/npm-cli.js /usr/local/bin/npm
END
  podman build --pull=never --network none --tag lab-node "$folder/node"
fi

podman build --pull=never --network host --target "$target" --tag "quilt-swarm:$target" \
  --build-arg BUILD_IMAGE=localhost/lab-node --build-arg BASE_IMAGE=localhost/lab-debian \
  --file bootstrap/Dockerfile --ignorefile bootstrap/Dockerfile.dockerignore .

if [ -n "$layout" ]; then
  podman save --format oci-dir --uncompressed --output "$layout" "quilt-swarm:$target"
  podman image prune --force
  exit
fi

# The container has only its own loopback, so the target runs in it too. Its resource limits are modest, because
# the kernel may refuse those that Podman asks for by default.
run_example() {
  awk '/^```yaml/ { isInside = 1; next } isInside && /^```/ { exit } isInside' docs/start/getting-started.md |
    podman run --rm --interactive --pull=never --network none --cap-drop all "$@" \
      --ulimit nofile=8192 --ulimit nproc=4096 --entrypoint sh "quilt-swarm:$target" -ec '
      id
      cat >first.yaml
      quilt-swarm target --port 8080 &
      curl --silent --fail --retry 30 --retry-connrefused --retry-delay 1 --output /dev/null http://127.0.0.1:8080/api/meetings
      quilt-swarm doctor
      quilt-swarm run first.yaml'
}

run_example
run_example --user 54321:54321 --passwd=false --read-only --read-only-tmpfs=false --tmpfs /tmp:noexec --tmpfs /work:mode=1777
