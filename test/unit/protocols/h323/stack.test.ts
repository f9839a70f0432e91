// Tests complete calls with the H.323 stack: every combination of procedures, message order, interoperability quirks,
// misbehaving peers, and real sockets with a gatekeeper. After each test, no call state may remain.

import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { fromTransport, parseAlias, toTransport } from '../../../../node/protocols/h323/addresses.ts';
import type { Facility, H323MessageBody } from '../../../../node/protocols/h323/codec/h225.ts';
import { H225_PROTOCOL as protocolIdentifier } from '../../../../node/protocols/h323/codec/h225-common.ts';
import { Q931_TYPE } from '../../../../node/protocols/h323/codec/q931.ts';
import { TRANSFER } from '../../../../node/protocols/h323/codec/q931-elements.ts';
import { encodeRas } from '../../../../node/protocols/h323/codec/ras-messages.ts';
import type { H323IncomingCall } from '../../../../node/protocols/h323/types.ts';
import { startGatekeeper } from '../../../../node/target/h323/gatekeeper/gatekeeper.ts';
import {
  CALLEE,
  CALLER,
  DISALLOWED_ADDRESS,
  H323StackHarness,
  mediaAt,
  type ObservedCall,
} from '../../../support/h323/h323-stack-harness.ts';
import { HOST, RAS_PORT, RasHarness } from '../../../support/h323/ras-harness.ts';

let harness: H323StackHarness;
beforeEach(() => {
  harness = new H323StackHarness();
});
afterEach(() => harness.close());

const incomingCall = () => harness.incoming[0] as ObservedCall<H323IncomingCall>;
const eventKindsOf = ({ events }: ObservedCall) =>
  events.map(({ kind }) => kind).filter((kind) => kind !== 'channels' && kind !== 'response');
const channelsOf = ({ call }: ObservedCall) =>
  call
    .channels()
    .map(({ kind, direction }) => `${kind} ${direction}`)
    .sort();
const responseEvent = (request: string, rejection: string | null = null) => expect.objectContaining({ request, rejection });
const hex = (text: string) => Buffer.from(text, 'hex');
const messageOf = (type: number, h323MessageBody: H323MessageBody) => ({ type, pdu: { h323MessageBody } });
const facility = (fields: Omit<Facility, 'protocolIdentifier'>) =>
  messageOf(Q931_TYPE.facility, { facility: { protocolIdentifier, ...fields } });
const forwardTo = (to: typeof CALLEE) => facility({ reason: { callForwarded: null }, alternativeAddress: toTransport(to) });
const ALL_CHANNELS = ['audio receive', 'audio send', 'video receive', 'video send'];

/** Asserts that both sides have their channels, H.245 works, and no pending timer ends the call. */
async function expectWorking(outgoing: ObservedCall): Promise<void> {
  await harness.clock.advance(200_000);
  for (const side of [outgoing, incomingCall()]) side.call.roundTrip();
  await harness.clock.advance(100);
  for (const side of [outgoing, incomingCall()]) {
    expect(eventKindsOf(side).slice(-2)).toEqual(['connected', 'opened']);
    expect(channelsOf(side)).toEqual(ALL_CHANNELS);
    expect(side.events).toContainEqual(responseEvent('round-trip'));
  }
}

