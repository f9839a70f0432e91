// Creates a group's peer connections on top of what all groups of a worker share: one network, its links and one
// scheduler. The first group creates these and the last one closes them. They are keyed by the worker's clock, because
// tests run several workers in one process.

import type { GroupContext } from '../../api/endpoint.ts';
import type { Clock } from '../../base/clock.ts';
import { createUdpNetwork } from '../media/udp/network.ts';
import { createLinks } from './link/links.ts';
import { type PeerComponents, PeerConnection } from './peer.ts';
import type { PublisherSet } from './publisher-set.ts';
import { PeerScheduler } from './scheduler.ts';
import { createPeerSeries, seriesByTransport } from './series.ts';
import type { PairQuality, PeerInit } from './types.ts';

export interface PeersInit extends Pick<GroupContext<unknown>, 'clock' | 'recorder' | 'health' | 'admitTarget' | 'trace'> {
  readonly onPair?: (quality: PairQuality) => void;
}

/** Send errors that are the generator's fault. Others, such as a candidate without a route, are normal. */
const OVERFLOW_CODES = ['EAGAIN', 'ENOBUFS'];

function createShared(clock: Clock) {
  const network = createUdpNetwork({ nowMs: clock.nowMs });
  const links = createLinks({ clock, network });
  const schedule = new PeerScheduler(clock.nowMs(), network);
  const removeTask = network.addTask((nowMs) => schedule.advance(nowMs));
  let reported = { drops: 0, unsent: 0 };
  return {
    links,
    schedule,
    users: 0,
    reportHealth(health: PeersInit['health']): void {
      const { receiveDrops: drops, sendFailures } = network.counters();
      const unsent = OVERFLOW_CODES.reduce((sum, code) => sum + (sendFailures.get(code) ?? 0), 0);
      for (const taint of [schedule.takeTaint(), links.takeTaint?.()]) if (taint) health.taint(taint);
      if (unsent > reported.unsent) health.taint('media could not be sent');
      if (drops > reported.drops) health.socketDrops(drops - reported.drops);
      reported = { drops, unsent };
    },
    close(): void {
      removeTask();
      links.close();
      network.close();
    },
  };
}

const sharedByClock = new WeakMap<Clock, ReturnType<typeof createShared>>();

/** Returns the peer connections of one group in one worker. */
export function openPeers({ clock, recorder, health, admitTarget, onPair, trace }: PeersInit) {
  const shared = sharedByClock.getOrInsertComputed(clock, () => createShared(clock));
  shared.users++;
  const { links, schedule } = shared;
  const { all, of: seriesOf } = seriesByTransport(recorder, createPeerSeries);
  const flushSeries = (): void => {
    for (const series of all.values()) series.flush();
  };
  const peers = new Set<PeerConnection>();
  const components: PeerComponents = {
    clock,
    links,
    schedule,
    seriesOf,
    admitTarget,
    onPair,
    trace,
    onClosed: (peer) => peers.delete(peer),
  };
  return {
    fallback: links.fallback,
    /** `sent` holds the tracks of a connection without descriptions, in place of `init.sends`. */
    open(init: PeerInit, sent?: PublisherSet): PeerConnection {
      const peer = new PeerConnection(init, components, sent);
      peers.add(peer);
      return peer;
    },
    /** Updates the recorder. Called before every metrics delta. */
    flush(): void {
      flushSeries();
      shared.reportHealth(health);
    },
    close(): void {
      for (const peer of peers) peer.close();
      flushSeries();
      if (--shared.users > 0) return;
      sharedByClock.delete(clock);
      shared.close();
    },
  };
}
