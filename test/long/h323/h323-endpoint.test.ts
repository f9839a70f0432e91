// Tests the h323 endpoint type in a real worker host, against the embedded target's bridge and gatekeeper and against
// itself: the steps under each procedure, every codec, incoming calls, and the error causes for failures of the target.

import { expect, it, onTestFinished } from 'vitest';
import { startTarget } from '../../../node/target/target.ts';
import { counterOf, startWorkerHarness, trendOf, type WorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

const LEAVE = { leave: true };
const group = (behavior: object, shape: object[] = [{ step: 1, for: '20s' }]) => ({
  type: 'h323',
  load: { endpoints: 2, shape },
  behavior,
});

async function serve(settings: Parameters<typeof startTarget>[0] = {}) {
  const target = await startTarget({ h323Port: 0, gatekeeperPort: 0, sipAnswerDelayMs: 5, ...settings });
  onTestFinished(async () => void (await target.stop()));
  return { target, server: `h323:127.0.0.1:${target.h323Port}`, register: { gatekeeper: `127.0.0.1:${target.gatekeeperPort}` } };
}

const TWO_ROOMS = [{ step: 2, for: '1m' }];

/** Starts the second group when both rooms of the first have registered, and stops the first when all calls have ended. */
async function answerThenCall({ host, shards, grant, load, metric, waitForMessage }: WorkerHarness): Promise<void> {
  const start = (index: number): string[] => {
    const own = shards.filter(({ groupIndex }) => groupIndex === index);
    for (const shard of own) load(shard);
    return own.map(({ id }) => `${id}.1`);
  };
  const untilStopped = (claims: string[]) => Promise.all(claims.map((id) => waitForMessage('stopped', ({ ids }) => ids.includes(id))));
  grant(60_000);
  const answering = start(0);
  await until('the answering rooms have registered', () => trendOf(metric('h323_register_duration')).count === 2);
  await untilStopped(start(1));
  host.handle({ type: 'stop', ids: answering, graceMs: 10_000, reason: 'drain' });
  await untilStopped(answering);
}

async function run(groups: object, drive = (harness: WorkerHarness) => harness.runAll()) {
  const harness = await startWorkerHarness({ scenario: JSON.stringify({ name: 'rooms', groups }), targets: ['127.0.0.1:*'] });
  onTestFinished(() => harness.close());
  await drive(harness);
  return {
    causes: [...new Set(harness.errors().map(({ side, cause }) => `${side} ${cause}`))],
    samples: (name: string, tags = {}) => trendOf(harness.metric(`h323_${name}`, tags)).count,
    trend: (name: string, tags = {}) => trendOf(harness.metric(`h323_${name}`, tags)),
    sum: (name: string, tags = {}) => counterOf(harness.metric(`h323_${name}`, tags)),
  };
}

it.each([
  ['PCMA', 'H264', 'rfc4733', {}],
  ['G7221', 'H263', 'h245', { fastConnect: false }],
  ['G722', 'H264', 'rfc4733', { fastConnect: false, tunnelling: false }],
  ['opus', 'H264', 'h245', { earlyH245: true }],
])('runs every step with %s, %s, DTMF by %s and %j', async (audio, video, dtmf, procedures) => {
  const { target, server } = await serve();
  const media = { audio: { codec: audio }, video: { codec: video }, content: 'video-150k', dtmf };
  const steps = [{ roundTrip: true }, { content: '300ms' }, { dtmf: '1#' }, { mute: '50ms' }, { hold: '50ms' }, { talk: '1200ms' }, LEAVE];
  const { causes, samples, sum } = await run({ rooms: group({ server, call: 'echo', media, do: steps, ...procedures }) });
  expect(causes).toEqual([]);
  expect(samples('rtp_first_packet', { media: 'video' })).toBe(1);
  expect(samples('mos')).toBeGreaterThanOrEqual(1);
  expect(['round-trip', 'content', 'content-end', 'hold', 'resume'].map((method) => samples('request_duration', { method }))).toEqual([
    1, 1, 1, 1, 1,
  ]);
  expect(sum('rtp_packets_sent', { media: 'content' })).toBeGreaterThan(0);
  expect(target.stats().h323?.digits).toEqual(dtmf === 'h245' ? { event: 0, input: 2 } : { event: 2, input: 0 });
});

it.each(['direct', 'routed'] as const)(
  "rooms call each other through a gatekeeper (%s), and one receives the other's presentation",
  async (mode) => {
    const { server, register } = await serve({ gatekeeperMode: mode, gatekeeperAuth: 'on' });
    const common = { server, register, auth: { password: 'secret' }, fastConnect: false };
    const media = (codec: string) => ({ audio: { codec, accept: ['PCMU', 'opus'] }, content: 'video-150k' });
    const steps = [{ content: '600ms' }, { content: '600ms' }, LEAVE];
    const groups = {
      answering: group({ ...common, from: '7${endpoint.index}', media: media('PCMU') }, TWO_ROOMS),
      calling: group({ ...common, call: '7${endpoint.index}', media: media('opus'), do: steps }, TWO_ROOMS),
    };
    const { causes, samples } = await run(groups, answerThenCall);
    expect(causes).toEqual([]);
    expect([samples('register_duration'), samples('mos'), samples('rtp_first_packet', { media: 'content' })]).toEqual([4, 4, 4]);
  },
);

it('an endpoint held by an empty capability set records no loss', async () => {
  const { server, register } = await serve();
  const common = { server, register, media: { video: 'video-150k' } };
  const groups = {
    answering: group({ ...common, from: '7${endpoint.index}' }, TWO_ROOMS),
    calling: group(
      { ...common, call: '7${endpoint.index}', do: [{ talk: '1500ms' }, { hold: '3s' }, { talk: '500ms' }, LEAVE] },
      TWO_ROOMS,
    ),
  };
  const { causes, trend } = await run(groups, answerThenCall);
  expect(causes).toEqual([]);
  expect(trend('rtp_bitrate', { media: 'audio' }).min).toBeGreaterThan(0.7);
});

it.each([
  ['not-found', {}, { call: 'nobody' }],
  ['dropped', { sipDropAfterMs: 50 }, {}],
  ['no-answer', { sipAnswerDelayMs: 10_000 }, { answerTimeout: '300ms' }],
  ['register-auth-rejected', { gatekeeperAuth: 'on' }, { auth: { password: 'wrong' } }],
] as const)('%s is a target error', async (cause, settings, behavior) => {
  const { server, register } = await serve(settings);
  const { causes } = await run({ rooms: group({ server, call: 'echo', ...('auth' in behavior && { register }), ...behavior }) });
  expect(causes).toEqual([`target ${cause}`]);
});

it('a listenPort that is in use is a generator error', async () => {
  const { server, target } = await serve();
  const { causes } = await run({ rooms: group({ server, listenPort: target.h323Port }) });
  expect(causes).toEqual(['generator listen-port']);
});
