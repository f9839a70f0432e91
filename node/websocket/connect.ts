// Which connection a group gets: a thin one for who listens and at most answers, the one on `ws` for who sends at a rate,
// compresses or goes through a proxy. The thin ones of a worker share a loop and a buffer, and so do the prompt ones.

import type { Clock } from '../base/clock.ts';
import { linuxCalls } from '../media/udp-linux-calls.ts';
import type { Room } from '../wire/websocket.ts';
import type { Connect, ConnectionGroup } from './connection.ts';
import { Dialler } from './dial-linux.ts';
import type { ConnectionOptions, SessionOptions } from './options.ts';
import type { Streams } from './stream.ts';
import { LinuxStreams } from './stream-linux.ts';
import { NodeStreams } from './stream-node.ts';
import { ThinConnection } from './thin-connection.ts';
import { tracedConnect } from './trace.ts';
import { WsConnection } from './ws-connection.ts';

/** What unfinished messages of a whole worker may take: four of the largest that a scenario can allow. */
const ROOM_BYTES = 256 * 1024 * 1024;

/** `prompt`: a thin one that reads at once and not in batches, at the price of a waking up for each message. */
export type Carrier = 'thin' | 'prompt' | 'ws';

export const carrierFor = ({
  send,
  compression,
  proxy,
}: Pick<ConnectionOptions & SessionOptions, 'send' | 'compression' | 'proxy'>): Carrier =>
  send === undefined && compression !== true && proxy === undefined ? 'thin' : 'ws';

interface Shared {
  readonly plain: Readonly<Record<'thin' | 'prompt', Streams>>;
  readonly secure: Streams;
  readonly room: Room;
}

/** By the worker's clock, because tests run several workers in one process. */
const shared = new WeakMap<Clock, Shared>();

function sharedBy(clock: Clock): Shared {
  let found = shared.get(clock);
  if (found === undefined) {
    const calls = linuxCalls();
    const secure = new NodeStreams(clock.nowMs, calls === null ? null : new Dialler(calls));
    const plainly = (pace: 'resting' | 'prompt'): Streams => (calls === null ? secure : new LinuxStreams(calls, clock, pace));
    found = { plain: { thin: plainly('resting'), prompt: plainly('prompt') }, secure, room: { bytes: 0, bytesMax: ROOM_BYTES } };
    shared.set(clock, found);
  }
  return found;
}

export function connectBy(carrier: Carrier, group: ConnectionGroup): Connect {
  const connect = clientOf(carrier, group);
  return group.trace === undefined ? connect : tracedConnect(connect, group.trace, group.subprotocols);
}

function clientOf(carrier: Carrier, group: ConnectionGroup): Connect {
  if (carrier === 'ws') return (init, listener) => new WsConnection(group, init, listener);
  const { plain, secure, room } = sharedBy(group.clock);
  const thin = { ...group, room, streamsFor: (isSecure: boolean) => (isSecure ? secure : plain[carrier]) };
  return (init, listener) => new ThinConnection(thin, init, listener);
}
