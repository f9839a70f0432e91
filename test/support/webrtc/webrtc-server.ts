// The media side of mock signaling servers: peer connections on loopback that send a small media profile and accept
// whatever they receive.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { createRng } from '../../../node/base/rng.ts';
import type { PeerConnection } from '../../../node/protocols/webrtc/peer.ts';
import { openPeers } from '../../../node/protocols/webrtc/peers.ts';
import { PUBLISH_PROFILES } from '../../../node/protocols/webrtc/profiles.ts';
import type { PeerInit } from '../../../node/protocols/webrtc/types.ts';
import { createAdmission } from '../../../node/runtime/worker/target-allowlist.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';

export interface ServerPeers {
  open(init?: Partial<PeerInit>): PeerConnection;
  close(): void;
}

const noop = (): void => {};
const noopSeries = () => ({ record: noop, add: noop, set: noop });

export function openServerPeers(host = '127.0.0.1'): ServerPeers {
  const clock = createTimers({
    nowMs: monotonicNowMs,
    onFired: noop,
    onError(error) {
      throw error;
    },
  });
  const recorder = { trend: noopSeries, counter: noopSeries, rate: noopSeries, gauge: noopSeries };
  const peers = openPeers({ clock, recorder, health: { taint: noop, socketDrops: noop }, admitTarget: createAdmission([`${host}:*`]) });
  const rng = createRng(4711);
  return {
    open: (init) =>
      peers.open({
        name: 'server',
        rng,
        dueMs: clock.nowMs(),
        sends: PUBLISH_PROFILES.audio,
        receives: { audio: 0, video: 0 },
        toward: host,
        iceServers: [],
        isRelayOnly: false,
        ports: 'own',
        channels: null,
        timeoutMs: 20_000,
        onConnected: noop,
        onProblem: noop,
        onFailed: noop,
        ...init,
      }),
    close() {
      peers.close();
      clock.close();
    },
  };
}