describe('procedures', () => {
  const all = ['slow', 'fast'].flatMap((start) => ['', ' tunnel', ' early', ' tunnel early'].map((rest) => start + rest));

  it.each(all.flatMap((caller) => all.map((callee) => [caller, callee])))(
    '%s calls %s, which rings for a long time',
    async (caller, callee) => {
      await harness.callee(callee, (call) => call.ring());
      const outgoing = await harness.call(caller);
      await harness.clock.advance(60_000);
      incomingCall().call.answer();
      await expectWorking(outgoing);
      outgoing.call.sendInput('1');
      outgoing.call.hangUp();
      await harness.clock.advance(10);
      expect(eventKindsOf(outgoing)).toEqual(['proceeding', 'alerting', 'connected', 'opened', 'ended']);
      expect(incomingCall().events.slice(-2)).toMatchObject([{ digits: '1' }, { kind: 'ended', by: 'remote' }]);
      expect(harness.tcp.dialed).toHaveLength(caller.includes('tunnel') && callee.includes('tunnel') ? 1 : 2);
      expect([...harness.counts, ...harness.tcp.pipes]).toEqual([]);
    },
  );

  it('send the same messages as real peers, in the same order, with one write per turn', async () => {
    harness.hasVideo = false;
    await harness.callee('fast tunnel');
    const transcripts: Record<string, string[]> = {};
    for (const words of ['slow', 'slow tunnel', 'fast tunnel early']) {
      (await harness.call(words)).call.hangUp();
      await harness.clock.advance(10);
      transcripts[words] = harness.transcript();
      harness.tcp.writes.length = 0;
    }
    expect(transcripts).toMatchInlineSnapshot(`
      {
        "fast tunnel early": [
          "> setup(fastStart parallel-TCS parallel-MSD)",
          "< callProceeding connect(fastStart TCS MSD TCSAck MSDAck)",
          "> empty(TCSAck MSDAck)",
          "> releaseComplete(endSessionCommand)",
        ],
        "slow": [
          "> setup",
          "< callProceeding connect(h245Address)",
          "< TCS MSD",
          "> TCS MSD",
          "> TCSAck MSDAck",
          "< TCSAck MSDAck",
          "< OLC",
          "> OLC",
          "> OLCAck",
          "< OLCAck",
          "> endSessionCommand",
          "> releaseComplete",
          "< endSessionCommand",
        ],
        "slow tunnel": [
          "> setup",
          "< callProceeding connect(TCS MSD)",
          "> empty(TCS MSD TCSAck MSDAck)",
          "< empty(TCSAck MSDAck OLC)",
          "> empty(OLC OLCAck)",
          "< empty(OLCAck)",
          "> releaseComplete(endSessionCommand)",
        ],
      }
    `);
  });

  it.each(['busy', 'not-found', 'declined', 'unavailable'] as const)('report the rejection %s even if H.245 ends first', async (cause) => {
    await harness.callee('early', (call) => call.ring());
    const outgoing = await harness.call('early');
    incomingCall().call.reject(cause);
    await harness.clock.advance(10);
    expect(outgoing.events.at(-1)).toMatchObject({ kind: 'failed', cause, side: 'target' });
  });

  it('end a call without a common codec', async () => {
    harness.hasVideo = false;
    await harness.callee('fast tunnel', (call) => {
      call.accept(mediaAt(CALLEE.host, false, 'G722'));
      call.answer();
    });
    expect((await harness.call('fast tunnel')).events.at(-1)).toMatchObject({ kind: 'ended', by: 'no-common-codec' });
  });

  it.each([0, 1, 2, 3, 4, 5])('let a caller hang up after %i steps, and report it once, asynchronously', async (steps) => {
    await harness.callee('slow');
    const outgoing = harness.place(await harness.terminal(CALLER, 'early'));
    await harness.clock.advance(steps);
    const eventCount = outgoing.events.length;
    outgoing.call.hangUp();
    outgoing.call.hangUp();
    expect(outgoing.events).toHaveLength(eventCount);
    await harness.clock.advance(10);
    expect(outgoing.events.slice(eventCount)).toMatchObject([steps < 3 ? { cause: 'cancelled' } : { by: 'local' }]);
  });

  it.each([
    ['cut', [{ by: 'cut' }]],
    ['close', []],
  ] as const)('send nothing on %s', async (method, expectedEvents) => {
    await harness.callee('slow');
    const terminal = await harness.terminal(CALLER, 'slow');
    const outgoing = harness.place(terminal);
    await harness.clock.advance(100);
    outgoing.events.length = 0;
    harness.tcp.writes.length = 0;
    terminal[method]();
    await harness.clock.advance(10);
    expect(outgoing.events).toMatchObject(expectedEvents);
    expect(harness.tcp.writes).toEqual([]);
    expect(incomingCall().events.at(-1)).toMatchObject({ by: 'transport' });
  });
});

