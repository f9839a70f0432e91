// The connection between an operator and the agent of an enrolled host: libp2p over TCP, on which Noise authenticates
// both sides by their Ed25519 keys. It carries JSON requests from the operator, and TCP connections in the opposite
// direction, so that a scout reaches a seed that cannot be dialed.

import { lookup } from 'node:dns/promises';
import { connect, isIP, type Socket } from 'node:net';
import { yamux } from '@chainsafe/libp2p-yamux';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { Connection, Libp2p, Stream } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import type { Connector } from '../../api/outbound.ts';
import { fail, ok, type Result, tryOr } from '../../base/errors.ts';
import type { ListenAddress } from '../../base/host-port.ts';
import { describeError, parsePeer } from './dial.ts';
import { createFrameDecoder, encodeFrame } from './frames.ts';
import { noiseEncrypter } from './noise.ts';
import { requestOnStream } from './request.ts';
import { tcpTransport } from './tcp.ts';

const REQUEST_PROTOCOL = '/quilt-agent/1/request';
const TUNNEL_PROTOCOL = '/quilt-agent/1/tunnel';
const MESSAGE_BYTES_MAX = 64 * 1024;
const DIAL_MS_MAX = 5_000;
/** Expires first, because libp2p would replace the connector's error, which has the proxy's answer. */
const CONNECT_MS_MAX = DIAL_MS_MAX - 500;
const CONNECTIONS_MAX = 1024;
/** A paused stream still receives one window, and libp2p aborts it if its read buffer exceeds 4 MiB. */
const STREAM_WINDOW_BYTES_MAX = 1024 * 1024;

interface KeyPair {
  readonly seed: Uint8Array;
  readonly publicKey: Uint8Array;
}

/** Whether the text is a public key in the form of a peer ID. */
export const isPublicKey = (text: string): boolean => parsePeer(text)?.type === 'Ed25519' && parsePeer(text)?.toString() === text;

