#!/bin/sh
# Runs a command in a private mount namespace whose /proc is empty, because macOS has none. It needs root.
exec unshare --mount --propagation private sh -c 'mount -t tmpfs -o ro none /proc && exec "$@"' sh "$@"
