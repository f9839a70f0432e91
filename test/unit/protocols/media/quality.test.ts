// Tests how a stream's intervals are scored: an outage is loss and gets the lowest MOS, and a pause does not.

import { expect, it } from 'vitest';
import { writeRtcp } from '../../../../node/protocols/media/codec/rtcp.ts';
import { createMediaEngine } from '../../../../node/protocols/media/engine/engine.ts';
import { createRecordingSeries } from '../../../support/media/media-series.ts';
import { OWN_SSRC, type PeerState, type SimulatedPeer, startSimulatedPeer } from '../../../support/media/simulated-peer.ts';
import { createManualNetwork } from '../../../support/swarm/manual-network.ts';

const ACTIONS: Record<string, (simulation: SimulatedPeer) => void> = {
  report: ({ report }) => report({ ssrc: 9 }),
  noise: ({ send }) => send(13, 1),
  sid: ({ send }) => send(0, 2),
  timeout: ({ stream }) => stream.markLost(),
  held: ({ stream }) => stream.setExpecting(false),
  resumed: ({ stream }) => stream.setExpecting(true),
  mute: ({ stream }) => stream.setSending(false),
  bye: ({ stream }) => stream.sendBye(),
  drops: ({ peer }) => void peer.socketDrops++,
  echo: ({ peer }) => void Object.assign(peer, { ssrc: OWN_SSRC }),
  restart: ({ peer }) => void Object.assign(peer, { ssrc: 3, sequence: 9000 }),
  renumber: ({ peer }) => void Object.assign(peer, { sequence: 20_000 }),
  rewind: ({ peer }) => void Object.assign(peer, { timestamp: peer.timestamp - 16_000 }),
};

/** A step is an action, or a state of the peer and its length in seconds. */
function perform(simulation: SimulatedPeer, steps: string): void {
  for (const [name = '', seconds] of steps.split(', ').map((step) => step.split(' '))) {
    if (seconds === undefined) ACTIONS[name]!(simulation);
    else simulation.run(name as PeerState, Number(seconds));
  }
}

function play(simulation: SimulatedPeer, steps: string) {
  perform(simulation, steps);
  return simulation.end();
}

// biome-ignore format: a table
it.each<[string, string, number[], number, string]>([
  ['a healthy stream', 'send 10', [4.4, 4.4], 0, '100% delivered'],
  ['a late start', 'pause 3, send 7', [4.4, 4.4], 0, '100% delivered'],
  ['a pause that only the next packet reveals', 'send 5, pause 10, send 5', [4.4, 4.4], 0, '50% delivered'],
  ['a pause after comfort noise', 'send 3, noise, pause 12', [4.4], 0, '100% delivered'],
  ['a pause after a silence descriptor', 'send 3, sid, pause 12', [4.4], 0, '100% delivered'],
  ['a pause that a sender report shows', 'send 3, pause 1, report, pause 6', [4.4], 0, '100% delivered'],
  ['the echo of a muted stream', 'echo, send 3, mute, pause 7', [4.4], 0, '100% delivered'],
  ['the echo of a muted stream under another SSRC', 'send 3, mute, pause 7', [4.4], 0, '100% delivered'],
  ['an outage while muted', 'send 2, mute, send 3, lose 5', [4.4, 1], 50, '50% stopped'],
  ['timestamps that step back', 'send 7, rewind, send 3', [4.4, 4.4], 0, '100% delivered'],
  ['a sequence restart', 'send 7, renumber, send 3', [4.4, 4.4], 0, '100% delivered'],
  ['no silence after the hang-up', 'send 5, bye, pause 8', [4.4], 0, '100% delivered'],
  ['an outage that the next packet reveals', 'send 5, lose 10, send 5', [4.4, 1, 1, 4.4], 50, '50% delivered'],
  ['an outage across two intervals', 'send 7, lose 6, send 7', [4.4, 1.5, 1.5, 4.4], 30, '70% delivered'],
  ['an outage that lasts to the end', 'send 10, lose 15', [4.4, 4.4, 1, 1, 1], 60, '40% stopped'],
  ['an outage of an echo', 'echo, send 5, lose 10', [4.4, 1, 1], 67, '33% stopped'],
  ['an outage that a sender report shows', 'send 2, report, send 2.5, noise, lose 2.5, report, lose 3', [4.4, 1], 53, '50% stopped'],
  ['an outage that ends with a new source', 'send 5, lose 10, restart, send 5', [4.4, 1, 1, 4.4], 50, '50% delivered'],
  ['a peer whose RTCP also stops, only once', 'send 1, report, send 4, report, pause 10, timeout', [4.4, 1, 1], 67, '33% stopped'],
  ['an outage declared by the owner, until packets arrive', 'send 4.5, noise, pause 5.5, timeout, pause 5, send 4.5, noise, pause 5.5', [4.4, 1, 1, 4.4], 53, '80% delivered'],
  ['no long pause that precedes an outage', 'send 5, held, pause 10, resumed, pause 10, timeout', [4.4, 1, 1], 67, '33% stopped'],
  ['no silence during a hold', 'send 5, held, pause 10, timeout', [4.4], 0, '100% delivered'],
  ['no interval in which the local socket dropped packets', 'send 5, drops, lose 5, timeout', [4.4], 0, '100% delivered'],
  ['a stream that never arrives', 'lose 10', [1, 1], 100, '0% never'],
  ['a payload type that was not negotiated', 'echo, send 5, wrong 10', [4.4, 1, 1], 67, '33% stopped'],
  ['half speed', 'slow 10.2', [1, 1], 0, '51% never'],
  ['a mixer that stalls', 'send 5, stall 5, send 5', [4.4, 1, 4.4], 0, '67% delivered'],
])('scores %s', async (_what, steps, mos, lostPercent, incoming) => {
  expect(play(await startSimulatedPeer(), steps)).toMatchObject({ mos, lostPercent, incoming });
});

