// Tests the RAS client against the target's gatekeeper, and against messages that only other gatekeepers send. The
// relay for routed calls runs on loopback.

import { createHash, createHmac } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { endpointTypeOf, toTransport } from '../../../../../node/protocols/h323/addresses.ts';
import { H323UserInformation } from '../../../../../node/protocols/h323/codec/h225.ts';
import { H225_PROTOCOL as protocolIdentifier } from '../../../../../node/protocols/h323/codec/h225-common.ts';
import { H235Signer } from '../../../../../node/protocols/h323/codec/h235-auth.ts';
import { encodePer } from '../../../../../node/protocols/h323/codec/per/codec.ts';
import { encodeQ931, Q931_TYPE } from '../../../../../node/protocols/h323/codec/q931.ts';
import type { RasBody } from '../../../../../node/protocols/h323/codec/ras.ts';
import { encodeTpkt } from '../../../../../node/protocols/h323/codec/tpkt.ts';
import { readSignal } from '../../../../../node/protocols/h323/signal.ts';
import { DISALLOWED_PORT, guid, HOST, RAS_PORT, RasHarness } from '../../../../support/h323/ras-harness.ts';

let harness: RasHarness;
beforeEach(() => {
  harness = new RasHarness();
});

const auth = { user: 'ann', password: 'sésame' };
const transportAt = (port: number) => toTransport({ host: HOST, port });
const withDetail = (text: string) => ({ detail: expect.stringContaining(text) });
const responseHeader = () => ({ requestSeqNum: harness.last('registrationRequest').requestSeqNum, protocolIdentifier });
const confirm = (overrides: Partial<RasBody<'registrationConfirm'>> = {}) => ({
  registrationConfirm: { ...responseHeader(), callSignalAddress: [], endpointIdentifier: 'e', ...overrides },
});

