// Tests a script's calls and players in a worker: against the embedded target, a mock LiveKit server for data channels,
// and Kamailio. The scripts wait for events, and report what they saw through checks.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, type TestContext } from 'vitest';
import { SESSION_ROW } from '../../../node/stats/session-rows.ts';
import type { TargetOptions } from '../../../node/target/options.ts';
import { startTarget } from '../../../node/target/target.ts';
import { startKamailio } from '../../support/peers/kamailio.ts';
import { needs } from '../../support/prerequisites.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { API, LivekitRoom } from '../../support/webrtc/livekit-room.ts';

const PRELUDE = `
  const until = async (user, holds) => { while (!holds()) await user.sleep(20); };
  const flowing = (user, call) => { const { packetsReceived } = call.stats(); return until(user, () => call.stats().packetsReceived > packetsReceived + 3); };
  const codeOf = (promise) => promise.then(() => 'resolved', (error) => error.code ?? error.message);
  const saw = (user, value) => user.check(true, { [String(value)]: true });
`;

// Compiling blocks the event loop that the concurrent calls share, so all tests use one script, which runs a variable.
const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-script-calls-'));
writeFileSync(join(scenarioFolder, 'test.js'), `export default (user) => (async () => {}).constructor('user', user.vars.body)(user);`);
afterAll(() => rmSync(scenarioFolder, { recursive: true }));

/** Prepares one user that runs `body` once. */
async function prepare({ onTestFinished }: TestContext, body: string, behavior: object, group: object = {}) {
  const load = { endpoints: 1, shape: [{ step: 1, for: '50s' }] };
  const users = { type: 'script', load, behavior: { file: 'test.js', repeat: 1, ...behavior }, ...group };
  const scenario = JSON.stringify({ name: 'calls', variables: { body: PRELUDE + body }, groups: { users } });
  const harness = await startWorkerHarness({ scenario, scenarioFolder, targets: ['127.0.0.1:*'] });
  onTestFinished(() => harness.close());
  const series = () => harness.sent.flatMap((message) => (message.type === 'delta' ? message.series : []));
  const hasEnded = (): boolean => harness.counts().finished + harness.counts().failed > 0;
  const start = (): void => {
    harness.grant(60_000);
    for (const shard of harness.shards) harness.load(shard);
  };
  return {
    ...harness,
    start,
    ended: () => harness.waitUntil(hasEnded),
    async run() {
      start();
      await this.ended();
      return this;
    },
    saw: () => [...new Set(series().flatMap(({ metric, tags }) => (metric === 'checks' ? (tags.check ?? []) : [])))].sort(),
    causes: () => harness.errors().map(({ side, cause }) => `${side} ${cause}`),
    streams: (stream: string, outcome: string) => counterOf(harness.metric('ep_streams', { stream, outcome })),
  };
}

async function serve({ onTestFinished }: TestContext, options: Partial<TargetOptions> = {}) {
  const target = await startTarget({ h323Port: 0, ...options });
  onTestFinished(async () => void (await target.stop()));
  const sip = { type: 'sip', server: `sip:127.0.0.1:${target.sipPort}`, call: 'sip:${params.room}@127.0.0.1' };
  const h323 = { type: 'h323', server: `h323:127.0.0.1:${target.h323Port}`, call: '${params.room}' };
  const webrtc = { type: 'webrtc', whep: { url: `${target.url}/whep/\${params.room}` } };
  return { target, clients: { sip, h323, webrtc } };
}

describe.concurrent.for(['sip', 'h323'] as const)('%s', (type) => {
  const dial = `user.${type}('phone', { room: 'echo' })`;

  it('a user holds two calls at once, controls one, and then makes a third', async (context) => {
    const { target, clients } = await serve(context);
    const body = `
      const [one, two] = [${dial}, ${dial}];
      await Promise.all([one.joined(), two.joined()]);
      await Promise.all([flowing(user, one), flowing(user, two)]);
      await Promise.all([one.hold(), one.resume(), one.sendDtmf('1#')]);
      one.mute();
      one.unmute();
      await flowing(user, one);
      await Promise.all([one.hangUp(), one.ended()]);
      saw(user, one.stats().packetsReceived > 6 ? 'final stats' : 'no stats');
      await ${dial}.joined();`;
    const run = await (await prepare(context, body, { clients: { phone: clients[type] } })).run();
    expect([run.causes(), run.saw()]).toEqual([[], ['final stats']]);
    expect(run.counts()).toEqual({ started: 1, finished: 1, failed: 0 });
    expect(trendOf(run.metric('ep_join_duration')).count).toBe(1);
    expect(rateOf(run.metric(`${type}_call_failed`, { group: 'users' }))).toMatchObject({ pass: 0, total: 3 });
    expect(rateOf(run.metric(`${type}_request_failed`, { method: type === 'sip' ? 're-INVITE' : 'hold' })).total).toBe(
      type === 'sip' ? 2 : 1,
    );
    expect(run.streams('connection', 'delivered')).toBe(3);
    await until('the target has no call left', () => target.stats()[type]?.calls.active === 0);
    expect(target.stats()[type]).toMatchObject({ digits: { event: 2 }, calls: { answered: 3 } });
  });

  it.for([
    ['refused', { sipRejectRate: 1 }, {}, /^(status-503|unavailable)$/, 'connection', 'never', 1],
    ['silent', { sipMedia: 'none' }, { media: { firstPacketTimeout: '300ms' } }, /^media-silent$/, 'audio-in', 'never', 0],
    ['dropped', { sipDropAfterMs: 100 }, {}, /^dropped$/, 'connection', 'stopped', 0],
  ] as const)(
    'a %s call counts against the target, although the script catches it',
    async ([, options, more, cause, stream, outcome, failed], context) => {
      const { clients } = await serve(context, options);
      const body = `const call = ${dial}; saw(user, await codeOf(call.ended())); await call.hangUp();`;
      const run = await (await prepare(context, body, { clients: { phone: { ...clients[type], ...more } } })).run();
      expect(run.saw()).toEqual([expect.stringMatching(cause)]);
      expect(run.causes()).toEqual([`target ${run.saw()[0]}`]);
      expect([run.streams(stream, outcome), run.counts().failed]).toEqual([1, failed]);
    },
  );
});

