// Tests `media.whenMuted` of the h323 endpoint type against the target's echo.

import { expect, onTestFinished, test } from 'vitest';
import { startTarget } from '../../../node/target/target.ts';
import { counterOf, startWorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

test('a room that is muted from the start sends full packets of silence in place of comfort noise', async () => {
  const target = await startTarget({ h323Port: 0, sipAnswerDelayMs: 0 });
  onTestFinished(async () => void (await target.stop()));
  const behavior = {
    server: `h323:127.0.0.1:${target.h323Port}`,
    call: 'echo',
    media: { whenMuted: 'comfort-noise' },
    do: [{ mute: '1m' }],
  };
  const load = { endpoints: 1, shape: [{ step: 1, for: '50s' }] };
  const scenario = JSON.stringify({ name: 'muted', groups: { rooms: { type: 'h323', load, behavior } } });
  const run = await startWorkerHarness({ scenario, targets: ['127.0.0.1:*'] });
  onTestFinished(() => run.close());
  run.grant(60_000);
  run.load(run.shards[0]!);
  const packets = (): number => counterOf(run.metric('h323_rtp_packets_received'));
  await until('the echo has returned the silence', () => packets() > 20, 20_000);
  expect([run.errors(), counterOf(run.metric('h323_rtp_bytes_received'))]).toEqual([[], 200 * packets()]);
}, 30_000);
