// The control protocol between CLI commands and a running node: one JSON line per request and response, over an
// owner-only Unix socket in the node's data folder. Ticket holders can send the same requests over the mesh
// ('control'). Both channels allow reads, and operator commands need the operator's signature, which the core verifies,
// so neither channel grants more than the other.

import { createHash } from 'node:crypto';
import { chmodSync, rmSync } from 'node:fs';
import { createConnection, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fail, ok, type Result } from '../base/errors.ts';
import { parseJson } from '../base/json-path.ts';
import { orNull } from '../base/results.ts';
import type { RuntimeMesh } from '../core/ports.ts';

export const CONTROL_REQUEST_TYPES = ['status', 'order', 'report', 'timeline', 'log', 'members', 'location', 'follow', 'examples'] as const;
export interface ControlRequest {
  readonly ask: (typeof CONTROL_REQUEST_TYPES)[number];
  /** For `order`: the encoded signed command, in base64. */
  readonly order?: string;
  /** For `timeline`: return only points that extend beyond this time, in ms from T0. */
  readonly fromMs?: number;
  /** For `log`: the node whose log to return. Defaults to the receiving node. */
  readonly node?: string;
  /** Respond locally instead of forwarding to the coordinator. */
  readonly direct?: boolean;
}
export type ControlResponse =
  { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly code: string; readonly message: string };
export type ControlHandler = (request: ControlRequest) => Promise<ControlResponse>;

export interface ControlServer {
  close(): Promise<void>;
}

/** A signed command is at most about 30 kB, the status of 1,000 nodes about 300 kB, and the examples of a run 4.8 MB. */
const LINE_BYTES_MAX = 5_000_000;
const CONNECTIONS_MAX = 32;
const RESPONSE_MS_MAX = 10_000;
/** Kernels limit socket paths to about 104 bytes. */
const PATH_BYTES_MAX = 100;

/** Returns the socket path of the node with this data folder. Uses the temporary folder if that path would be too long. */
export function socketPathOf(dataFolder: string): string {
  const path = join(resolve(dataFolder), 'control.sock');
  if (Buffer.byteLength(path) <= PATH_BYTES_MAX) return path;
  return join(tmpdir(), `quilt-${createHash('sha256').update(path).digest('hex').slice(0, 20)}.sock`);
}

export function parseControlRequest(text: string): ControlRequest | undefined {
  const request = parseJson(text) as ControlRequest | null | undefined;
  if (!request || !CONTROL_REQUEST_TYPES.includes(request.ask)) return undefined;
  const { order = '', node = '', fromMs = 0 } = request;
  return typeof order === 'string' && typeof node === 'string' && Number.isFinite(fromMs) ? request : undefined;
}

export const badRequest: ControlResponse = { ok: false, code: 'QUILT_CONTROL_BAD', message: 'this node does not understand the request' };

/** The response of a node that can no longer pass a command on. */
export const nodeLeaving = { ok: false, code: 'QUILT_NODE_LEAVING', message: 'the node is leaving the swarm' } as const;

/** Fails if the request should go to another node. */
function parseControlResponse(text: string): Result<ControlResponse> {
  const response = orNull<ControlResponse>(() => JSON.parse(text));
  if (response?.ok === true) return ok(response);
  if (response?.code === nodeLeaving.code) return fail({ code: nodeLeaving.code, message: nodeLeaving.message });
  if (response?.ok === false && typeof response.message === 'string') return ok(response);
  return fail({ code: 'QUILT_NODE_AWAY', message: 'the response of the node is invalid' });
}

export async function requestOverMesh(
  mesh: Pick<RuntimeMesh, 'request'>,
  peer: string,
  request: ControlRequest,
): Promise<Result<ControlResponse>> {
  const response = await mesh.request(peer, 'control', new TextEncoder().encode(JSON.stringify(request)));
  return response.ok ? parseControlResponse(new TextDecoder().decode(response.value)) : response;
}

/** Calls `onLine` with the first line. Destroys a connection that exceeds the line size limit. */
function readLine(socket: Socket, onLine: (line: string) => void): void {
  const parts: Buffer[] = [];
  let sizeBytes = 0;
  let isDone = false;
  socket.on('data', (chunk: Buffer) => {
    if (isDone) return;
    parts.push(chunk);
    sizeBytes += chunk.byteLength;
    if (chunk.includes(10)) {
      isDone = true;
      onLine(Buffer.concat(parts).toString('utf8').split('\n', 1)[0] ?? '');
    } else if (sizeBytes > LINE_BYTES_MAX) {
      socket.destroy();
    }
  });
}

export async function serveControl(path: string, handle: ControlHandler): Promise<ControlServer> {
  rmSync(path, { force: true });
  const server: Server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.setTimeout(RESPONSE_MS_MAX, () => socket.destroy());
    readLine(socket, (line) => {
      const request = parseControlRequest(line);
      const pendingResponse = request === undefined ? Promise.resolve(badRequest) : handle(request);
      pendingResponse
        .catch((error): ControlResponse => ({ ok: false, code: 'QUILT_CONTROL_FAILED', message: (error as Error).message }))
        .then((response) => socket.end(`${JSON.stringify(response)}\n`));
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  await new Promise<void>((resolveListening, reject) => {
    server.once('error', reject);
    server.listen(path, resolveListening);
  });
  chmodSync(path, 0o600);
  return {
    close: () =>
      new Promise((resolveClosed) => {
        server.close(() => resolveClosed());
        rmSync(path, { force: true });
      }),
  };
}

/** Sends a request to a node's control socket. Fails with QUILT_NODE_AWAY if no node responds. */
export function sendControlRequest(path: string, request: ControlRequest): Promise<Result<ControlResponse>> {
  return new Promise((settle) => {
    const socket = createConnection(path);
    const failUnreachable = (reason: string): void => {
      socket.destroy();
      settle(
        fail({
          code: 'QUILT_NODE_AWAY',
          message: `no node responds at ${path}: ${reason}`,
          hint: 'Check that the run is still in progress, and see its log.',
        }),
      );
    };
    socket.setTimeout(RESPONSE_MS_MAX, () => failUnreachable('the request timed out'));
    socket.on('error', (error) => failUnreachable(error.message));
    socket.on('close', () => failUnreachable('it closed the connection'));
    socket.on('connect', () => socket.write(`${JSON.stringify(request)}\n`));
    readLine(socket, (line) => {
      settle(parseControlResponse(line));
      socket.destroy();
    });
  });
}