/** The user calls its own second phone through the server. */
const CALL_AND_ANSWER = `
  const desk = user.sip('desk', { password: 'pw' });
  await desk.joined();
  const phone = user.sip('phone', { password: 'pw' });
  await desk.answer();
  await phone.joined();
  await Promise.all([flowing(user, desk), flowing(user, phone)]);
  await phone.hold();
  await phone.resume();
  await phone.hangUp();
  saw(user, await codeOf(desk.ended()));`;

async function expectCallAndAnswer(context: TestContext, port: number | null, domain: string): Promise<void> {
  const common = { type: 'sip', server: `sip:127.0.0.1:${port}`, auth: { user: 'ann', password: '${params.password}' } };
  const clients = { desk: { ...common, from: `sip:ann@${domain}`, register: {} }, phone: { ...common, call: `sip:ann@${domain}` } };
  const run = await (await prepare(context, CALL_AND_ANSWER, { clients })).run();
  expect([run.causes(), run.saw()]).toEqual([[], ['resolved']]);
  for (const direction of ['in', 'out']) expect(rateOf(run.metric('sip_call_failed', { direction }))).toMatchObject({ pass: 0, total: 1 });
}

describe.concurrent('sessions', () => {
  it('a phone answers a call', async (context) => expectCallAndAnswer(context, (await serve(context)).target.sipPort, '127.0.0.1'));

  const kamailio = needs('kamailio');
  it.skipIf(kamailio.isMissing)(kamailio.title('a phone registers with Kamailio and answers a call through it'), async (context) => {
    const server = await startKamailio({ isDigest: true });
    context.onTestFinished(() => server.stop());
    await expectCallAndAnswer(context, server.port, 'sut.test');
  });

  it('a WebRTC viewer receives media, and a refused one fails its user', async (context) => {
    const [{ target, clients }, refusing] = [await serve(context), await serve(context, { errorRate: 1 })];
    const body = `
      const call = user.webrtc('viewer', { room: 'stage' });
      await call.joined();
      await flowing(user, call);
      await call.hangUp();
      saw(user, await codeOf(user.webrtc('refused', { room: 'stage' }).joined()));`;
    const run = await (await prepare(context, body, { clients: { viewer: clients.webrtc, refused: refusing.clients.webrtc } })).run();
    expect([run.causes(), run.saw(), run.counts().failed]).toEqual([['target status-503'], ['status-503'], 1]);
    expect(rateOf(run.metric('webrtc_join_failed'))).toMatchObject({ pass: 1, total: 2 });
    expect(target.stats().webrtc?.connections).toMatchObject({ total: 1, active: 0 });
  });

  it('two WebRTC participants chat on a data channel', async (context) => {
    const room = new LivekitRoom('127.0.0.1');
    await room.listen();
    context.onTestFinished(() => room.close());
    const livekit = { url: room.url, ...API, room: 'room', identity: '${params.name}' };
    const body = `
      const [ann, bob] = ['ann', 'bob'].map((name) => user.webrtc('member', { name }));
      await Promise.all([ann.joined(), bob.joined()]);
      await Promise.all([flowing(user, ann), flowing(user, bob)]);
      for (const text of ['first', 'second']) await ann.send(text);
      saw(user, [await bob.next(/^sec/), await bob.next(), await codeOf(bob.next('third', { timeout: 50 }))].join(' '));`;
    const run = await (
      await prepare(context, body, { clients: { member: { type: 'webrtc', livekit, publish: 'audio', data: { rate: 0 } } } })
    ).run();
    expect([run.causes(), run.saw()]).toEqual([['target data-timeout'], ['second first data-timeout']]);
  });

  it("a player uses the token and the cookies of the user's requests", async (context) => {
    const { target } = await serve(context);
    const body = `
      const { token } = (await user.fetch('/api/webcasts/1/viewers', { method: 'POST' })).json();
      await user.fetch('/vod-cookie/master.m3u8');
      for (const path of ['vod-token/master.m3u8?token=' + token, 'vod-cookie/low/index.m3u8']) {
        const player = user.hls('player', { url: '${target.url}/' + path });
        await player.playing();
        await until(user, () => player.stats().playedMs > 0);
        await player.stop();
        saw(user, 'stalls ' + player.stats().stalls);
      }`;
    const run = await (
      await prepare(context, body, { baseUrl: target.url, clients: { player: { type: 'hls', url: '${params.url}' } } })
    ).run();
    expect([run.causes(), run.saw()]).toEqual([[], ['stalls 0']]);
    expect([trendOf(run.metric('hls_first_frame')).count, run.streams('playback', 'delivered')]).toEqual([2, 2]);
  });

  it('a player that cannot play reports its errors, without a secret parameter', async (context) => {
    const { target } = await serve(context);
    const player = { type: 'hls', url: `${target.url}/vod-token/\${params.accessToken}/master.m3u8` };
    const body = `saw(user, await codeOf(user.hls('player', { accessToken: 'Zq8wXk31' }).playing()));`;
    const run = await (await prepare(context, body, { timeout: '2s', clients: { player } })).run();
    expect([run.saw(), run.counts().failed]).toEqual([[run.errors()[0]?.cause], 1]);
    expect(run.errors()[0]).toMatchObject({ side: 'target', example: expect.stringContaining('/vod-token/.../master.m3u8') });
  });

  it('the fault cut drops a call, and a drain hangs up the next one', async (context) => {
    const { target, clients } = await serve(context);
    const body = `for (;;) saw(user, await codeOf(user.sip('sip', { room: 'echo' }).ended()).then((code) => (user.signal.throwIfAborted(), code)));`;
    const run = await prepare(context, body, { clients: { sip: clients.sip } });
    const untilCalls = (count: number) => until('the call is up', () => trendOf(run.metric('sip_call_setup')).count === count);
    run.start();
    await untilCalls(1);
    const fault = { id: 'f', groups: ['users'], share: 1, seed: 1, what: 'cut', atMs: run.nowMs(), untilMs: run.nowMs() } as const;
    run.host.handle({ type: 'client-fault', fault });
    await untilCalls(2);
    run.host.handle({ type: 'stop', ids: run.shards.map(({ id }) => `${id}.1`), graceMs: 10_000, reason: 'drain' });
    await run.ended();
    expect(run.causes()).toEqual([`target ${run.saw()[0]}`]);
    expect(counterOf(run.metric(SESSION_ROW.dropped))).toBe(1);
    expect(target.stats().sip.calls.ended).toMatchObject({ caller: 1 });
  });

  it("the group's impairment applies to calls", async (context) => {
    const { clients } = await serve(context);
    const body = `const call = user.sip('sip', { room: 'echo' }); await until(user, () => call.stats().packetsLost > 3);`;
    const run = await (await prepare(context, body, { clients: { sip: clients.sip } }, { impairment: { down: { loss: '50%' } } })).run();
    expect([run.causes(), run.counts().finished]).toEqual([[], 1]);
  });

  it('an iteration that throws hangs up its calls', async (context) => {
    const { target, clients } = await serve(context);
    const body = `
      if (user.state.call) return saw(user, await codeOf(user.state.call.ended()));
      user.state.call = user.sip('sip', { room: 'echo' });
      await user.state.call.joined();
      (await user.fetch('/missing')).json().absent.field;`;
    const run = await (
      await prepare(context, body, { baseUrl: target.url, repeat: 2, retryDelay: '1ms', clients: { sip: clients.sip } })
    ).run();
    expect([run.causes(), run.saw()]).toEqual([['target status-404'], ['resolved']]);
  });

  it('mistakes of the script are explained', async (context) => {
    const { clients } = await serve(context);
    const body = `
      const call = user.sip('sip', { room: 'echo' });
      const mistakes = [() => user.sip('sipp'), () => user.hls('sip'), () => user.sip('sip'), () => call.sendDtmf('x'), () => call.answer(),
        () => { for (;;) user.sip('sip', { room: 'echo' }); }];
      for (const mistake of mistakes) saw(user, await codeOf(Promise.resolve().then(mistake)));`;
    const run = await (await prepare(context, body, { clients: { sip: clients.sip } })).run();
    expect(run.saw()).toEqual([
      expect.stringMatching(/^a user can have at most 8 calls/),
      expect.stringMatching(/^client sip has the type sip: start it with user.sip/),
      expect.stringMatching(/^client sip needs a string or a number as the parameter room/),
      expect.stringMatching(/^client sip places calls/),
      expect.stringMatching(/^sendDtmf takes/),
      expect.stringMatching(/^there is no client named sipp: did you mean sip/),
    ]);
  });
});