describe('a peer that behaves differently', () => {
  it('sends three-byte segments, and gives the number only in Q.931', async () => {
    harness.tcp.chunkBytes = 3;
    harness.edit((pdu) => delete pdu.h323MessageBody.setup?.destinationAddress);
    await harness.callee('fast');
    await expectWorking(await harness.call('fast early'));
    expect([incomingCall().call.from, incomingCall().call.to]).toEqual([[parseAlias('Ann')], [parseAlias('42')]]);
  });

  it.each([
    ['setup', 'tunnel early', 'tunnel'],
    ['alerting', 'tunnel', 'tunnel early'],
  ] as const)('ignores H.245 in %s', async (kind, caller, callee) => {
    harness.edit((pdu) => pdu.h323MessageBody[kind] && delete pdu.h245Control);
    await harness.callee(callee, (call) => call.ring());
    const outgoing = await harness.call(caller);
    incomingCall().call.answer();
    await expectWorking(outgoing);
  });

  it('ignores parallel H.245', async () => {
    harness.edit((pdu) => delete pdu.h323MessageBody.setup?.parallelH245Control);
    await harness.callee('fast tunnel');
    await expectWorking(await harness.call('fast tunnel early'));
  });

  it.each([
    [Q931_TYPE.progress, { provisionalRespToH245Tunnelling: null }],
    [Q931_TYPE.callProceeding, {}],
    [Q931_TYPE.facility, { h323MessageBody: { empty: null } }],
  ])('responds on behalf of the callee with type %i, and leaves tunneling undecided', async (type, overrides) => {
    harness.edit(
      (pdu, message) =>
        pdu.h323MessageBody.callProceeding && Object.assign(message, { type, pdu: { ...pdu, h245Tunnelling: false, ...overrides } }),
    );
    await harness.callee('tunnel');
    await expectWorking(await harness.call('tunnel'));
    expect(harness.tcp.dialed).toHaveLength(1);
  });

  it.each(['callProceeding', 'progress', 'facility', 'information'] as const)('accepts fast connect in %s', async (kind) => {
    harness.edit((pdu, message) => {
      const { alerting } = pdu.h323MessageBody;
      if (alerting === undefined) return;
      pdu.h323MessageBody = {
        [kind]: kind === 'facility' ? { protocolIdentifier, fastStart: alerting.fastStart, reason: { undefinedReason: null } } : alerting,
      };
      pdu.h245Control = undefined;
      message.type = Q931_TYPE[kind];
    });
    await harness.callee('fast tunnel early', (call) => call.ring());
    const outgoing = await harness.call('fast tunnel');
    expect([eventKindsOf(outgoing), channelsOf(outgoing)]).toEqual([['proceeding'], ALL_CHANNELS]);
  });

  it('expects digits before it answers, without having started H.245', async () => {
    harness.edit((pdu) => pdu.h323MessageBody.alerting && delete pdu.h245Control);
    await harness.callee('fast tunnel early', (call) => call.ring());
    (await harness.call('fast tunnel')).call.sendInput('7');
    await harness.clock.advance(10);
    expect(incomingCall().events).toContainEqual({ kind: 'input', digits: '7' });
  });

  it('ignores fast connect, opens its channels while ringing, and waits for ours', async () => {
    harness.edit((pdu) => delete pdu.h323MessageBody.setup?.fastStart);
    await harness.callee('early', (call) => call.ring());
    const outgoing = await harness.call('fast tunnel');
    expect(channelsOf(outgoing)).toEqual(ALL_CHANNELS);
    incomingCall().call.answer();
    await expectWorking(outgoing);
  });

  it('is a Cisco device that reads one tunneled PDU per message', async () => {
    const vendor = { vendor: { t35CountryCode: 181, t35Extension: 0, manufacturerCode: 18 } };
    harness.edit(({ h323MessageBody: { connect }, h245Control }, { isFromCallee }) => {
      if (connect) connect.destinationInfo.vendor = vendor;
      if (!isFromCallee) (h245Control as Uint8Array[] | undefined)?.splice(1);
    });
    await harness.callee('tunnel');
    await expectWorking(await harness.call('tunnel'));
  });

  it('is a gateway that distinguishes speech from data by the bearer capability', async () => {
    await harness.callee('slow');
    for (harness.hasVideo of [false, true]) await harness.call('slow');
    expect(harness.sentByCaller().flatMap(({ bearerCapability }) => bearerCapability ?? [])).toMatchObject([
      { transfer: TRANSFER.speech, channelCount: 1 },
      { transfer: TRANSFER.unrestrictedDigital, channelCount: 2 },
    ]);
  });

  it('is a gatekeeper whose tokens the Setup must carry, unless they do not fit', async () => {
    const ras = new RasHarness();
    harness.init = { network: ras.network, host: HOST };
    await harness.callee('slow');
    const terminal = await harness.terminal(CALLER, 'slow', { listenPort: CALLEE.port });
    await ras.gatekeeper();
    terminal.register({
      gatekeeper: { host: HOST, port: RAS_PORT },
      gatekeeperId: null,
      isDiscovering: false,
      timeToLiveS: 60,
      auth: null,
      dueMs: 0,
      onEvent() {},
    });
    ras.isLost = ({ admissionRequest }) => admissionRequest !== undefined;
    const token = Uint8Array.of(1, 0, 0, 1, 42);
    for (const tokens of [token, new Uint8Array(65_400)]) {
      harness.place(terminal);
      await ras.settle();
      const { requestSeqNum, bandWidth } = ras.last('admissionRequest');
      const admissionConfirm = {
        requestSeqNum,
        bandWidth,
        callModel: { direct: null },
        destCallSignalAddress: toTransport(CALLEE),
        tokens,
      };
      ras.deliver(encodeRas({ admissionConfirm }, null), RAS_PORT, ras.last('registrationRequest').rasAddress[0]!.ipAddress!.port);
      await ras.settle();
      await harness.clock.advance(100);
    }
    expect(harness.sentByCaller().map(({ pdu }) => pdu?.h323MessageBody.setup?.tokens)).toEqual([token, undefined]);
  });

  it('gives no H.245 address, and is requested to connect', async () => {
    harness.edit((pdu) => delete pdu.h323MessageBody.connect?.h245Address);
    await harness.callee('slow');
    await expectWorking(await harness.call('slow'));
    expect(harness.tcp.dialed[1]?.host).toBe(CALLER);
  });

  it.each([
    ['fast', { request: 'round-trip', rejection: 'timeout' }],
    ['slow', { by: 'h245-timeout' }],
  ])('has no H.245 after a %s start', async (words, last) => {
    harness.edit(({ h323MessageBody: body }) => delete (body.connect ?? body.facility)?.h245Address);
    await harness.callee(words);
    await harness.call(words);
    incomingCall().call.roundTrip();
    await harness.clock.advance(60_000);
    expect(incomingCall().events.at(-1)).toMatchObject(last);
  });

  it.each(['callForwarded', 'routeCallToMC', 'routeCallToGatekeeper'])('redirects the call with %s', async (reason) => {
    const other = { host: '192.0.2.3', port: 1720 };
    const conferenceID = new Uint8Array(16).fill(7);
    await harness.script([facility({ reason: { [reason]: null }, alternativeAddress: toTransport(other), conferenceID })]);
    await harness.callee('fast tunnel', undefined, other);
    await expectWorking(await harness.call('fast tunnel early'));
    const [first, release, setup] = harness.sentByCaller().map(({ pdu }) => pdu?.h323MessageBody);
    expect(setup?.setup?.callIdentifier).not.toEqual(first?.setup?.callIdentifier);
    expect(release?.releaseComplete?.reason).toEqual({ facilityCallDeflection: null });
    expect(setup?.setup).toMatchObject(
      reason === 'routeCallToMC' ? { conferenceID, conferenceGoal: { join: null } } : { conferenceGoal: { create: null } },
    );
  });

  it.each([
    ['192.0.2.0', 1],
    ['192.0.2.9', 2],
  ])('requests H.245 from %s at the same time as we do: the lower address connects', async (host, dialCount) => {
    await harness.script([messageOf(Q931_TYPE.connect, { empty: null })]);
    const outgoing = await harness.call('slow');
    harness.sendFromCallee(facility({ reason: { startH245: null }, h245Address: toTransport({ host, port: 1 }) }));
    await harness.clock.advance(10);
    expect(harness.tcp.dialed).toHaveLength(dialCount);
    outgoing.call.hangUp();
  });

  it('stops tunneling in the middle of a call', async () => {
    await harness.callee('tunnel');
    const outgoing = await harness.call('tunnel');
    harness.sendFromCallee(facility({ reason: { startH245: null } }));
    await expectWorking(outgoing);
    expect(harness.tcp.dialed).toHaveLength(2);
  });

  it('tunnels more requests than one response message can hold', async () => {
    await harness.script([]);
    const outgoing = await harness.call('tunnel');
    // sendTerminalCapabilitySet, 200 times in a row.
    const h245Control = new Array(6).fill(hex('4480'.repeat(200)));
    harness.sendFromCallee({ type: Q931_TYPE.facility, pdu: { h323MessageBody: { empty: null }, h245Tunnelling: true, h245Control } });
    await harness.clock.advance(10);
    expect(harness.sentByCaller().length).toBeGreaterThan(3);
    expect(harness.sentByCaller().flatMap(({ pdu }) => pdu?.h245Control ?? [])).toHaveLength(1024);
    outgoing.call.hangUp();
  });

  it('sends a status inquiry, a notification, digits and an unknown message', async () => {
    const { alerting, statusInquiry, notify, information } = Q931_TYPE;
    await harness.script([
      { type: alerting },
      { type: statusInquiry },
      { type: notify },
      { type: information, keypad: '5' },
      { type: 0x33 },
    ]);
    const outgoing = await harness.call('slow');
    expect(outgoing.events).toEqual([{ kind: 'alerting' }, { kind: 'input', digits: '5' }]);
    expect(harness.sentByCaller().slice(1)).toMatchObject(
      [30, 97].map((value) => ({ type: Q931_TYPE.status, callState: 4, cause: { value } })),
    );
    outgoing.call.hangUp();
  });
});

