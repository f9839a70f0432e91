// Serves the program bundle from the seed to booting instances, over plain HTTP under an unguessable path. The bundle
// is available as one file (with range requests, so that `curl --continue-at -` can resume) and as blocks with a
// tracker for peer-to-peer download (spread.py, which is also served here).
//
// No encryption is needed, because the bundle holds no secrets and all hashes are in the user data; the path only keeps
// third parties from using the bandwidth. Connections, request duration and report size are limited.

import { createHash, randomBytes } from 'node:crypto';
import { createReadStream, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { monotonicNowMs } from '../../node/adapters/clock.ts';
import { fail, ok, type Result } from '../../node/base/errors.ts';
import { type BlockList, blockBytesFor, blockRange, encodeBlockList } from './blocks.ts';
import { piecesOf } from './compression.ts';
import { bundleName, type ProgramBundle } from './program-bundle.ts';
import { createTracker, parseReport, type Tracker } from './tracker.ts';

export interface BundleServerInit {
  readonly bundle: ProgramBundle;
  readonly host: string;
  /** 0 selects any free port. */
  readonly port: number;
  /** Unguessable path prefix: at least 16 characters from a-z and 0-9. */
  readonly token: string;
  /** Number of instances that will download the bundle. */
  readonly machines: number;
  /** The script for machines that join with one shell line (join-command.ts). */
  readonly joinScript?: string;
}

export const JOIN_SCRIPT_NAME = 'join';

/** What instances must know to download a bundle from a server. */
export interface BundlePaths {
  /** Path of the whole bundle. The caller supplies the address at which instances reach this server. */
  readonly path: string;
  /** Parameters for peer-to-peer download: the base path, and the hashes of spread.py and of the block list. */
  readonly spread: { readonly path: string; readonly scriptSha256: string; readonly blocksSha256: string };
}

export interface BundleServer extends BundlePaths {
  readonly port: number;
  counters(): BundleCounters;
  close(): Promise<void>;
}

export interface BundleCounters {
  /** Number of whole bundles served. */
  readonly served: number;
  /** Number of single blocks served. */
  readonly blocks: number;
  /** Bytes sent, for bundles and blocks together. */
  readonly bytes: number;
  /** Number of rejected requests: an unknown path or an unacceptable peer report. */
  readonly refused: number;
  /** Number of requests to a known route. */
  readonly asked: number;
  /** Number of instances that have the whole bundle, from this server or from peers. */
  readonly fetched: number;
}

type MutableCounters = { -readonly [name in Exclude<keyof BundleCounters, 'fetched'>]: number };

/** Limit on instances that boot concurrently. No swarm is larger, so further connections are not legitimate. */
const CONNECTIONS_MAX = 4096;
/** A connection that is idle for this long is closed. */
const IDLE_MS_MAX = 60_000;
/** Time limit for receiving a request, including a peer report in its body. */
const REQUEST_MS_MAX = 30_000;
const REPORT_BYTES_MAX = 32 * 1024;

interface ServerState {
  readonly bundle: ProgramBundle;
  readonly blocks: BlockList;
  readonly blocksText: string;
  readonly script: Buffer;
  readonly joinScript: string | undefined;
  readonly tracker: Tracker;
  readonly counters: MutableCounters;
}

/** spread.py is next to this module in the sources. tools/build.ts copies it next to the program in dist/. */
const readSpreadScript = (): Buffer => readFileSync(new URL('./spread.py', import.meta.url));

const pathsOf = (bundle: ProgramBundle, token: string, blocksSha256: string): BundlePaths => ({
  path: `/${token}/${bundleName(bundle)}`,
  spread: { path: `/${token}`, scriptSha256: createHash('sha256').update(readSpreadScript()).digest('hex'), blocksSha256 },
});

/** Returns the paths under which a server on another instance serves this bundle. */
export const bundlePaths = async (bundle: ProgramBundle, token: string): Promise<BundlePaths> =>
  pathsOf(bundle, token, encodeBlockList(await readBlockList(bundle)).sha256);

/** Starts the server. Fails with QUILT_BUNDLE_PORT if it cannot listen. */
export async function serveBundle({ bundle, host, port, token, machines, joinScript }: BundleServerInit): Promise<Result<BundleServer>> {
  const counters: MutableCounters = { served: 0, blocks: 0, bytes: 0, refused: 0, asked: 0 };
  const blocks = await readBlockList(bundle);
  const encoded = encodeBlockList(blocks);
  const script = readSpreadScript();
  const random = (): number => randomBytes(4).readUInt32LE() / 2 ** 32;
  const tracker = createTracker({ blockCount: blocks.sha256.length, expected: machines, random });
  const route = createRouter({ bundle, blocks, blocksText: encoded.text, script, joinScript, tracker, counters });
  const server = createServer((request, response) => {
    const prefix = `/${token}/`;
    if (request.url?.startsWith(prefix) && route(request.url.slice(prefix.length), request, response)) {
      counters.asked += 1;
      return;
    }
    counters.refused += 1;
    response.writeHead(404).end();
  });
  Object.assign(server, { maxConnections: CONNECTIONS_MAX, timeout: IDLE_MS_MAX, requestTimeout: REQUEST_MS_MAX });
  const listenError = await new Promise<Error | null>((resolve) => {
    server.once('error', resolve);
    server.listen(port, host, () => resolve(null));
  });
  if (listenError !== null) {
    const message = `cannot serve the bundle on ${host || 'TCP'} port ${port}: ${listenError.message}`;
    return fail({ code: 'QUILT_BUNDLE_PORT', message, hint: 'choose another port with --bundle-port' });
  }
  return ok({
    port: (server.address() as AddressInfo).port,
    ...pathsOf(bundle, token, encoded.sha256),
    counters: () => ({ ...counters, fetched: counters.served + tracker.complete() }),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  });
}

/** Returns the handler for paths below the token. The handler returns false for an unknown route. */
function createRouter(state: ServerState): (subpath: string, request: IncomingMessage, response: ServerResponse) => boolean {
  const bundleFileName = bundleName(state.bundle);
  return (subpath, request, response) => {
    if (request.method === 'POST') {
      if (subpath !== 'peers') return false;
      handlePeerReport(state, request, response);
      return true;
    }
    if (request.method !== 'GET' && request.method !== 'HEAD') return false;
    const block = /^block\/(\d{1,6})$/.exec(subpath)?.[1];
    const range = block === undefined ? null : blockRange(state.blocks, Number(block));
    if (subpath === bundleFileName) sendBundle(state, request, response);
    else if (subpath === 'spread.py') response.writeHead(200, { 'content-type': 'text/x-python' }).end(state.script);
    else if (subpath === JOIN_SCRIPT_NAME && state.joinScript !== undefined) response.writeHead(200).end(state.joinScript);
    else if (subpath === 'blocks') response.writeHead(200, { 'content-type': 'application/json' }).end(state.blocksText);
    else if (range !== null) sendRange(state, response, { ...range, status: 200, headers: {}, counter: 'blocks' });
    else return false;
    return true;
  };
}

async function readBlockList({ path, sizeBytes }: ProgramBundle): Promise<BlockList> {
  const blockBytes = blockBytesFor(sizeBytes);
  const sha256: string[] = [];
  let readBytes = 0;
  for await (const block of piecesOf(createReadStream(path, { end: sizeBytes - 1, highWaterMark: blockBytes }), blockBytes)) {
    sha256.push(createHash('sha256').update(block).digest('hex'));
    readBytes += block.length;
  }
  if (readBytes !== sizeBytes) throw new Error(`${path} is shorter than the ${sizeBytes} bytes that were packed`);
  return { sizeBytes, blockBytes, sha256 };
}

function handlePeerReport({ tracker, blocks, counters }: ServerState, request: IncomingMessage, response: ServerResponse): void {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  request.on('data', (bytes: Buffer) => {
    sizeBytes += bytes.length;
    if (sizeBytes <= REPORT_BYTES_MAX) chunks.push(bytes);
    else request.destroy();
  });
  request.on('end', () => {
    const report = parseReport(Buffer.concat(chunks).toString(), blocks.sha256.length);
    const trackerResponse = report && tracker.report(report, request.socket.remoteAddress ?? '', monotonicNowMs());
    if (trackerResponse === null) {
      counters.refused += 1;
      response.writeHead(report === null ? 400 : 503).end();
    } else response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(trackerResponse));
  });
}

