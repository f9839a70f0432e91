// Tests on fake timers which sessions a worker keeps as examples, and how it masks and shortens them.

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { EndpointContext } from '../../../../node/api/endpoint.ts';
import { createRedactor } from '../../../../node/base/redactor.ts';
import type { TraceMessage } from '../../../../node/base/trace/trace.ts';
import { audioListenerOf, mediaHistoryOf } from '../../../../node/protocols/media/history/media-history.ts';
import { AudioTap } from '../../../../node/protocols/media/marks/audio-tap.ts';
import type { MemberSession } from '../../../../node/protocols/meetings/types.ts';
import { Draft } from '../../../../node/runtime/worker/examples/draft.ts';
import { SessionSecrets } from '../../../../node/runtime/worker/session-secrets.ts';
import { ERROR_PERIOD_MS } from '../../../../node/stats/examples/error-periods.ts';
import { ExampleSet } from '../../../../node/stats/examples/example-set.ts';
import { type FakeWorker, leaveOnAbort, startFakeWorker } from '../../../support/swarm/fake-worker.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Starts ten sessions that stay until the run is stopped. */
async function start(act: (context: EndpointContext) => void, examples?: unknown) {
  const people = { type: 'fake', load: { endpoints: 10, shape: [{ step: 10, for: '1h' }] } };
  const worker = await startFakeWorker({ name: 'fake', examples, shards: { endpoints: 100 }, groups: { people } }, (context, session) => {
    const left = leaveOnAbort(context, session);
    act(context);
    return left;
  });
  worker.send({ type: 'grant', untilMs: 1e9 });
  for (const shard of worker.shards) worker.load(shard);
  return worker;
}

const stop = ({ send, shards }: FakeWorker, graceMs: number): void =>
  send({ type: 'stop', ids: shards.map(({ id }) => `${id}.1`), graceMs, reason: 'drain' });

/** Returns the examples that arrived before the worker reported that none are pending. */
async function run(act: (context: EndpointContext) => void, examples?: unknown) {
  const worker = await start(act, examples);
  await worker.advance(2000);
  const early = worker.of('examples').flatMap((message) => message.examples);
  stop(worker, 1000);
  await worker.advance(100);
  expect(worker.sent.at(-1)).toMatchObject(worker.of('examples-pending').length > 0 ? { isPending: false } : { type: 'stopped' });
  const all = new ExampleSet(worker.of('examples').flatMap((message) => message.examples)).examples;
  return { worker, early, all, chosen: all.map(({ reason, endpointIndex }) => `${reason.kind} ${endpointIndex}`) };
}

const failingAfter = (messages: readonly Partial<TraceMessage>[]) => (context: EndpointContext) => {
  if (context.endpointIndex > 0) return;
  const ring = [...messages];
  context.addHistory?.({
    writeHistory(writer) {
      for (const value of ['id-1', 'id-1', 'cookie-value-123']) writer.identify('requestId', value);
      for (const message of ring)
        writer.traceAt(context.dueMs)({ kind: 'message', protocol: 'http', direction: 'sent', summary: 'GET /', ...message });
    },
  });
  context.fail('refused', 'refused cookie-value-123');
  ring.length = 0;
};

it('keeps a call that carried only silence, and says why another has no clip', async () => {
  const receive = (context: EndpointContext): void => {
    const tap = new AudioTap(audioListenerOf(context, null)!, context.endpointIndex === 0 ? 'PCMU' : 'G729');
    tap.packet(Buffer.alloc(160, 0xff), 0, 160, 1, 0, context.dueMs - 20);
    mediaHistoryOf(context)?.addQuality('audio', { atMs: context.dueMs, score: 4.4 });
  };
  expect((await run(receive, { audio: true })).all).toMatchObject([
    { endpointIndex: 0, reason: { isSilent: true, score: 4.4 }, mediaNotes: [expect.stringContaining('carried silence')] },
    { endpointIndex: 1, reason: { kind: 'healthy' }, mediaNotes: [expect.stringContaining('G729 cannot be decoded')] },
  ]);
});