const multiaddrOf = ({ host, port }: ListenAddress): string => `/${isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`}/${host}/tcp/${port}`;
const encodeJson = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

const decodeJson = (bytes: Uint8Array): unknown => tryOr(null, () => JSON.parse(Buffer.from(bytes).toString()));

const createEndpoint = (key: KeyPair, listen: string[], admits: (peer: string) => boolean, connector?: Connector): Promise<Libp2p> =>
  createLibp2p({
    start: false,
    privateKey: privateKeyFromRaw(Buffer.concat([key.seed, key.publicKey])),
    addresses: { listen },
    transports: [tcpTransport({}, connector)],
    connectionEncrypters: [noiseEncrypter],
    streamMuxers: [yamux({ streamOptions: { maxStreamWindowSize: STREAM_WINDOW_BYTES_MAX } })],
    connectionGater: { denyInboundEncryptedConnection: (peer) => !admits(peer.toString()) },
    connectionManager: { maxConnections: CONNECTIONS_MAX, maxDialQueueLength: CONNECTIONS_MAX, inboundConnectionThreshold: 50 },
    // Its pings time out under a network fault.
    connectionMonitor: { enabled: false },
  });

/** Copies data in both directions, with backpressure, until either side closes. */
function splice(stream: Stream, socket: Socket): void {
  socket.setNoDelay(true).on('error', () => undefined);
  socket.on('close', () => void stream.close().catch((error: Error) => stream.abort(error)));
  socket.on('drain', () => stream.readStatus === 'paused' && stream.resume());
  socket.on('data', (chunk: Buffer) => {
    try {
      if (!stream.send(chunk)) socket.pause();
    } catch {
      socket.destroy();
    }
  });
  stream.addEventListener('drain', () => socket.resume());
  const pauseIfFull = (): void => {
    if (socket.writableNeedDrain && stream.readStatus === 'readable') stream.pause();
  };
  stream.addEventListener('message', ({ data }) => {
    // resume() delivers the buffered data before it opens the window, so it would undo a pause that is not deferred.
    if (socket.writable && !socket.write(data.subarray())) queueMicrotask(pauseIfFull);
  });
  // Unlike remoteCloseWrite, end follows the data that a paused stream still holds.
  for (const event of ['end', 'close'] as const) stream.addEventListener(event, () => socket.destroySoon());
}

/** An operator's connection, as the agent sees it. */
export interface OperatorConnection {
  readonly id: string;
  /** The public key that the operator has proved to own. */
  readonly operator: string;
  /** Forwards the socket to the operator's seed. */
  forward(socket: Socket): void;
}

export interface AgentListenerInit {
  readonly key: KeyPair;
  readonly listen: ListenAddress;
  /** Any other key is disconnected at the end of the handshake. */
  readonly admits: (operator: string) => boolean;
  readonly respond: (request: unknown, from: OperatorConnection) => Promise<unknown>;
}

const operatorConnectionOf = (connection: Connection): OperatorConnection => ({
  id: connection.id,
  operator: connection.remotePeer.toString(),
  forward(socket) {
    socket.on('error', () => undefined);
    connection.newStream(TUNNEL_PROTOCOL).then(
      (stream) => splice(stream, socket),
      () => socket.destroy(),
    );
  },
});

export async function listenForOperators(init: AgentListenerInit): Promise<Result<{ port: number; close(): Promise<void> }>> {
  const endpoint = await createEndpoint(init.key, [multiaddrOf(init.listen)], init.admits);
  await endpoint.handle(REQUEST_PROTOCOL, async (stream, connection) => {
    const decoder = createFrameDecoder(MESSAGE_BYTES_MAX);
    for await (const chunk of stream) {
      const [request] = decoder.push(chunk.subarray());
      if (decoder.malformed) break;
      if (request === undefined) continue;
      stream.send(encodeFrame(encodeJson(await init.respond(decodeJson(request), operatorConnectionOf(connection)))));
      break;
    }
    await stream.close();
  });
  try {
    await endpoint.start();
  } catch (error) {
    const reason = /\bE[A-Z]{4,}\b/.exec(describeError(error))?.[0] ?? 'not an address of this host';
    const message = `cannot listen on port ${init.listen.port} of ${init.listen.host}: ${reason}`;
    return fail({ code: 'QUILT_AGENT_LISTEN', message, hint: 'stop the agent that is running, or choose another address with --listen' });
  }
  const port = Number(/\/tcp\/(\d+)/.exec(String(endpoint.getMultiaddrs()[0]))?.[1] ?? init.listen.port);
  return ok({ port, close: async () => endpoint.stop() });
}

/** A connection to an agent, as the operator sees it. */
export interface AgentConnection {
  /** The public key that the host has proved to own. The caller must check it before sending anything. */
  readonly hostKey: string;
  /** Fails with QUILT_REQUEST_REFUSED if the agent disconnects, and with QUILT_REQUEST_TIMEOUT. */
  request(message: unknown, timeoutMs: number): Promise<Result<unknown>>;
  /** Lets the agent open connections to this address, and to no other. */
  allowTunnel(target: ListenAddress): void;
  close(): void;
}

export interface AgentDialer {
  /** Fails with QUILT_HOST_UNREACHABLE, or with QUILT_REQUEST_REFUSED if the other side ends the handshake. */
  dial(address: ListenAddress): Promise<Result<AgentConnection>>;
  close(): Promise<void>;
}

function dialFailure(error: unknown, isClosedByPeer: boolean): Result<never> {
  const text = describeError(error);
  if (isClosedByPeer) return fail({ code: 'QUILT_REQUEST_REFUSED', message: 'the connection was closed' });
  const reason = /\bE[A-Z_]{4,}\b/.exec(text)?.[0] ?? 'no response';
  const hint = 'check that quilt-swarm agent runs on that host, and that firewalls allow its TCP port';
  const proxyReason = error instanceof Error && 'proxyReason' in error ? `, and ${error.proxyReason}` : '';
  return fail({ code: 'QUILT_HOST_UNREACHABLE', message: `cannot be reached (${reason})${proxyReason}`, hint });
}

const withTimeLimit =
  (connector: Connector): Connector =>
  (destination, signal, use) =>
    connector(destination, AbortSignal.any([signal, AbortSignal.timeout(CONNECT_MS_MAX)]), use);

export async function openAgentDialer(key: KeyPair, connector?: Connector): Promise<AgentDialer> {
  const endpoint = await createEndpoint(key, [], () => false, connector && withTimeLimit(connector));
  const tunnelTargets = new WeakMap<Connection, ListenAddress>();
  await endpoint.handle(TUNNEL_PROTOCOL, (stream, connection) => {
    const target = tunnelTargets.get(connection);
    if (target === undefined) stream.abort(new Error('no tunnel is allowed'));
    else splice(stream, connect(target));
  });
  await endpoint.start();
  const agentConnectionOf = (connection: Connection): AgentConnection => ({
    hostKey: connection.remotePeer.toString(),
    async request(message, timeoutMs) {
      const signal = AbortSignal.timeout(timeoutMs);
      const stream = await connection.newStream(REQUEST_PROTOCOL, { signal }).catch(() => null);
      if (stream === null) return dialFailure(null, !signal.aborted);
      const response = await requestOnStream(stream, encodeJson(message), { responseBytesMax: MESSAGE_BYTES_MAX, requestMsMax: timeoutMs });
      return response.ok ? ok(decodeJson(response.value)) : response;
    },
    allowTunnel: (target) => void tunnelTargets.set(connection, target),
    close: () => connection.abort(new Error('closed by the operator')),
  });
  return {
    async dial(address) {
      let isReached = false;
      const signal = AbortSignal.timeout(DIAL_MS_MAX);
      const onProgress = ({ type }: { type: string }): void => {
        isReached ||= type.startsWith('upgrader:');
      };
      try {
        // libp2p's own resolver would ignore /etc/hosts. A connector needs the name, which perhaps only the proxy can resolve.
        const host = connector === undefined ? (await lookup(address.host, { order: 'ipv4first' })).address : address.host;
        const options = { force: true, signal, onProgress };
        return ok(agentConnectionOf(await endpoint.dial(multiaddr(multiaddrOf({ ...address, host })), options)));
      } catch (error) {
        return dialFailure(error, isReached && !signal.aborted);
      }
    },
    close: async () => endpoint.stop(),
  };
}