describe('a misbehaving peer', () => {
  const garbage = [
    ['another protocol', Buffer.from('HTTP/1.1 400 Bad Request\r\n'), 'garbage'],
    ['a length shorter than the header', hex('03000002'), 'garbage'],
    ['a length that truncates a message', hex('0300000c08028001077e00ff'), 'garbage'],
    ['half a packet', hex('0300ffff0802'), 'timeout'],
    ['keep-alives only', hex('03000004'), 'timeout'],
    ["another call's message", hex('03000009080280005a'), 'timeout'],
  ] as const;

  it.each([
    ...garbage,
    ['nothing', [], 'timeout'],
    ['only Alerting', [{ type: Q931_TYPE.alerting }], 'timeout'],
    ['a Connect with invalid PER', [{ type: Q931_TYPE.connect, userUser: hex('22c0ff') }], 'garbage'],
    ['a release with invalid PER', [{ type: Q931_TYPE.releaseComplete, userUser: hex('25ff'), cause: { value: 17, location: 0 } }], 'busy'],
    [
      'only a release reason',
      [messageOf(Q931_TYPE.releaseComplete, { releaseComplete: { protocolIdentifier, reason: { securityDenied: null } } })],
      'auth-rejected',
    ],
    [
      'congestion reported as noBandwidth',
      [
        {
          ...messageOf(Q931_TYPE.releaseComplete, { releaseComplete: { protocolIdentifier, reason: { noBandwidth: null } } }),
          cause: { value: 42, location: 0 },
        },
      ],
      'unavailable',
    ],
    ['a Status in the null state', [{ type: Q931_TYPE.status, callState: 0 }], 'protocol'],
    ['a flood', Array.from({ length: 600 }, () => ({ type: Q931_TYPE.statusInquiry })), 'flood'],
    ['its own address', [forwardTo(CALLEE)], 'redirect-limit'],
    ['an address outside the targets', [forwardTo(DISALLOWED_ADDRESS)], 'redirect-refused'],
    [
      'an H.245 address outside the targets',
      [facility({ reason: { startH245: null }, h245Address: toTransport(DISALLOWED_ADDRESS) })],
      'redirect-refused',
    ],
  ] as const)('responds with %s', async (_, script, cause) => {
    await harness.script(script);
    const outgoing = await harness.call('fast tunnel');
    await harness.clock.advance(200_000);
    expect(outgoing.events.at(-1)).toMatchObject({ kind: 'failed', cause, side: 'target' });
    expect(harness.tcp.dialed).not.toContainEqual(DISALLOWED_ADDRESS);
  });

  it.each(garbage)('calls with %s', async (_, bytes) => {
    await harness.callee('slow');
    harness.sendRaw(bytes);
    await harness.clock.advance(6000);
    expect([...harness.incoming, ...harness.tcp.pipes]).toEqual([]);
  });

  it('refuses the connection, stops reading, or never accepts', async () => {
    const calls = [await harness.call('slow')];
    await harness.script([]);
    harness.tcp.queuedBytes = 1e6;
    calls.push(await harness.call('slow'));
    harness.tcp.silent.add(CALLEE.host);
    calls.push(await harness.call('slow'));
    await harness.clock.advance(6000);
    expect(calls.flatMap(({ events }) => events)).toMatchObject(
      ['connect-refused', 'stuck', 'connect-timeout'].map((cause) => ({ cause })),
    );
  });

  it("is a third party that connects to a call's H.245 port first", async () => {
    harness.edit(({ h323MessageBody: { connect } }) => {
      const to = fromTransport(connect?.h245Address);
      const pipe =
        to && harness.tcp.at(DISALLOWED_ADDRESS.host).connect(to, { onOpen() {}, onBytes() {}, onEnd: (): void => pipe?.destroy() });
    });
    await harness.callee('slow');
    await expectWorking(await harness.call('slow'));
    expect(harness.counts).toEqual(['h245-stranger']);
  });

  it('never responds to H.245', async () => {
    harness.edit((pdu) => delete pdu.h245Control);
    await harness.callee('tunnel');
    await harness.call('tunnel');
    await harness.clock.advance(60_000);
    expect(incomingCall().events.at(-1)).toMatchObject({ kind: 'ended', by: expect.stringMatching(/-timeout$/) });
  });

  it('queues too much H.245 before the call is accepted', async () => {
    harness.edit((pdu) => pdu.h323MessageBody.setup && Object.assign(pdu, { h245Control: new Array(100).fill(hex('090001')) }));
    await harness.callee('tunnel');
    expect((await harness.call('tunnel')).events).toMatchObject([{ cause: 'protocol' }]);
  });

  it('exceeds the call and connection limits', async () => {
    harness.init = { limits: { calls: 1, unidentifiedConnections: 2 } };
    const callee = await harness.callee('tunnel');
    await harness.call('tunnel');
    const calleeOwnCall = harness.place(callee);
    expect((await harness.call('tunnel')).events).toMatchObject([{ cause: 'unavailable', side: 'target' }]);
    expect(calleeOwnCall.events).toMatchObject([{ cause: 'overload', side: 'generator' }]);
    for (let count = 0; count < 5; count++) harness.sendRaw(hex('03'));
    await harness.clock.advance(10);
    expect(harness.stacks[0]?.gauges()).toEqual({ terminals: 1, calls: 1, connections: 3 });
    await harness.clock.advance(6000);
  });
});