describe('a registration', () => {
  it('uses the granted time to live, regardless of the requested one', async () => {
    const { hear } = await harness.terminal('ann', { timeToLiveS: 2 ** 32 });
    for (const fields of [{ timeToLive: 4 }, {}]) {
      await hear(confirm(fields));
      await harness.clock.advance(3_000);
    }
    expect(harness.all('registrationRequest')).toHaveLength(3);
  });

  it('discovers the gatekeeper, renews with keep-alives and unregisters', async () => {
    const gatekeeper = await harness.gatekeeper();
    const { client, events } = await harness.terminal('ann', { isDiscovering: true });
    expect(events).toMatchObject([
      { request: 'GRQ', responseMs: 2 },
      { kind: 'registered', responseMs: 4 },
    ]);
    await harness.clock.advance(100_000);
    expect(harness.all('registrationRequest').map(({ keepAlive }) => keepAlive)).toEqual([false, true, true]);
    client.unregister();
    await harness.settle();
    expect([events.at(-1)?.kind, gatekeeper.gauges().registrations]).toEqual(['unregistered', 0]);
    client.close();
    expect([...harness.sockets.keys()]).toEqual([RAS_PORT]);
  });

  it('is repeated in full when a renewal or a call finds that the gatekeeper has restarted', async () => {
    const first = await harness.gatekeeper();
    const [ann, bob] = [await harness.terminal('ann'), await harness.terminal('bob')];
    await first.close();
    const second = await harness.gatekeeper();
    expect((await bob.call('room')).outcomes).toMatchObject([{ address: { port: 1720 } }]);
    await harness.clock.advance(46_000);
    expect(ann.events.map(({ kind }) => kind)).toEqual(['registered', 'lost', 'registered']);
    expect(ann.events[1]).toMatchObject({ cause: 'lost', ...withDetail('RRQ: fullRegistrationRequired') });
    expect(bob.events).toContainEqual(expect.objectContaining({ kind: 'lost', ...withDetail('ARQ: callerNotRegistered') }));
    expect([second.gauges().registrations, ...harness.counts]).toEqual([2, 'registration-lost', 'registration-lost']);
  });

  it('names the alternate gatekeeper of a reject', async () => {
    const { hear, events } = await harness.terminal('ann');
    const alternateGatekeeper = [{ rasAddress: transportAt(1729), needToRegister: true, priority: 1 }];
    const altGKInfo = { alternateGatekeeper, altGKisPermanent: true };
    await hear({ registrationReject: { ...responseHeader(), rejectReason: { resourceUnavailable: null }, altGKInfo } });
    expect(events).toMatchObject([{ kind: 'failed', cause: 'unavailable', ...withDetail(`alternate gatekeeper ${HOST}:1729`) }]);
  });

  it('is repeated immediately when the gatekeeper requests it, but not in a loop', async () => {
    const { client, hear } = await harness.terminal('ann');
    const reregistrationRequest = {
      unregistrationRequest: { requestSeqNum: 1, callSignalAddress: [], reason: { reregistrationRequired: null } },
    };
    await hear(confirm());
    await harness.clock.advance(5_000);
    await hear(reregistrationRequest);
    await hear(confirm());
    expect([client.state(), harness.counts]).toEqual(['registered', ['registration-lost']]);
    await hear(reregistrationRequest);
    expect([client.state(), harness.all('registrationRequest').length]).toEqual(['failed', 2]);
  });

  it.each([
    ['resourceUnavailable', 1],
    ['securityDenial', 2],
  ])('fails transiently, not permanently, when its renewal gets %s', async (reason, times) => {
    const { client, events, hear } = await harness.terminal('ann');
    await hear(confirm());
    client.refresh();
    for (let count = 0; count < times; count++)
      await hear({ registrationReject: { ...responseHeader(), rejectReason: { [reason]: null } } });
    expect(events.at(-1)).toMatchObject({ kind: 'failed', isTransient: true, ...withDetail(reason) });
  });

  it('ends after the responses for its last call, and reports a missing one', async () => {
    await harness.gatekeeper();
    const { client, events, call } = await harness.terminal('ann');
    const { admission } = await call('room');
    harness.isLost = (message) => message.disengageRequest !== undefined;
    admission.requestBandwidth(64_000);
    admission.disengage();
    client.unregister();
    await harness.clock.advance(1_500);
    expect(client.state()).toBe('unregistering');
    client.close();
    expect(events.slice(-3)).toMatchObject([{ request: 'BRQ' }, { request: 'URQ' }, { request: 'DRQ', responseMs: null }]);
  });

  it('is attempted three times, fails together with a waiting call, and can be retried', async () => {
    const { client, events, call } = await harness.terminal('ann');
    const { outcomes } = await call('room');
    await harness.clock.advance(3_000);
    expect(harness.all('registrationRequest')).toEqual(Array(3).fill(harness.last('registrationRequest')));
    expect([...events, ...outcomes]).toMatchObject([{ cause: 'timeout', isTransient: true, responseMs: 3_000 }, withDetail('RRQ')]);
    await harness.gatekeeper();
    client.refresh();
    await harness.settle();
    expect(client.state()).toBe('registered');
  });

  it('waits a limited time on RequestInProgress', async () => {
    const { client, hear } = await harness.terminal('ann');
    const seen = [];
    for (let round = 0; round < 3; round++) {
      await hear({ requestInProgress: { requestSeqNum: responseHeader().requestSeqNum, delay: 60_000 } });
      await harness.clock.advance(50_000);
      seen.push(`${client.state()} ${harness.all('registrationRequest').length}`);
    }
    expect(seen).toEqual(['registering 1', 'registering 1', 'failed 3']);
  });

  it('ignores and counts unrelated messages', async () => {
    const { client, events, hear } = await harness.terminal('ann');
    harness.deliver(Uint8Array.of(0x10), RAS_PORT, client.channel.port);
    await hear(confirm({ requestSeqNum: 7 }));
    await hear({ disengageConfirm: { requestSeqNum: responseHeader().requestSeqNum } });
    await hear(confirm(), null, 1718);
    expect(harness.counts).toEqual(['malformed', 'stray-response', 'stray-response', 'wrong-sender']);
    await harness.clock.advance(3_000);
    expect(events).toMatchObject([withDetail('came from 127.0.0.1:1718')]);
  });

  it('runs discovery when required, and rejects an address outside the targets', async () => {
    const { events, hear } = await harness.terminal('ann');
    await hear({ registrationReject: { ...responseHeader(), rejectReason: { discoveryRequired: null } } });
    const { requestSeqNum } = harness.last('gatekeeperRequest');
    await hear({ gatekeeperConfirm: { requestSeqNum, protocolIdentifier, rasAddress: transportAt(DISALLOWED_PORT) } });
    expect(events.at(-1)).toMatchObject({ cause: 'redirect-refused', isTransient: false });
  });

  it("is rejected for a duplicate alias, another host's address, and a full zone", async () => {
    await harness.gatekeeper({ registrationsMax: 1 });
    await harness.terminal('ann');
    expect((await harness.terminal('ann')).events).toMatchObject([withDetail('duplicateAlias')]);
    expect((await harness.terminal('bob', {}, { host: '127.0.0.2', port: 1 })).events).toMatchObject([
      withDetail('invalidCallSignalAddress'),
    ]);
    expect((await harness.terminal('bob')).events).toMatchObject([{ cause: 'unavailable', isTransient: true }]);
  });

  it('expires with its calls when renewals are lost', async () => {
    const gatekeeper = await harness.gatekeeper();
    const { events, call } = await harness.terminal('ann', { timeToLiveS: 2 });
    const { outcomes } = await call('room');
    harness.isLost = (message) => message.registrationRequest !== undefined;
    await harness.clock.advance(4_000);
    expect([events.at(-1), { detail: outcomes[1] }]).toMatchObject([withDetail('ttlExpired'), withDetail('ttlExpired')]);
    expect(harness.names().at(-1)).toBe('unregistrationConfirm');
    expect(gatekeeper.gauges()).toEqual({ registrations: 0, calls: 0, bitsPerSecond: 0 });
  });

  it('is unregistered even if its confirmation was lost', async () => {
    const gatekeeper = await harness.gatekeeper();
    harness.isLost = (message) => message.registrationConfirm !== undefined;
    (await harness.terminal('ann')).client.unregister();
    await harness.settle();
    expect(gatekeeper.gauges().registrations).toBe(0);
  });

  it('is a generator failure when no socket can be opened', async () => {
    vi.spyOn(harness.network, 'open').mockRejectedValue(Object.assign(new Error('too many'), { code: 'EMFILE' }));
    expect((await harness.terminal('ann')).events).toMatchObject([{ side: 'generator', cause: 'sockets-exhausted' }]);
  });
});

