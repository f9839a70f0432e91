#!/bin/sh
# An endpoint type in POSIX shell for quilt-swarm's `exec`: requests a URL with curl once per second and reports the duration.
# One endpoint per process (endpointsPerProcess: 1, the default), so the endpoint's number is always 0.
# The URL is the first argument. Metrics to declare: probe_ms (trend, ms), probe_ok (rate, percent).
# The shell has no JSON parser, but each message is one line that contains its type, so matching the text is enough.

url=$1
running=

send() { printf '%s\n' "$1"; }

probe_forever() {
  send '{"type":"joined","endpoint":0}'
  send '{"type":"expect","endpoint":0,"stream":"response"}'
  while :; do
    # curl reports seconds; the metric is in ms.
    if seconds=$(curl -s -o /dev/null -f --max-time 5 -w '%{time_total}' "$url"); then
      send "{\"type\":\"sample\",\"metric\":\"probe_ms\",\"value\":$(awk "BEGIN{print $seconds*1000}")}"
      send '{"type":"sample","metric":"probe_ok","value":true}'
      send '{"type":"delivered","endpoint":0,"stream":"response","value":true}'
    else
      send '{"type":"sample","metric":"probe_ok","value":false}'
      send '{"type":"delivered","endpoint":0,"stream":"response","value":false}'
      send "{\"type\":\"error\",\"side\":\"target\",\"cause\":\"probe-failed\",\"example\":\"curl exit $?\",\"endpoint\":0}"
    fi
    sleep 1
  done
}

finish() {
  if [ -n "$running" ]; then
    kill "$running" 2>/dev/null
    wait "$running" 2>/dev/null
    running=
  fi
}

# `read` fails at the end of stdin: quilt-swarm has exited, so this script exits too.
while IFS= read -r line; do
  case $line in
    *'"type":"setup"'*) send '{"type":"ready"}' ;;
    *'"type":"start"'*) probe_forever & running=$! ;;
    *'"type":"stop"'*) finish; send '{"type":"done","endpoint":0}' ;;
    *'"type":"exit"'*) break ;;
  esac
done
finish