it('parses addresses and aliases', () => {
  const hosts = ['203.0.113.255', 'fd00::8000:1', '0.0.0.0'];
  expect(hosts.map((host) => fromTransport(toTransport({ host, port: 1 }))?.host)).toEqual([hosts[0], hosts[1], undefined]);
  const texts = ['12#', 'Zoë', 'a@b', 'h323:a@b', '', 'x'.repeat(257)];
  expect(texts.map((text) => parseAlias(text)?.kind)).toEqual(['digits', 'name', 'email', 'url', undefined, undefined]);
});

describe('on real sockets', () => {
  const host = '127.0.0.1';
  /** The clock advances slowly, so that no timer expires on a slow machine. */
  const until = (check: () => void) => vi.waitFor(() => harness.clock.advance(0.1).then(check), { interval: 2, timeout: 20_000 });

  it.each([
    { words: 'slow', isRouted: false, bitsPerSecondMax: null, rejection: null },
    { words: 'fast tunnel', isRouted: true, bitsPerSecondMax: 256_000, rejection: 'no-bandwidth' },
  ])(
    'a $words call requests admission and content bandwidth from its gatekeeper, and releases both',
    async ({ words, rejection, ...policy }) => {
      const { clock, network } = harness;
      const gatekeeperOptions = {
        clock,
        network,
        wallMs: clock.nowMs,
        host,
        port: 0,
        localHost: () => host,
        bridgePort: 0,
        isRoom: () => false,
      };
      const gatekeeper = await startGatekeeper({
        ...gatekeeperOptions,
        ...policy,
        password: 'secret',
        registrationsMax: 2,
        callsMax: 2,
        onCount() {},
      });
      onTestFinished(() => gatekeeper.close());
      harness.init = { tcp: undefined };
      const caller = await harness.terminal(host, words, { listenPort: 0 });
      const registration = {
        gatekeeper: { host, port: gatekeeper.port },
        gatekeeperId: null,
        isDiscovering: true,
        timeToLiveS: 60,
        dueMs: 0,
        onEvent() {},
      };
      caller.register({ ...registration, auth: { user: 'Ann', password: 'secret' } });
      const early = harness.place(caller, null);
      await until(() => expect(early.events).toMatchObject([{ cause: 'not-found' }]));
      (await harness.callee(words, undefined, { host, port: 0 })).register({ ...registration, auth: { user: '42', password: 'secret' } });
      await until(() => expect(gatekeeper.gauges().registrations).toBe(2));
      const outgoing = harness.place(caller, null);
      await until(() => expect(channelsOf(outgoing)).toEqual(ALL_CHANNELS));
      outgoing.call.setContent(true);
      await until(() => expect(outgoing.events).toContainEqual(responseEvent('content', rejection)));
      outgoing.call.hangUp();
      await until(() => expect(gatekeeper.gauges()).toMatchObject({ calls: 0, bitsPerSecond: 0 }));
      await until(() => expect(incomingCall().events.at(-1)).toMatchObject({ kind: 'ended', by: 'remote' }));
    },
  );
});