describe('an admission', () => {
  it('resolves to a registered terminal, counts once for both sides, and is released by a DRQ or a cut', async () => {
    const gatekeeper = await harness.gatekeeper({ callsMax: 1 });
    const [ann, bob] = [await harness.terminal('ann'), await harness.terminal('bob')];
    const outgoing = await ann.call('bob');
    const answered = await bob.call('ann', { direction: 'in', callId: guid(1) });
    expect([...outgoing.outcomes, ...answered.outcomes]).toMatchObject([{ address: bob.address }, { bitsPerSecond: 384_000 }]);
    expect(gatekeeper.gauges()).toMatchObject({ calls: 1, bitsPerSecond: 768_000 });
    expect((await ann.call('nobody')).outcomes).toMatchObject([{ cause: 'not-found' }]);
    expect((await ann.call('room')).outcomes).toMatchObject([{ cause: 'unavailable' }]);
    outgoing.admission.disengage();
    outgoing.admission.disengage();
    bob.client.cut();
    await harness.settle();
    expect(harness.all('disengageRequest')).toHaveLength(1);
    expect(gatekeeper.gauges()).toEqual({ registrations: 2, calls: 0, bitsPerSecond: 0 });
  });

  it('gets the remaining bandwidth, and more when it becomes available', async () => {
    await harness.gatekeeper({ bitsPerSecondMax: 1_000_000 });
    const { call } = await harness.terminal('ann');
    const [first, second, third] = [await call('room'), await call('room'), await call('room')];
    expect(third.outcomes).toMatchObject([withDetail('requestDenied')]);
    second.admission.requestBandwidth(400_000);
    await harness.settle();
    first.admission.disengage();
    second.admission.requestBandwidth(400_000);
    await harness.settle();
    expect(second.outcomes).toMatchObject([{ bitsPerSecond: 116_000 }, 116_000, 400_000]);
  });

  it('is released if it arrives too late or points outside the targets', async () => {
    const gatekeeper = await harness.gatekeeper({ bridgePort: DISALLOWED_PORT });
    const { call } = await harness.terminal('ann');
    expect((await call('room')).outcomes).toMatchObject([{ cause: 'redirect-refused' }]);
    harness.isLost = (message) => message.admissionConfirm !== undefined;
    const late = await call('ann');
    late.admission.disengage();
    harness.isLost = () => false;
    await harness.clock.advance(1_000);
    expect([late.outcomes, gatekeeper.gauges().calls]).toEqual([[], 0]);
  });

  it('accepts rewritten aliases, and limits them to what fits in a message', async () => {
    const { call, hear } = await harness.terminal('ann');
    await hear(confirm());
    const { outcomes } = await call('', { peerAliases: Array(100).fill({ kind: 'name', text: 'room' }) });
    const { requestSeqNum, bandWidth, destinationInfo } = harness.last('admissionRequest');
    const fields = { requestSeqNum, bandWidth, callModel: { direct: null }, destCallSignalAddress: transportAt(1720) };
    await hear({ admissionConfirm: { ...fields, destinationInfo: Array(100).fill({ dialledDigits: '7' }) } });
    expect(destinationInfo).toHaveLength(16);
    expect(outcomes).toMatchObject([{ peerAliases: Array(16).fill({ kind: 'digits', text: '7' }) }]);
  });

  it('stays valid while IRRs report it', async () => {
    const gatekeeper = await harness.gatekeeper();
    await (await harness.terminal('ann', { timeToLiveS: 600 })).call('room');
    await harness.clock.advance(500_000);
    expect([harness.all('infoRequestResponse').length, gatekeeper.gauges().calls]).toEqual([4, 1]);
    harness.isLost = (message) => message.infoRequestResponse !== undefined;
    await harness.clock.advance(420_000);
    expect(gatekeeper.gauges()).toMatchObject({ registrations: 1, calls: 0 });
  });

  it('needs no ARQ when it is pre-granted', async () => {
    const { call, hear } = await harness.terminal('ann');
    const grants = { makeCall: true, useGKCallSignalAddressToMakeCall: true, answerCall: false, useGKCallSignalAddressToAnswer: false };
    await hear(confirm({ callSignalAddress: [transportAt(1721)], preGrantedARQ: { ...grants, totalBandwidthRestriction: 2_560 } }));
    const { admission, outcomes } = await call('room');
    admission.disengage();
    expect(outcomes).toMatchObject([{ address: { port: 1721 }, bitsPerSecond: 128_000, endpointId: 'e' }]);
    await call('bob', { direction: 'in' });
    expect(harness.packets.slice(2)).toMatchObject([{ message: { admissionRequest: { answerCall: true } } }]);
  });

  it('handles IRQ, BRQ and DRQ from the gatekeeper', async () => {
    await harness.gatekeeper();
    const { call, hear } = await harness.terminal('ann');
    const { outcomes } = await call('room');
    await hear({ infoRequest: { requestSeqNum: 1, callReferenceValue: 0, callIdentifier: { guid: guid(0) } } });
    await hear({ infoRequest: { requestSeqNum: 2, callReferenceValue: 77 } });
    await hear({ infoRequest: { requestSeqNum: 3, callReferenceValue: 0, replyAddress: transportAt(DISALLOWED_PORT) } });
    expect(harness.all('infoRequestResponse')).toMatchObject([
      { perCallInfo: [{ bandWidth: 7_680 }] },
      { irrStatus: { invalidCall: null } },
    ]);
    const names = { requestSeqNum: 4, endpointIdentifier: 'e', conferenceID: guid(1), callReferenceValue: 1 };
    await hear({ bandwidthRequest: { ...names, bandWidth: 1_280 } });
    await hear({ disengageRequest: { ...names, disengageReason: { forcedDrop: null } } });
    await hear({ bandwidthRequest: { ...names, bandWidth: 1_280 } });
    await hear({ locationRequest: { requestSeqNum: 5, destinationInfo: [], replyAddress: transportAt(RAS_PORT) } });
    expect(outcomes.slice(1)).toEqual([64_000, expect.stringContaining('DRQ')]);
    const responses = harness.names().filter((name) => !name.endsWith('Request'));
    expect(responses.slice(-4)).toEqual(['bandwidthConfirm', 'disengageConfirm', 'bandwidthReject', 'unknownMessageResponse']);
  });
});

