// Runs the shipped scenario hybrid-meeting.yaml unchanged, on two nodes, against Asterisk and npm's SockJS server.

import { expect, test } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { SPEAKERS_STREAM } from '../../../node/stats/metrics/meeting-metrics.ts';
import { startHybridMeetingLab } from '../../../tools/lab/mixers/hybrid-meeting.ts';
import { needsAsterisk } from '../../support/peers/asterisk.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';

const asterisk = needsAsterisk();

test.skipIf(asterisk.isMissing)(
  asterisk.title('SIP, H.323 and WebRTC users hear each other, while observers follow the rosters over SockJS'),
  { timeout: SWARM_TIMEOUT_MS },
  async ({ onTestFinished }) => {
    const harness = await createSwarmHarness();
    onTestFinished(() => harness.close());
    const lab = await startHybridMeetingLab();
    onTestFinished(lab.stop);

    const { code, out, err } = await harness.run(...lab.args, '--run-folder', harness.folder, '--json');
    expectPassed(code, out(), err());
    const summary = JSON.parse(out()) as Summary;
    expect(summary.errors.causes).toEqual([]);
    expect(summary.nodes.filter(({ started }) => (started ?? 0) > 0)).toHaveLength(2);

    const speakersRows = summary.delivery!.filter(({ stream }) => stream === SPEAKERS_STREAM);
    const verifiedByGroup = Object.fromEntries(speakersRows.map(({ group, delivered }) => [group, delivered]));
    expect(verifiedByGroup).toEqual({ phones: 4, rooms: 2, web: 4 });

    for (const transport of ['websocket', 'xhr-streaming', 'xhr-polling']) {
      expect(lab.rosters.transports.filter((used) => used === transport)).toHaveLength(4);
      expect(summary.requests?.rows).toContainEqual(
        expect.objectContaining({ name: `roster complete (${transport})`, count: 4, failed: 0 }),
      );
    }
  },
);
