// Tests what the peer's RTCP reports show about an outgoing stream (RFC 8083).

import { expect, it } from 'vitest';
import type { ReportBlock } from '../../../../../node/protocols/media/codec/rtcp.ts';
import { compactNtp } from '../../../../../node/protocols/media/rtcp-session.ts';
import { startSimulatedPeer } from '../../../../support/media/simulated-peer.ts';

/** A report every five seconds: its block, null for a report without blocks, or 'none' for no report. */
type Report = Partial<ReportBlock> | null | 'none';
const upTo = (highestSequence: number): Report => ({ highestSequence });

it.each<[string, Report[], number[], string | undefined, number]>([
  ['everything', [upTo(250), upTo(500), upTo(750)], [0, 0, 0], '100% delivered', 0],
  ['nothing any more', [upTo(250), upTo(500), upTo(500), upTo(500)], [0, 0, 1, 1], '33% stopped', 1],
  ['nothing any more, and omits its block', [upTo(250), upTo(500), null, null, null], [0, 0, 1, 1], '25% stopped', 1],
  ['nothing ever', [null, null, null], [1, 1], '0% never', 1],
  [
    'again after an outage',
    [upTo(250), upTo(250), { highestSequence: 750, fractionLost: 128, cumulativeLost: 250 }],
    [0, 1, 0],
    '50% delivered',
    1,
  ],
  ['everything, with empty reports in between', [upTo(250), null, upTo(750)], [0, 0], '100% delivered', 0],
  ['under another SSRC', [{ ssrc: 9 }, { ssrc: 9 }, { ssrc: 9 }], [], undefined, 0],
  ['without ever reporting', Array(6).fill('none'), [], undefined, 0],
  ['until its reports stop', [upTo(250), upTo(500), 'none', 'none', 'none', 'none'], [0, 0, 1, 1], '20% stopped', 1],
])('a peer that receives %s', async (_what, reports, sentLoss, outgoing, timeoutCount) => {
  const { run, report, end, series, timeouts } = await startSimulatedPeer();
  for (const each of reports) {
    run('send', 5);
    if (each !== 'none') report(...(each === null ? [] : [each]));
  }
  expect([end().outgoing, series.values.sentLossRatio, timeouts.length]).toEqual([outgoing, sentLoss, timeoutCount]);
});

it('reports without blocks say nothing if none are expected', async () => {
  const { run, report, end, timeouts } = await startSimulatedPeer({ stream: { expectsReports: false } });
  for (let count = 0; count < 4; count++) {
    run('send', 5);
    report();
  }
  expect([end().outgoing, timeouts]).toEqual([undefined, []]);
});

it('a muted stream has no media timeout', async () => {
  const { run, report, end, stream, timeouts } = await startSimulatedPeer();
  for (const highestSequence of [250, 500, 500, 500]) {
    run('send', 5);
    report({ highestSequence });
    if (highestSequence === 500) stream.setSending(false);
  }
  expect([end().outgoing, timeouts]).toEqual(['100% delivered', []]);
});

it('a round trip is recorded once, however often the peer repeats it', async () => {
  const { run, report, series } = await startSimulatedPeer();
  for (const heldMs of [900, 1900, 2900]) {
    run('send', 1);
    report({ lastSenderReport: compactNtp(20), delaySinceLastSenderReport: compactNtp(heldMs) });
  }
  expect(series.values.roundTripMs.map(Math.round)).toEqual([80]);
});