describe('a password', () => {
  it('signs according to H.235.1, with the user name first and the endpoint identifier later', async () => {
    await harness.gatekeeper(auth);
    await (await harness.terminal('ann', { auth, isDiscovering: true })).call('room');
    const bodies = [harness.last('registrationRequest'), harness.last('admissionRequest'), harness.last('admissionConfirm')];
    const tokens = bodies.map(({ cryptoTokens }) => cryptoTokens?.[0]?.nestedcryptoToken?.cryptoHashedToken);
    const directions = tokens.map((token) => `${token?.hashedVals.sendersID} > ${token?.hashedVals.generalID}`);
    expect(directions).toEqual(['ann > quilt-target', 'terminal-1 > quilt-target', 'quilt-target > terminal-1']);
    const hash = Buffer.from(tokens[0]?.token.hash.bytes ?? []);
    const message = Buffer.from(harness.packets[2]?.bytes ?? []);
    message.fill(0, message.indexOf(hash), message.indexOf(hash) + 12);
    const key = createHash('sha1').update(auth.password).digest();
    expect(createHmac('sha1', key).update(message).digest().subarray(0, 12)).toEqual(hash);
  });

  it.each([
    ['securityDenial', {}, 0],
    ['securityIntegrityFailed', { auth: { ...auth, password: 'other' } }, 0],
    ['securityWrongGeneralID', { auth, gatekeeperId: 'other' }, 0],
    ['securityWrongSyncTime', { auth }, 3_600_000],
  ])('is rejected with %s', async (reason, init, skewMs) => {
    await harness.gatekeeper({ password: auth.password, wallMs: () => harness.wallMs() + skewMs });
    expect((await harness.terminal('ann', init)).events).toMatchObject([
      { cause: 'auth-rejected', isTransient: false, ...withDetail(reason) },
    ]);
  });

  it('distinguishes a retransmission from a replay', async () => {
    await harness.gatekeeper(auth);
    harness.isLost = () => harness.packets.length === 2;
    const { client } = await harness.terminal('ann', { auth });
    harness.deliver(harness.packets[0]?.bytes as Uint8Array, client.channel.port, RAS_PORT);
    await harness.clock.advance(1_000);
    expect([...harness.gatekeeperCounts, client.state()]).toEqual(['RRQ', 'RRQ', 'securityReplay', 'RRQ', 'registered']);
  });

  it('rejects a confirmation signed with a different password', async () => {
    const { events, hear } = await harness.terminal('ann', { auth });
    await hear(confirm(), new H235Signer({ password: 'other', senderId: 'x', wallMs: harness.wallMs }));
    await harness.clock.advance(3_000);
    expect([harness.counts[0], ...events]).toMatchObject(['forged', { cause: 'auth-rejected' }]);
  });
});