it.each([
  ['send 3, mute, pause 12', 'echo'],
  ['echo, send 3, mute, pause 12', 'echo'],
  ['send 3, mute, send 2, lose 12', null],
  ['send 3, pause 1, report, pause 11', 'peer'],
  ['send 3, noise, pause 2, mute, pause 10', 'peer'],
])('the pause after "%s" is %s', async (steps, pause) => {
  const simulation = await startSimulatedPeer();
  perform(simulation, steps);
  expect(simulation.stream.pause()).toBe(pause);
});

it('scores no codec without a MOS model', async () => {
  expect(play(await startSimulatedPeer({ codec: 'G722' }), 'send 5, lose 5, timeout')).toMatchObject({ mos: [], lostPercent: 50 });
});

it('counts a gap of more than 3,000 packets as loss', async () => {
  const video = await startSimulatedPeer({ codec: null, packetsPerStep: 10 });
  expect(play(video, 'send 8, lose 10, send 7')).toMatchObject({ lostPercent: 40, incoming: '60% delivered' });
  expect(video.stream.close().lost).toBe(5000);
});

it('lowers the MOS by the end-to-end delay', async () => {
  const far = await startSimulatedPeer();
  far.peer.delayMs = 700;
  expect(play(far, 'send 5').mos).toEqual([2.3]);
  expect(new Set(far.series.values.delayMs)).toEqual(new Set([700]));
});

it('explains a silence only with packets that were discarded during it', async () => {
  const { port, send, run } = await startSimulatedPeer();
  run('send', 1);
  send(0, 160, 4002);
  expect([port.describeDiscarded(1000), port.describeDiscarded(1001)]).toEqual([expect.stringContaining('127.0.0.1:4002'), null]);
  send(8);
  expect(port.describeDiscarded(0)).toContain('payload type 8');
});

it.each([
  { packetMs: 10, packets: 500, share: 1 },
  { packetMs: 20, packets: 250, share: 1 },
  { packetMs: 50, packets: 100, share: 1 },
  { packetMs: 50, packets: 50, share: 0.5 },
])('$packets packets of $packetMs ms are $share of five seconds of G.711', async ({ packetMs, packets, share }) => {
  const receive = { payloadTypes: [0], clockRateHz: 8000, codec: 'PCMU', expectedBitsPerSecond: 80_000, expectedPacketsPerSecond: 50 };
  const { send, run, series } = await startSimulatedPeer({ stream: { receive } });
  for (let count = 0; count < packets; count++) send(0, packetMs * 8);
  run('pause', 5);
  expect(series.values.bitrateRatio).toEqual([share]);
});

it.each([
  { everyS: 5, untilS: 0, outages: 0 },
  { everyS: 5, untilS: 120, outages: 0 },
  { everyS: 10, untilS: 120, outages: 0 },
  { everyS: 30, untilS: 120, outages: 0 },
  { everyS: 5, untilS: 102, outages: 4 },
])('two minutes of a silent peer that reports every $everyS s until $untilS s have $outages intervals of outage', async (peer) => {
  const network = createManualNetwork();
  let nowMs = 0;
  const engine = createMediaEngine({ nowMs: () => nowMs, network, random: () => 0.5, health: { taint() {}, socketDrops() {} } });
  const port = await engine.openPort({ host: '127.0.0.1', isMuxed: true });
  const series = createRecordingSeries();
  engine.openStream({
    port,
    remote: { host: '127.0.0.1', port: 4000, rtcpPort: null, ssrc: 2 },
    ssrc: 1,
    firstSequence: 0,
    firstTimestamp: 0,
    cname: 'test',
    script: null,
    sendPayloadType: 0,
    startAtMs: 0,
    receive: { payloadTypes: [0], clockRateHz: 8000, codec: 'PCMU', expectedBitsPerSecond: null },
    dtmfPayloadType: null,
    srtp: null,
    series,
  });
  const report = writeRtcp([{ type: 'rr', ssrc: 2, reports: [] }]);
  for (let second = 1; second <= 121; second++) {
    nowMs = second * 1000;
    network.pass(nowMs);
    if (second % peer.everyS === 1 && second < peer.untilS)
      network.receive(port.rtp.port, report, network.address('127.0.0.1', 4000), nowMs);
  }
  expect(series.values.mos).toEqual(Array(peer.outages).fill(1));
});
