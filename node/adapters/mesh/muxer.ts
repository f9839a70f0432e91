// The yamux stream multiplexer, with two changes. Window updates are sent once half of the receive window is used, as in the
// reference implementation: the JavaScript package answers every data frame with one, which doubles the packets of a node
// that exchanges small messages. And frames are small, so that a heartbeat does not wait behind a large one (socket.ts).

import { yamux } from '@chainsafe/libp2p-yamux';
import type { StreamMuxerFactory } from '@libp2p/interface';

/** The private members of the package's stream and muxer that are needed here. mesh-scale.test.ts fails if they change. */
interface Bytes {
  readonly byteLength: number;
  sublist(from: number, to: number): Bytes;
}
interface YamuxStream {
  readonly recvWindow: number;
  readonly recvWindowCapacity: number;
  readonly state: number;
  sendWindowUpdate(): void;
  sendData(data: Bytes): { readonly sentBytes: number; readonly canSendMore: boolean };
  onMuxerNeedsDrain(): void;
}
interface YamuxMuxer {
  _newStream(...parameters: unknown[]): YamuxStream;
}

/** In these states (Init and SYNReceived) the update carries the flag that opens the stream, so it cannot wait. */
const OPENING_STATES: readonly number[] = [0, 2];

const FRAME_BYTES_MAX = 8 * 1024;
/** Frames up to this size do not wait for a saturated connection to drain. The stream's window still bounds them. */
const SMALL_FRAME_BYTES = 1024;

function adjust(stream: YamuxStream): YamuxStream {
  // The stream keeps what was not sent, and offers it again while the connection takes more.
  const sendData = stream.sendData.bind(stream);
  stream.sendData = (data) => {
    const { byteLength } = data;
    const { sentBytes, canSendMore } = sendData(byteLength > FRAME_BYTES_MAX ? data.sublist(0, FRAME_BYTES_MAX) : data);
    return { sentBytes, canSendMore: canSendMore || (sentBytes === byteLength && byteLength <= SMALL_FRAME_BYTES) };
  };
  // A stream waits only after a frame of its own saturated the connection. Otherwise the oldest would starve the others.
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
      internals._newStream = (...parameters) => adjust(newStream(...parameters));
      return muxer;
    },
  };
};