it('gives culprits only to their own error, with the most useful identifier of a call', async () => {
  const { all } = await run((context) => {
    if (context.endpointIndex > 0) return;
    const session = context as EndpointContext & MemberSession;
    for (const kind of ['callId', 'iceUsername'] as const)
      context.addHistory?.({ writeHistory() {}, callIdentifier: () => ({ kind, value: 'id-1' }) });
    const identifier = session.callIdentifier!()!;
    session.failWithCulprits('speaker-missing', 'unheard', () => [{ name: 'ann', identifier }]);
    context.fail('timeout', 'later');
  });
  expect(all.filter(({ culprits }) => culprits !== undefined)).toMatchObject([
    { reason: { cause: 'speaker-missing' }, culprits: [{ name: 'ann', identifier: { kind: 'callId', value: 'id-1' } }] },
  ]);
});

it('keeps errors, the slowest, the worst and a healthy one of sessions that run until the end', async () => {
  const { chosen, early, all } = await run((context) => {
    const index = context.endpointIndex;
    if (index < 6) for (let count = 0; count < 5; count++) context.fail('common', 'no');
    if (index === 5) context.reportGeneratorError('rare', 'why');
    context.reportDuration?.('home', 100 - Math.abs(index - 4.2));
    context.reportScore?.('audio', index === 9 ? 4.4 : 3 - index / 10);
  });
  expect(chosen.slice(0, 4).sort()).toEqual(['error 0', 'error 1', 'error 2', 'error 5']);
  expect(chosen.slice(4)).toEqual(['quality 8', 'quality 7', 'quality 6', 'healthy 9', 'slow 4', 'slow 5']);
  expect(early.map(({ endpointIndex }) => endpointIndex)).toEqual([0, 5, 1, 2]);
  expect(all).toContainEqual(early[1]);
  expect(early[1]).toMatchObject({ startedAtUnixMs: 1000, events: [{ kind: 'error', side: 'generator', cause: 'rare', text: 'why' }] });
});

it.each([
  ['bad', 'ended'],
  ['next', 'running'],
])('shows the bad call when its session ends with the %s one', async (lastId, text) => {
  const { all } = await run((context) => {
    let call = { id: 'bad', text: 'running' };
    context.addHistory?.({
      writeHistory(writer) {
        writer.identify('callId', call.id);
        writer.traceAt(context.dueMs)({ kind: 'state', protocol: 'sip', text: call.text });
      },
    });
    context.reportScore?.('audio', 1);
    call = { id: lastId, text: 'ended' };
  });
  expect(all[0]).toMatchObject({ identifiers: [{ value: 'bad' }], events: [{ text }] });
});

it('prefers a late failure whose trace was sampled', async () => {
  const { chosen } = await run(({ fail, endpointIndex }) => fail('common', 'no', { traceparent: endpointIndex === 9 ? '-01' : '-00' }));
  expect(chosen).toEqual(['error 9', expect.any(String), expect.any(String)]);
});

it.each([
  ['one sampled request', ['-00', '-01', '-00'], [true, true, true]],
  ['no sampled request', ['-00', '-00', '-00'], [true, true, false]],
  ['only one failure', ['-01'], [true, true, true]],
])('completes the examples of an error whose first period has %s', async (_, traceparents, expected) => {
  const contexts: EndpointContext[] = [];
  const worker = await start((context) => contexts.push(context));
  await worker.advance(1500);
  for (const [index, traceparent] of traceparents.entries()) contexts[index]!.fail('common', 'no', { traceparent });
  await worker.advance(ERROR_PERIOD_MS);
  for (const traceparent of ['-00', '-01']) for (const context of contexts) context.fail('common', 'no', { traceparent });
  await worker.advance(2000);
  const { examples } = new ExampleSet(worker.of('examples').flatMap((message) => message.examples));
  expect(examples.map(({ reason }) => 'isTraced' in reason)).toEqual(expected);
});

it('counts the periods of an error from T0, wherever the clock stands', async () => {
  const contexts: EndpointContext[] = [];
  // T0 is at 1 s on this worker's clock, so the two errors are on either side of its 4 s.
  const worker = await start((context) => contexts.push(context));
  await worker.advance(2900);
  contexts[0]!.fail('common', 'no', { traceparent: '-00' });
  await worker.advance(200);
  for (const context of contexts) context.fail('common', 'no', { traceparent: '-01' });
  await worker.advance(2000);
  const { examples } = new ExampleSet(worker.of('examples').flatMap((message) => message.examples));
  expect(examples).toMatchObject(Array(3).fill({ sinceT0Ms: 3100, reason: { isTraced: true } }));
});

