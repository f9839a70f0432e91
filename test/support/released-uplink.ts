// The sent bit rate that the releases up to 0.3.0 declared for a group. It is part of version 1 of the plan hash.

import { h323StreamsOf } from '../../node/endpoints/h323/compile.ts';
import { requestsPerSecond } from '../../node/endpoints/http/estimate.ts';
import type { ViewerOptions } from '../../node/endpoints/viewer/options.ts';
import { type WebrtcOptions, webrtcBehaviorOf } from '../../node/endpoints/webrtc/options.ts';
import { packetsSentPerS } from '../../node/endpoints/webrtc/publish-subscribe.ts';
import type { ValidGroup } from '../../node/plan/scenario-types.ts';
import type { CallStreamOptions } from '../../node/protocols/calls/media-options.ts';
import { streamBitsPerSecond } from '../../node/protocols/media/stream-scripts.ts';
import type { WebSocketSessionOptions } from '../../node/protocols/websocket/options.ts';
import { stepRate } from '../../node/protocols/websocket/preflight.ts';

const callBps = ({ audio, video, content = false }: CallStreamOptions): number =>
  streamBitsPerSecond(audio) + streamBitsPerSecond(video) + streamBitsPerSecond(content) + 1000;

const socketBps = ({ send, steps }: WebSocketSessionOptions): number =>
  ((send?.rate ?? 0) + stepRate(steps)) * ((send?.size ?? 500) + 100) * 8;

function webrtcBps(options: WebrtcOptions): number {
  const { sends } = webrtcBehaviorOf(options);
  const payloadBps = (sends.video?.layers ?? []).reduce((sum, { rateBps }) => sum + rateBps, sends.audio?.rateBps ?? 0);
  return (
    payloadBps + packetsSentPerS(sends) * 70 * 8 + 10_000 + (options.data === undefined ? 0 : options.data.rate * options.data.size * 8)
  );
}

const BY_TYPE: Readonly<Record<string, (behavior: never) => number>> = {
  http: (options) => requestsPerSecond(options) * 6400,
  websocket: socketBps,
  viewer: ({ socket }: ViewerOptions) => 7200 + (socket === undefined ? 0 : socketBps(socket)),
  sip: ({ media }: { readonly media: CallStreamOptions }) => callBps(media),
  h323: (options) => callBps(h323StreamsOf(options)),
  webrtc: webrtcBps,
};

export const releasedUplinkBps = ({ type, behavior }: ValidGroup): number => BY_TYPE[type]?.(behavior as never) ?? 230_000;
