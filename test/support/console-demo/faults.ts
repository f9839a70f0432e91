// Faults of the simulated swarm: one for each state that the page displays differently.

import type { FaultRow } from '../../../node/console/protocol.ts';

export function demoFaults(hostile: string): FaultRow[] {
  const row = (type: string, text: string, state: FaultRow['state'], overrides: Partial<FaultRow>): FaultRow => ({
    id: type,
    name: `${type}${hostile}`,
    type,
    text: `${text}${hostile}`,
    isByHand: false,
    round: null,
    when: 'after delay',
    where: `one scout with role=media${hostile}`,
    atMs: null,
    forMs: 30_000,
    state,
    isSteady: null,
    why: '',
    hosts: [],
    hostsLeftOut: 0,
    ...overrides,
  });
  const hostsWith = (state: FaultRow['hosts'][number]['state'], text: string, ...commands: string[]) => [
    { name: `media-1${hostile}`, state, text: `${text}${hostile}`, commands },
  ];
  return [
    row('delay', 'packets are 80 ms late', 'healed', { atMs: 60_000, when: 'at 1m', isSteady: true, hosts: hostsWith('healed', 'healed') }),
    row('kill', 'mixer is killed', 'skipped', { atMs: 120_000, forMs: 0, why: `http_req_failed rate<0.01 does not hold${hostile}` }),
    row('loss', '2% of the packets are lost', 'stuck', {
      atMs: 180_000,
      hosts: hostsWith('stuck', 'NOT HEALED: nft is gone', 'nft delete table inet quilt_3f2a'),
    }),
    row('pause', 'mixer is paused', 'applied', { atMs: 240_000, isByHand: true, hosts: hostsWith('applied', 'applied: process 4711') }),
    row('dependency', 'zookeeper (TCP 2181) does not answer', 'waiting', {}),
  ];
}
