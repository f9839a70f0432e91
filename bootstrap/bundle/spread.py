"""Downloads the program bundle onto a booting instance, block by block, from the seed and from the other booting instances.

It is written in Python because the instance has no Node yet, whereas cloud-init guarantees Python 3.8 or newer with its standard library.
The boot script downloads this file from the seed and verifies its hash. The hash of the block list is also in the user data, so every
block is verified and neither peers nor the network need to be trusted. The seed's tracker (bundle/tracker.ts) reports which peer has
which block, and which blocks to download from the seed.

Exits with 0, releasing the port, when the file is complete and no peer needs this copy. Exits with 1 if the download stalls; the boot
script then downloads the whole bundle from the seed. Connections, sizes, each step and the total time are all limited.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import random
import re
import secrets
import socket
import sys
import threading
import time
from dataclasses import dataclass
from typing import Callable, Dict, Optional, Set
from urllib.parse import urlsplit

WORKERS = 6  # concurrent block downloads
PER_PEER_MAX = 2  # concurrent downloads from one peer
CONNECTIONS_MAX = 128  # incoming connections, including idle ones
UPLOADS_MAX = 16  # concurrent uploads; each holds a block in memory
PEERS_MAX = 64  # peers that are remembered
LIST_BYTES_MAX = 1 << 20
HEAD_BYTES_MAX = 2048
CONNECT_S = 3.0
HEAD_S = 5.0
SMALL_S = 10.0  # timeout for one report or list
BLOCK_S = 30.0  # timeout for one block in either direction; a slower peer is useless
HEDGE_S = 3.0  # after this, a pending block may also be requested from another peer
STALL_S = 30.0  # give up after this long without a byte from the seed or a block from a peer
TOTAL_S = 900.0
IDLE_S = 10.0  # stop seeding after this long without a request
LINGER_S = 60.0


def log(text: str) -> None:
    print(f"spread: {text}", flush=True)


def http_request(host: str, port: int, request: str, body: str, bytes_max: int, limit_s: float, moved: Callable[[], None] = lambda: None) -> bytes:
    """Sends one HTTP request and returns the response body. Raises OSError on any other status, a timeout or an oversized response."""
    until = time.monotonic() + limit_s
    with socket.create_connection((host, port), timeout=CONNECT_S) as connection:
        connection.settimeout(SMALL_S)
        connection.sendall(f"{request} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        got = bytearray()
        while True:
            left_s = until - time.monotonic()
            if left_s <= 0 or len(got) > bytes_max + HEAD_BYTES_MAX:
                raise OSError("the response is too slow or too large")
            connection.settimeout(left_s)
            part = connection.recv(1 << 18)
            if not part:
                break
            got += part
            moved()
    head, _, response = bytes(got).partition(b"\r\n\r\n")
    if re.match(rb"HTTP/1\.[01] 200 ", head) is None:
        raise OSError(f"unexpected response {head[:60]!r}")
    return response


@dataclass
class Peer:
    host: str
    port: int
    have: int = 0  # bit i is set if the peer has block i
    busy: int = 0  # requests in flight
    failures: int = 0  # consecutive failures
    backoff_until: float = 0.0


class Spread:
    """The download state of this instance. `lock` guards everything that several threads modify."""

    def __init__(self, seed: str, blocks_sha256: str, path: str, listen: Optional[str]) -> None:
        url = urlsplit(seed)
        self.seed_host, self.seed_port, self.prefix = url.hostname or "", url.port or 80, url.path
        self.listener: Optional[socket.socket] = None
        self.host: Optional[str] = None
        if listen is not None:
            address, port = listen.rsplit(":", 1)
            self.listener = socket.create_server((address, int(port)), backlog=64)  # sets SO_REUSEADDR
            self.host = None if address == "0.0.0.0" else address
        text = http_request(self.seed_host, self.seed_port, f"GET {self.prefix}/blocks", "", LIST_BYTES_MAX, SMALL_S)
        if hashlib.sha256(text).hexdigest() != blocks_sha256:
            raise OSError("the block list does not have the expected hash")
        listed = json.loads(text)
        self.size, self.block_bytes, self.hashes = listed["sizeBytes"], listed["blockBytes"], listed["sha256"]
        self.all = (1 << len(self.hashes)) - 1
        self.file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC, 0o600)
        self.id = secrets.token_hex(16)
        self.lock = threading.Condition()
        self.uploads = threading.Semaphore(UPLOADS_MAX)
        self.report_now = threading.Event()
        self.have = 0
        self.take: Set[int] = set()  # assigned by the tracker to download from the seed, not yet started
        self.taking: Set[int] = set()  # the same blocks, until they are complete
        self.began: Dict[int, float] = {}  # start time of each download in flight
        self.peers: Dict[str, Peer] = {}
        self.banned: Set[str] = set()
        self.progress_at = self.requested_at = time.monotonic()
        self.pause_s = 0.5
        self.broken: Optional[BaseException] = None
        self.from_seed = 0

    def length(self, block: int) -> int:
        return min(self.block_bytes, self.size - block * self.block_bytes)

    # Serving peers.

    def serve(self, listener: socket.socket) -> None:
        slots = threading.Semaphore(CONNECTIONS_MAX)

        def handle_connection(connection: socket.socket) -> None:
            try:
                with connection:
                    self.respond(connection)
            except OSError:
                pass  # the client disconnected or was too slow
            finally:
                slots.release()

        while True:
            slots.acquire()  # further connections wait in the limited backlog
            try:
                connection, _ = listener.accept()
            except OSError:  # out of descriptors, or the client has already disconnected
                slots.release()
                time.sleep(0.1)
                continue
            threading.Thread(target=handle_connection, args=(connection,), daemon=True).start()

    def respond(self, connection: socket.socket) -> None:
        until = time.monotonic() + HEAD_S
        head = b""
        while b"\r\n\r\n" not in head:
            left_s = until - time.monotonic()
            if left_s <= 0 or len(head) > HEAD_BYTES_MAX:
                return
            connection.settimeout(left_s)
            part = connection.recv(HEAD_BYTES_MAX)
            if not part:
                return
            head += part
        route = re.fullmatch(f"GET {re.escape(self.prefix)}/(?:have|block/([0-9]{{1,6}})) HTTP/1\\.[01]".encode(), head.split(b"\r\n", 1)[0])
        connection.settimeout(BLOCK_S)
        with self.uploads:
            body: Optional[bytes] = None
            if route is not None and route[1] is None:
                body = self.bitmap().encode()
            elif route is not None and self.have >> int(route[1]) & 1:
                body = os.pread(self.file, self.length(int(route[1])), int(route[1]) * self.block_bytes)
            status = "404 Not Found" if body is None else "200 OK"
            connection.sendall(f"HTTP/1.0 {status}\r\nContent-Length: {len(body or b'')}\r\n\r\n".encode() + (body or b""))
        if route is not None:
            self.requested_at = time.monotonic()

    def bitmap(self) -> str:
        return self.have.to_bytes((len(self.hashes) + 7) // 8, "little").hex()

    # Downloading.

    def report(self) -> int:
        """Reports to the tracker and returns the number of incomplete instances. Raises OSError if the tracker is unreachable."""
        with self.lock:
            avoid = [name for name, peer in self.peers.items() if peer.failures > 1] + list(self.banned)
            report = {
                "id": self.id,
                "port": None if self.listener is None else self.listener.getsockname()[1],
                "host": self.host,
                "have": self.bitmap(),
                "taking": sorted(self.taking),
                "avoid": avoid[-PEERS_MAX:],
            }
        response = http_request(self.seed_host, self.seed_port, f"POST {self.prefix}/peers", json.dumps(report), LIST_BYTES_MAX, SMALL_S)
        try:
            state = json.loads(response)
            listed_peers = {f"{each['host']}:{each['port']}": each for each in state["peers"]}
            with self.lock:
                for name, each in listed_peers.items():
                    if name not in self.banned:
                        peer = self.peers.setdefault(name, Peer(each["host"], each["port"]))
                        peer.have |= int.from_bytes(bytes.fromhex(each["have"]), "little")
                for name in [name for name in self.peers if name not in listed_peers][: max(0, len(self.peers) - PEERS_MAX)]:
                    del self.peers[name]
                fresh = {block for block in state["take"] if 0 <= block < len(self.hashes) and not self.have >> block & 1} - self.taking
                self.take |= fresh
                self.taking |= fresh
                self.pause_s = min(5.0, max(0.1, float(state["pauseS"])))
                self.lock.notify_all()
            return int(state["expected"]) - int(state["complete"])
        except (ValueError, KeyError, TypeError) as error:
            raise OSError(f"invalid tracker response {response[:60]!r}") from error

    def poll_peers(self) -> None:
        """Fetches the block bitmaps directly from the known peers, for when the tracker is unreachable."""
        for name, peer in list(self.peers.items()):
            if peer.backoff_until > time.monotonic():
                continue
            try:
                text = http_request(peer.host, peer.port, f"GET {self.prefix}/have", "", len(self.bitmap()), CONNECT_S)
                with self.lock:
                    peer.have |= int.from_bytes(bytes.fromhex(text.decode()), "little")
                    self.lock.notify_all()
            except (OSError, ValueError):
                with self.lock:
                    self.record_result(peer, False)

    @staticmethod
    def record_result(peer: Peer, is_valid: bool) -> None:
        """Records the result of a request, with exponential backoff after failures. The caller holds the lock."""
        peer.failures = 0 if is_valid else peer.failures + 1
        peer.backoff_until = 0.0 if is_valid else time.monotonic() + 2.0 ** min(peer.failures, 5) / 2

    def work(self) -> None:
        try:
            while True:
                with self.lock:
                    job = self.next_job()
                    if job is None:
                        self.lock.wait(0.5)
                        continue
                self.fetch(*job)
        except Exception as error:  # a full disk or a bug; the main thread reports it and exits
            self.broken = error

    def next_job(self) -> Optional[tuple[int, Optional[Peer]]]:
        """Returns the next block and its source (None for the seed). Picks the rarest block first, so that it spreads quickly."""
        now = time.monotonic()
        self.taking -= {block for block in self.take if self.have >> block & 1}  # a peer delivered it first
        self.take &= self.taking
        if self.take:
            block, best = self.take.pop(), None
        else:
            idle = [peer for peer in self.peers.values() if peer.busy < PER_PEER_MAX and peer.backoff_until <= now]
            found = []
            for wanted in range(len(self.hashes)):
                if not self.have >> wanted & 1 and now - self.began.get(wanted, now - HEDGE_S) >= HEDGE_S:
                    holders = [peer for peer in idle if peer.have >> wanted & 1]
                    if holders:
                        found.append((len(holders), random.random(), wanted, holders))
            if not found:
                return None
            _, _, block, holders = min(found)
            best = min(holders, key=lambda peer: (peer.busy, random.random()))
            best.busy += 1
        self.began[block] = now
        return block, best

    def fetch(self, block: int, peer: Optional[Peer]) -> None:
        """Downloads a block from the peer, or from the seed if `peer` is None."""
        host, port = (self.seed_host, self.seed_port) if peer is None else (peer.host, peer.port)
        moved = self.moved if peer is None else lambda: None  # a trickle from a peer does not count as progress
        try:
            data = http_request(host, port, f"GET {self.prefix}/block/{block}", "", self.length(block), BLOCK_S, moved)
        except (OSError, ValueError):  # ValueError: an invalid host name
            data = None
        is_valid = data is not None and hashlib.sha256(data).hexdigest() == self.hashes[block]
        if data is not None and is_valid:
            os.pwrite(self.file, data, block * self.block_bytes)
        with self.lock:
            self.began.pop(block, None)
            if peer is None:
                self.taking.discard(block)
                self.from_seed += is_valid
            else:
                peer.busy -= 1
                self.record_result(peer, is_valid)
                if data is not None and not is_valid:
                    log(f"{host}:{port} sent a corrupt block {block} and is banned")
                    self.banned.add(f"{host}:{port}")
                    self.peers.pop(f"{host}:{port}", None)
            if is_valid:
                self.have |= 1 << block
                self.moved()
        if is_valid and (peer is None or self.have == self.all):
            self.report_now.set()  # request the next block from the seed without a pause

    def moved(self) -> None:
        self.progress_at = time.monotonic()

    def get(self) -> bool:
        """Runs the download. Returns whether all blocks arrived."""
        until = time.monotonic() + TOTAL_S
        while self.have != self.all:
            if self.broken is not None:
                raise self.broken
            if time.monotonic() > min(until, self.progress_at + STALL_S):
                return False
            self.report_now.clear()
            try:
                self.report()
            except OSError as error:
                log(f"cannot reach the tracker: {error}")
                self.poll_peers()
            self.report_now.wait(self.pause_s)
        return True

    def linger(self) -> None:
        """Keeps serving until all instances are complete or no peer has made a request for a while."""
        self.requested_at = time.monotonic()
        until = self.requested_at + LINGER_S
        has_tracker = True
        while time.monotonic() < min(until, self.requested_at + IDLE_S):
            try:
                missing = self.report() if has_tracker else 1
            except OSError:
                missing, has_tracker = 1, False
            if missing <= 0 or self.listener is None:
                return
            time.sleep(self.pause_s)


def main() -> int:
    parser = argparse.ArgumentParser(description="download the bundle from the seed and from peers")
    parser.add_argument("--seed", required=True, help="http://HOST:PORT/TOKEN")
    parser.add_argument("--blocks", required=True, help="SHA-256 of the block list")
    parser.add_argument("--out", required=True, help="output file, created when the download is complete")
    parser.add_argument("--listen", help="ADDRESS:PORT for peers; 0.0.0.0 advertises the address that the tracker sees")
    flags = parser.parse_args()
    part = flags.out + ".blocks"
    began = time.monotonic()
    try:
        spread = Spread(flags.seed, flags.blocks, part, flags.listen)
        if spread.listener is not None:
            threading.Thread(target=spread.serve, args=(spread.listener,), daemon=True).start()
        for _ in range(WORKERS):
            threading.Thread(target=spread.work, daemon=True).start()
        if not spread.get():
            log(f"the download stalled with {bin(spread.have).count('1')} of {len(spread.hashes)} blocks")
            return 1
        os.rename(part, flags.out)
        log(f"all {len(spread.hashes)} blocks in {time.monotonic() - began:.2f} s, {spread.from_seed} of them from the seed")
        spread.linger()
        return 0
    except (OSError, ValueError, KeyError, TypeError) as error:
        log(f"gave up: {error!r}")
        return 1
    finally:
        if os.path.exists(part):
            os.unlink(part)


if __name__ == "__main__":
    sys.exit(main())
