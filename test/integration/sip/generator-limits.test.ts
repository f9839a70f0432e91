// A SIP request that the generator cannot send must not count against the target.

import { afterEach, describe, expect, it, vi } from 'vitest';
import { CONNECTION_CUT, CUT_CODE } from '../../../node/base/network-cause.ts';
import { resolverOf } from '../../../node/protocols/dns/resolver.ts';
import { LookupError } from '../../../node/protocols/dns/system-lookup.ts';
import { ClientTransactions } from '../../../node/protocols/sip/transaction/client-transactions.ts';
import { agentInit, createSipHarness } from '../../support/sip/sipstack-harness.ts';
import { closeAll, HOST, startEndpoint } from '../../support/sip/sipstack-loopback.ts';
import { dialUdpMock } from '../../support/sip/udp-callee.ts';
import { dialMock } from '../../support/sip/websocket-callee.ts';
import { until } from '../../support/until.ts';

afterEach(async () => {
  vi.restoreAllMocks();
  await closeAll();
});

/** The requests of this method find the transaction table full, or their connection gets no descriptor. */
function limitRequests(method: string, cause: string): () => boolean {
  const { start } = ClientTransactions.prototype;
  let hasFailed = false;
  vi.spyOn(ClientTransactions.prototype, 'start').mockImplementation(function (this: ClientTransactions, ...parameters) {
    const [branch, text, path, owner, request] = parameters;
    if (request.method !== method) return start.apply(this, parameters);
    setTimeout(() => (hasFailed = true), 50);
    if (cause === 'overload') return null;
    const connection = Object.create(path, { isReliable: { value: true }, send: { value: () => true } });
    setImmediate(() => this.pathLost(connection, 'EMFILE'));
    return start.call(this, branch, text, connection, owner, request);
  });
  return () => hasFailed;
}

const CAUSES = ['overload', 'sockets-exhausted'];

it.each(CAUSES)('ends a call whose INFO cannot be sent with an error of the generator: %s', async (cause) => {
  limitRequests('INFO', cause);
  const { caller } = await dialUdpMock({ media: { dtmf: 'info' }, do: [{ dtmf: '1' }, { leave: true }] });
  await caller.ended();
  expect([caller.causes(), caller.broken]).toEqual([[], [expect.stringContaining(cause)]]);
  expect(caller.recorded.get('sip_request_failed') ?? []).not.toContain(1);
});

it('ends the visit of a WebRTC participant whose INFO cannot be sent with an error of the generator', async () => {
  limitRequests('INFO', 'overload');
  const { caller } = await dialMock({ dtmf: 'info', do: [{ dtmf: '1' }, { leave: true }] }, {});
  await caller.ended();
  expect([caller.causes(), caller.broken]).toEqual([[], [expect.stringContaining('overload')]]);
});

describe.each([
  ['sip', dialUdpMock],
  ['webrtc', dialMock],
] as const)('a %s caller', (_type, dial) => {
  it.each(CAUSES)('reports a BYE that cannot be sent as an error of the generator: %s', async (cause) => {
    const hasFailed = limitRequests('BYE', cause);
    const { caller } = await dial({ do: [{ leave: true }] });
    await caller.ended();
    await until('the BYE has failed', hasFailed);
    expect([caller.causes(), caller.recorded.get('sip_request_failed') ?? []]).toEqual([[], []]);
    expect(caller.broken).toEqual([expect.stringMatching(`${cause}.*the BYE could not be sent`)]);
  });
});

it.each([
  ['EMFILE', 1],
  ['EADDRNOTAVAIL', 1],
  [CUT_CODE, 1],
  ['ECONNREFUSED', 2],
])('after the error "%s", an INVITE has tried %i of two servers', async (error, serverCount) => {
  const harness = createSipHarness();
  const resolver = resolverOf(harness.clock, async () => ['10.0.0.2', '10.0.0.3']);
  const recordFailure = vi.spyOn(resolver, 'recordFailure');
  const { start } = ClientTransactions.prototype;
  const servers: string[] = [];
  vi.spyOn(ClientTransactions.prototype, 'start').mockImplementation(function (this: ClientTransactions, branch, text, path, ...rest) {
    servers.push(path.remote.host);
    const connection = Object.create(path, { isReliable: { value: true }, send: { value: () => true } });
    harness.clock.at(harness.clock.nowMs() + 1, () => this.pathLost(connection, error));
    return start.call(this, branch, text, connection, ...rest);
  });
  const agent = await (await harness.host('10.0.0.1')).stack.createAgent(agentInit('a', '10.0.0.1'));
  const onEvent = vi.fn();
  agent.invite({ target: 'sip:b@pbx.test', sdp: '', onEvent });
  await until('the INVITE is sent', () => servers.length > 0);
  harness.clock.runTo(60_000);
  expect(onEvent.mock.calls.map(([event]) => event)).toMatchObject([
    { kind: 'failed', reason: error === CUT_CODE ? CONNECTION_CUT.example : error },
  ]);
  const markedAsFailed = recordFailure.mock.calls.map(([, , address]) => address);
  expect([servers.length, markedAsFailed]).toEqual([serverCount, serverCount === 1 ? [] : servers]);
});

it('reports its limit of connections as overload', async () => {
  const caller = await startEndpoint({ transport: 'tcp', stack: { limits: { connections: 1 } } });
  const callees = [await startEndpoint({ transport: 'tcp' }), await startEndpoint({ transport: 'tcp' })];
  for (const { port } of callees) caller.invite(`sip:someone@${HOST}:${port};transport=tcp`);
  await caller.waitForEvent('answered 200');
  expect(caller.events.filter((event) => event.startsWith('failed'))).toEqual(['failed overload too many connections']);
});

it.each([
  ['EMFILE', 'overload'],
  ['ENOTFOUND', 'transport'],
])('reports a name lookup that fails with %s as %s', async (code, cause) => {
  const harness = createSipHarness();
  resolverOf(harness.clock, (name) => Promise.reject(new LookupError(name, code)));
  const agent = await (await harness.host('10.0.0.1')).stack.createAgent(agentInit('a', '10.0.0.1'));
  const onEvent = vi.fn();
  agent.invite({ target: 'sip:b@pbx.test', sdp: '', onEvent });
  await until('the call fails', () => {
    harness.clock.runTo(1);
    return onEvent.mock.calls.length > 0;
  });
  expect(onEvent.mock.calls[0]?.[0]).toMatchObject({ kind: 'failed', cause });
});