function setupOf(call: number, signer: H235Signer | null): Uint8Array {
  const setup = {
    protocolIdentifier,
    sourceInfo: endpointTypeOf('terminal', 'lab'),
    activeMC: false,
    conferenceID: guid(call),
    conferenceGoal: { create: null },
    callType: { pointToPoint: null },
    cryptoTokens: signer?.nextTokens(),
  };
  const userUser = encodePer(H323UserInformation, { h323UuPdu: { h323MessageBody: { setup } } });
  const message = encodeQ931({ type: Q931_TYPE.setup, callReference: call, isFromCallee: false, userUser });
  signer?.sign(message);
  return encodeTpkt([message]);
}

it('a routed call is relayed once, if it is admitted and signed', async () => {
  const bridge = createServer((socket) => socket.once('data', (bytes) => socket.end(bytes))).listen(0, HOST);
  await once(bridge, 'listening');
  const gatekeeper = await harness.gatekeeper({
    password: auth.password,
    isRouted: true,
    bridgePort: (bridge.address() as AddressInfo).port,
  });
  onTestFinished(() => gatekeeper.close().then(() => void bridge.close()));
  const { client, call } = await harness.terminal('ann', { auth });
  await call('room');
  const responseTo = (bytes: Uint8Array): Promise<Buffer> => {
    const socket = connect(harness.last('admissionConfirm').destCallSignalAddress.ipAddress?.port as number, HOST);
    socket.write(bytes);
    return buffer(socket);
  };
  const signalFor = async (bytes: Uint8Array) => readSignal((await responseTo(bytes)).subarray(4));
  expect(await signalFor(setupOf(2, client.signer))).toMatchObject({ reason: 'noPermission' });
  expect(await signalFor(setupOf(1, null))).toMatchObject({ reason: 'securityDenied' });
  const setup = setupOf(1, client.signer);
  expect(await responseTo(setup)).toEqual(setup);
  expect(await signalFor(setupOf(1, client.signer))).toMatchObject({ reason: 'noPermission' });
  expect(await responseTo(Buffer.from('no TPKT'))).toHaveLength(0);
});
