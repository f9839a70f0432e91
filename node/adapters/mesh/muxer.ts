// The yamux stream multiplexer, with three changes. Window updates are sent once half of the receive window is used, as
// in the reference implementation; the JavaScript package sends one per data frame, which doubles the packet count for
// small messages. Bulk data is sent in small frames as the socket has room, so that heartbeats are not blocked behind
// it. The many tiny frames that open streams are coalesced into shared packets.

import type { Socket } from 'node:net';
import { yamux } from '@chainsafe/libp2p-yamux';
import type { StreamMuxerFactory } from '@libp2p/interface';
import { bulkRoomBytes } from './socket.ts';

/** The private members of the package's stream and muxer that are needed here. mesh-scale.test.ts fails if they change. */
interface Bytes {
  readonly byteLength: number;
  sublist(from: number, to: number): Bytes;
}
interface YamuxStream {
  readonly recvWindow: number;
  readonly recvWindowCapacity: number;
  readonly state: number;
  /** Empty until negotiated. */
  readonly protocol: string;
  sendWindowUpdate(): void;
  sendData(data: Bytes): { readonly sentBytes: number; readonly canSendMore: boolean };
  onMuxerNeedsDrain(): void;
  onMuxerDrain(): void;
}
interface YamuxMuxer {
  readonly status: string;
  send(frame: Uint8Array | (Bytes & { subarray(): Uint8Array })): boolean;
  _newStream(...parameters: unknown[]): YamuxStream;
}

/** In these states (Init and SYNReceived) the update carries the flag that opens the stream, so it cannot wait. */
const OPENING_STATES: readonly number[] = [0, 2];

/** A frame fits into one Noise message. */
const FRAME_BYTES_MAX = 60 * 1024;
/** Frames up to this size do not wait for a saturated connection to drain. The stream's window still limits them. */
const SMALL_FRAME_BYTES = 1024;

/** Coalesced frames must fit into one Noise message. */
const CORKED_FRAMES_MAX = 32;

/** Polling interval of a stream that is waiting for room in the socket. */
const ROOM_POLL_MS = 10;

/** The layers under the muxer: Noise, the pre-shared key cipher and TCP. A relayed connection has no socket at the bottom. */
interface Layer {
  readonly stream?: Layer;
  readonly maConn?: Layer;
  readonly socket?: Socket;
}
const underlyingSocket = (layer: Layer | undefined): Socket | undefined =>
  layer && (layer.socket ?? underlyingSocket(layer.stream ?? layer.maConn));

/** Returns a function that corks the muxer: small frames are held until the end of the current task and then sent in one packet. */
function createCork(muxer: YamuxMuxer): () => void {
  const send = muxer.send.bind(muxer);
  let corkedFrames: Uint8Array[] | null = null;
  const uncork = (): void => {
    const frames = corkedFrames ?? [];
    corkedFrames = null;
    if (frames.length > 0) send(Buffer.concat(frames));
  };
  const uncorkAtEnd = (): void => {
    try {
      uncork();
    } catch {
      // The connection has closed. Its streams receive their own close events.
    }
  };
  muxer.send = (frame) => {
    if (
      corkedFrames === null ||
      corkedFrames.length >= CORKED_FRAMES_MAX ||
      frame.byteLength > SMALL_FRAME_BYTES ||
      muxer.status !== 'open'
    ) {
      uncork();
      return send(frame);
    }
    corkedFrames.push(frame.subarray());
    return true;
  };
  return () => {
    // A tick that is requested from a microtask runs after all microtasks.
    if (corkedFrames === null) queueMicrotask(() => process.nextTick(uncorkAtEnd));
    corkedFrames ??= [];
  };
}

function patchStream(stream: YamuxStream, socket: Socket | undefined, cork: () => void): YamuxStream {
  // The stream keeps unsent data and retries while the connection accepts more.
  const sendData = stream.sendData.bind(stream);
  let pollTimer: NodeJS.Timeout | undefined;
  stream.sendData = (data) => {
    const { byteLength } = data;
    if (stream.protocol === '') cork();
    if (byteLength <= SMALL_FRAME_BYTES) {
      const { sentBytes } = sendData(data);
      return { sentBytes, canSendMore: sentBytes === byteLength };
    }
    const frameBytes = Math.min(byteLength, FRAME_BYTES_MAX, socket === undefined ? byteLength : bulkRoomBytes(socket));
    if (frameBytes > 0) return sendData(data.sublist(0, frameBytes));
    pollTimer = pollTimer?.refresh() ?? setTimeout(() => stream.onMuxerDrain(), ROOM_POLL_MS).unref();
    return { sentBytes: 0, canSendMore: false };
  };
  // A stream waits for drain only after one of its own frames saturated the connection. Otherwise the oldest stream
  // would starve the others.
  stream.onMuxerNeedsDrain = () => {};
  const sendWindowUpdate = stream.sendWindowUpdate.bind(stream);
  stream.sendWindowUpdate = () => {
    if (OPENING_STATES.includes(stream.state) || stream.recvWindowCapacity <= stream.recvWindow / 2) sendWindowUpdate();
  };
  return stream;
}

export const streamMuxer = (options: Parameters<typeof yamux>[0]) => (): StreamMuxerFactory => {
  const factory = yamux(options)();
  return {
    protocol: factory.protocol,
    createStreamMuxer(connection) {
      const muxer = factory.createStreamMuxer(connection);
      const internals = muxer as unknown as YamuxMuxer;
      const newStream = internals._newStream.bind(internals);
      const cork = createCork(internals);
      internals._newStream = (...parameters) => {
        cork();
        return patchStream(newStream(...parameters), underlyingSocket(connection as Layer), cork);
      };
      return muxer;
    },
  };
};