it('keeps a later incident of another request, and few examples of an error that never ends', async () => {
  const contexts: EndpointContext[] = [];
  const worker = await start((context) => contexts.push(context));
  for (let second = 0; second < 600; second++) {
    await worker.advance(1000);
    for (const context of contexts) context.fail('status-500', 'no', { request: second === 300 || second === 400 ? 'list' : 'search' });
  }
  const sent = worker.of('examples').flatMap((message) => message.examples);
  const ofList = sent.filter(({ reason }) => reason.kind === 'error' && reason.request === 'list');
  expect(new Set(ofList.map(({ atMs }) => Math.round(atMs / 100_000)))).toEqual(new Set([3, 4]));
  expect(sent.length).toBeLessThan(60);
});

it('does not call a journey healthy whose latest request is about to fail', async () => {
  const { chosen } = await run((context) => {
    for (let count = 0; count < 8; count++) context.reportDuration?.('home', 1);
    if (context.endpointIndex < 9) context.fail('late', 'no');
  });
  expect(chosen.filter((name) => name.startsWith('healthy'))).toEqual(['healthy 9']);
});

it('does not call a degraded session healthy', async () => {
  const { chosen } = await run((context) => context.endpointIndex === 7 || context.reportDegraded?.());
  expect(chosen).toEqual(['healthy 7']);
});

it('reads few histories when every request fails and is the slowest so far', async () => {
  const writeHistory = vi.fn();
  let durationMs = 0;
  const { all } = await run((context) => {
    context.addHistory?.({ writeHistory });
    for (let count = 0; count < 5000; count++) {
      context.reportDuration?.('home', ++durationMs);
      context.fail('common', 'no');
    }
  });
  expect(writeHistory.mock.calls.length).toBeLessThan(300);
  expect(all[3]?.reason).toMatchObject({ durationMs: expect.toSatisfy((ms: number) => ms >= 0.95 * durationMs) });
});

it.each([false, true])('masks what the session had when it failed (bodies: %s)', async (bodies) => {
  const messages: Partial<TraceMessage>[] = [
    { body: 'hello cookie-value-123' },
    { body: Buffer.from('\0cookie-value-123') },
    { headers: [['cookie', 'a=cookie-value-123']], body: 'v=0\r\no=-\r\nk=clear:one\r\na=crypto:1 X inline:two\r\n' },
  ];
  const { all } = await run(failingAfter(messages), { bodies, links: { Logs: 'https://logs.test/{id}' } });
  const message = { kind: 'message', protocol: 'http', direction: 'sent', summary: 'GET /', atMs: 0 };
  expect(all[0]?.events).toEqual([
    { ...message, bodyBytes: 22, ...(bodies && { body: 'hello ***' }) },
    { ...message, bodyBytes: 17 },
    { ...message, bodyBytes: 48, headers: [['cookie', 'a=***']], body: 'v=0\no=-\nk=clear:***\na=crypto:1 X inline:***' },
    expect.objectContaining({ text: 'refused ***' }),
  ]);
  expect(all[0]).toMatchObject({ identifiers: [{ value: 'id-1' }], links: [{ name: 'Logs', url: 'https://logs.test/id-1' }] });
});

it('keeps the message that failed, however large the history is', async () => {
  const headers = Array(30).fill(['x', '\u20ac'.repeat(1000)]);
  const { all } = await run(failingAfter(Array.from({ length: 100 }, (_, index) => ({ summary: `GET /${index}`, headers }))));
  const { events, omittedEvents } = all[0]!;
  expect(events.slice(-2)).toMatchObject([{ summary: 'GET /99' }, { kind: 'error' }]);
  expect(events.length + omittedEvents).toBe(101);
});

