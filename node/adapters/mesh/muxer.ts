// The yamux stream multiplexer, with window updates sent as the reference implementation in Go sends them: once half of
// the receive window is used. The JavaScript package answers every data frame with an update, which doubles the
// packets, encryptions and system calls of a node that exchanges small messages.

import { yamux } from '@chainsafe/libp2p-yamux';
import type { StreamMuxerFactory } from '@libp2p/interface';

/** The private members of the package's stream and muxer that are needed here. mesh-scale.test.ts fails if they change. */
interface YamuxStream {
  readonly recvWindow: number;
  readonly recvWindowCapacity: number;
  readonly state: number;
  sendWindowUpdate(): void;
}
interface YamuxMuxer {
  _newStream(...parameters: unknown[]): YamuxStream;
}

/** In these states (Init and SYNReceived) the update carries the flag that opens the stream, so it cannot wait. */
const OPENING_STATES: readonly number[] = [0, 2];

function deferWindowUpdates(stream: YamuxStream): YamuxStream {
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
      internals._newStream = (...parameters) => deferWindowUpdates(newStream(...parameters));
      return muxer;
    },
  };
};
