// The rows of `doctor` that show, for each fast path, whether it or its fallback is active.

import {
  DISABLE_VARIABLE,
  FAST_PATH_NAMES,
  type FastPath,
  type FastPathName,
  isFastPathDisabled,
} from '../../base/fast-paths/fast-path.ts';
import { descriptorFastPath, handleMoveFastPath } from '../../base/fast-paths/socket-handle.ts';
import { v8FlagsFastPath } from '../../base/fast-paths/v8-flags.ts';
import { gcFastPath } from '../../base/gc-trigger.ts';
import { lookupFastPath } from '../../protocols/dns/system-lookup.ts';
import { dtlsFastPath } from '../../protocols/media/openssl.ts';
import { srtpFastPath } from '../../protocols/media/openssl-ciphers.ts';
import { gunzipFastPath } from '../../protocols/native/gunzip.ts';
import { systemCallsFastPath } from '../../protocols/native/linux-calls.ts';
import { postHandshakeAuthFastPath, tlsFastPath } from '../../protocols/tls/fast-path.ts';

interface FastPathRow {
  readonly path: FastPath<unknown>;
  readonly fast: string;
  readonly fallback: string;
}

const ROWS: Readonly<Record<FastPathName, FastPathRow>> = {
  packets: {
    path: systemCallsFastPath,
    fast: 'sendmmsg, recvmmsg and epoll through koffi',
    fallback: 'UDP and TCP use node:dgram and node:net: about half the packet rate per core, and no kernel drop counters',
  },
  sockets: {
    path: descriptorFastPath,
    fast: "system calls on the descriptors of Node's sockets",
    fallback: "the swarm's connections are not tuned, and HTTP on node:net can miss the response to a rejected upload",
  },
  srtp: {
    path: srtpFastPath,
    fast: "SRTP ciphers from Node's OpenSSL",
    fallback: 'encrypted calls use node:crypto, which needs several times as much CPU',
  },
  dtls: {
    path: dtlsFastPath,
    fast: "DTLS handshakes from Node's OpenSSL",
    fallback: 'WebRTC uses node-datachannel, which needs three to seven times as much CPU',
  },
  tls: {
    path: tlsFastPath,
    fast: "TLS connections from Node's OpenSSL",
    fallback: 'TLS connections use node:tls, which needs more CPU and memory',
  },
  'tls-auth': {
    path: postHandshakeAuthFastPath,
    fast: "TLS 1.3 post-handshake authentication from Node's OpenSSL",
    fallback: 'a server that asks for the client certificate after the handshake needs tls.maxVersion: TLSv1.2',
  },
  dns: {
    path: lookupFastPath,
    fast: "name lookups on glibc's own threads",
    fallback: 'names are looked up with node:dns, so a name server that hangs delays other names and the exit',
  },
  gzip: {
    path: gunzipFastPath,
    fast: "one reused stream of Node's zlib",
    fallback: 'checked responses are decompressed with node:zlib, which needs more CPU and memory',
  },
  proxy: {
    path: handleMoveFastPath,
    fast: 'the fault proxy reuses its read buffers',
    fallback: "the fault proxy allocates a buffer for each read of a client's data",
  },
  'v8-flags': {
    path: v8FlagsFastPath,
    fast: 'V8 flags that save memory and CPU time',
    fallback: "nodes, workers and scouts run with V8's defaults, and use more memory or CPU time",
  },
  gc: {
    path: gcFastPath,
    fast: 'garbage collection on request',
    fallback: 'large transfers use a few tens of megabytes more memory',
  },
};

export const fastPathChecks = FAST_PATH_NAMES.map((name) => {
  const { path, fast, fallback } = ROWS[name];
  return {
    name,
    cost: fallback,
    remedy: isFastPathDisabled(name)
      ? `unset ${DISABLE_VARIABLE}`
      : 'use an official build of Node 26 on 64-bit Linux with glibc, and install quilt-swarm with its optional dependencies',
    probe() {
      const failure = path.failure();
      return { isOk: failure === null, detail: failure === null ? `fast path: ${fast}` : `fallback: ${failure}` };
    },
  };
});