it('masks a secret that the worker has forgotten before the example is built', async () => {
  const { all } = await run((context) => {
    const holder = { secrets: ['earlier-value'] };
    context.shareSecrets?.(holder);
    failingAfter([{ summary: 'GET /earlier-value/later-value' }])(context);
    holder.secrets = ['later-value'];
  });
  expect(all[0]?.events[0]).toMatchObject({ summary: 'GET /***/***' });
});

it('omits the messages that are older than the captures that a session remembers', () => {
  let nowMs = 0;
  const secrets = new SessionSecrets(createRedactor(), { nowMs: () => nowMs });
  for (; nowMs < 20; nowMs++) secrets.set('captured.token', `value-${nowMs}`);
  const draft = new Draft({ secrets: [secrets], historySources: [] } as never, () => {});
  for (let index = 0; index < 20; index++) draft.traceAt(index + 0.5)({ kind: 'state', protocol: 'http', text: `value-${index}` });
  expect(draft.events).toMatchObject([...draft.secrets].sort().map((text) => ({ event: { text } })));
  expect(draft.omittedEvents).toBe(11);
});

it('keeps the current value of a capture masked while candidates come and go', () => {
  const redactor = createRedactor();
  const secrets = new SessionSecrets(redactor);
  secrets.set('captured.entry', 'current-Zq81xk');
  for (let index = 0; index < 2000; index++) secrets.set('captured.entry', `offered-${index}-Lm3`, true);
  expect(redactor.text('current-Zq81xk offered-1999-Lm3')).toBe('... ...');
});

it.each([
  { graceMs: 10_000, exits: false, count: 1 },
  { graceMs: 0, exits: false, count: 1 },
  { graceMs: 0, exits: true, count: 0 },
])('confirms a stop before slow masking (grace period: $graceMs ms, exit: $exits)', async ({ graceMs, exits, count }) => {
  const maskedWire = () => void vi.setSystemTime(Number(vi.getMockedSystemTime()) + 20);
  const worker = await start(failingAfter(Array(50).fill({ maskedWire })));
  await worker.advance(100);
  const stoppedAtMs = worker.nowMs();
  stop(worker, graceMs);
  while (worker.of('stopped').length === 0) await worker.advance(1);
  const types = worker.sent.map(({ type }) => type).filter((type) => /^(examples|stopped)/.test(type));
  expect(types.slice(0, 2)).toEqual(['examples-pending', 'stopped']);
  if (exits) worker.send({ type: 'exit' });
  while (worker.of('examples-pending').length < 2) await worker.advance(1);
  expect(worker.nowMs() - stoppedAtMs).toBeLessThan(exits ? 600 : 2000);
  expect(worker.of('examples').filter(({ examples }) => examples[0]?.reason.kind === 'error')).toHaveLength(count);
});

it('only warns, once, if a history throws', async () => {
  const { worker, chosen } = await run((context) => {
    context.addHistory?.({ writeHistory: () => JSON.parse('') });
    context.fail('common', 'no');
  });
  expect(chosen).toHaveLength(3);
  expect(worker.of('note')).toMatchObject([{ level: 'warn' }]);
  expect(worker.of('delta').flatMap(({ errors }) => errors)).toMatchObject([{ cause: 'common', count: 10 }]);
});

it('keeps nothing with examples: false', async () => {
  const { all, worker } = await run((context) => context.fail(typeof context.addHistory, 'no'), false);
  expect(all).toEqual([]);
  expect(worker.of('examples-pending')).toEqual([]);
  expect(worker.of('delta').flatMap(({ errors }) => errors)).toMatchObject([{ cause: 'undefined' }]);
});

it.each([
  [{ links: { a: 'javascript:alert(1)' } }, 'must be an http or https URL'],
  [{ links: { a: 'https://logs.test{id}' } }, 'has a placeholder in its host'],
  [{ links: { a: 'https://ann:pw@logs.test/' } }, 'has a user name or password'],
  [{ links: { a: 'https://logs.test/{traceid}' } }, 'unknown placeholder {traceid}: use one of {id}, {traceId}'],
  [{ links: { a: 'https://logs.test/${traceId}' } }, 'traceId'],
  [{ bodys: true }, 'bodies'],
])('rejects %j before the run', (examples, message) => expect(run(() => {}, examples)).rejects.toThrow(message));