function sendBundle(state: ServerState, request: IncomingMessage, response: ServerResponse): void {
  const { sizeBytes } = state.bundle;
  const from = parseRangeStart(request.headers.range, sizeBytes);
  if (from === null) {
    response.writeHead(416, { 'content-range': `bytes */${sizeBytes}` }).end();
    return;
  }
  const headers = { 'content-type': 'application/gzip', 'accept-ranges': 'bytes' };
  const partialHeaders = { ...headers, 'content-range': `bytes ${from}-${sizeBytes - 1}/${sizeBytes}` };
  const part = { start: from, end: sizeBytes - 1, counter: 'served' } as const;
  sendRange(state, response, from > 0 ? { ...part, status: 206, headers: partialHeaders } : { ...part, status: 200, headers });
}

interface RangeResponse {
  readonly start: number;
  /** Inclusive. */
  readonly end: number;
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly counter: 'served' | 'blocks';
}

function sendRange(
  { bundle, counters }: ServerState,
  response: ServerResponse,
  { start, end, status, headers, counter }: RangeResponse,
): void {
  response.writeHead(status, { ...headers, 'content-length': end - start + 1 });
  if (response.req.method === 'HEAD') {
    response.end();
    return;
  }
  const file = createReadStream(bundle.path, { start, end });
  file.on('data', (bytes) => {
    counters.bytes += bytes.length;
  });
  // The headers are already sent, so close the connection. The client then requests the remaining bytes.
  file.on('error', () => response.destroy());
  response.on('close', () => file.destroy());
  response.on('finish', () => {
    counters[counter] += 1;
  });
  file.pipe(response);
}

/**
 * Parses `bytes=N-`, the form that a resumed download sends. Returns null if the range is unsatisfiable. Other forms
 * are ignored and get the whole file (RFC 9110, 14.2).
 */
function parseRangeStart(range: string | undefined, sizeBytes: number): number | null {
  const from = /^bytes=(\d{1,15})-$/.exec(range ?? '')?.[1];
  if (from === undefined) return 0;
  return Number(from) < sizeBytes ? Number(from) : null;
}
