#!/usr/bin/env python3
"""An endpoint type in Python for quilt-swarm's `exec`: sends lines to a TCP echo server and measures the round-trip time.

Hosts any number of endpoints in one process, one thread each. Needs the standard library only. Settings: host, port, intervalMs.
Metrics to declare in the scenario: echo_rtt (trend, ms), echo_lines (counter).
"""
import json
import socket
import sys
import threading
import time

out_lock = threading.Lock()


def send(**message):
    """Sends one message to quilt-swarm. Flushes immediately, because a buffered line would not arrive in time."""
    with out_lock:
        sys.stdout.write(json.dumps(message) + "\n")
        sys.stdout.flush()


def now_ms():
    """The clock of dueAtMs and stopAtMs: CLOCK_MONOTONIC."""
    return time.monotonic() * 1000


class StopSignal:
    """A stop request. It interrupts both the wait between lines and a read from an unresponsive target."""

    def __init__(self):
        self.event = threading.Event()
        self.connection = None

    def request(self):
        self.event.set()
        if self.connection is not None:
            try:
                self.connection.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass  # already closed


def run_endpoint(number, settings, start, stop):
    """Runs one session: connects, sends on schedule until it is stopped, and reports `done`."""
    interval_ms = settings.get("intervalMs", 1000)
    # From now on, all time without responses counts against the run, even if this thread hangs in a read.
    send(type="expect", endpoint=number, stream="response", intervalMs=max(1000, interval_ms))
    try:
        address = (settings["host"], int(settings["port"]))
        with socket.create_connection(address, timeout=5) as connection, connection.makefile("rwb") as stream:
            stop.connection = connection
            send(type="joined", endpoint=number)
            due_ms = now_ms()
            while not stop.event.wait(max(0, due_ms - now_ms()) / 1000):
                line = ("hello from %s\n" % start["values"]["endpoint.id"]).encode()
                stream.write(line)
                stream.flush()
                echo = stream.readline()
                if stop.event.is_set():
                    break
                if not echo:
                    raise ConnectionError("closed by the target")
                send(type="delivered", endpoint=number, stream="response", value=echo == line)
                # Measure from the scheduled time, not from the send time, to avoid coordinated omission.
                send(type="sample", metric="echo_rtt", value=now_ms() - due_ms)
                send(type="sample", metric="echo_lines", value=1)
                due_ms += interval_ms
    except OSError as error:
        cause = "connect-refused" if isinstance(error, ConnectionRefusedError) else "reset"
        if not stop.event.is_set():
            send(type="error", endpoint=number, side="target", cause=cause, example=str(error))
    send(type="done", endpoint=number)


def send_heartbeats():
    """Sends `alive`, because quilt-swarm expects a message within the scenario's `heartbeat` even from an idle process."""
    while True:
        time.sleep(1)
        send(type="alive")


def main():
    settings = {}
    stop_signals = {}
    threading.Thread(target=send_heartbeats, daemon=True).start()
    # The end of stdin means that quilt-swarm has exited: main returns, and the daemon threads end with the process.
    for line in sys.stdin:
        message = json.loads(line)
        kind = message["type"]
        if kind == "setup":
            settings = message["settings"]
            send(type="ready")
        elif kind == "start":
            number = message["endpoint"]
            stop_signals[number] = StopSignal()
            threading.Thread(target=run_endpoint, args=(number, settings, message, stop_signals[number]), daemon=True).start()
        elif kind == "stop":
            stop_signals[message["endpoint"]].request()
        elif kind == "exit":
            break


if __name__ == "__main__":
    main()
