// Tests the H.245 session: two of our sessions against each other with seeded message orders, and one against scripted
// peers that are unusual, silent or excessive.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import type { CommandMessage, ControlMessage, RequestMessage } from '../../../../../node/protocols/h323/codec/h245.ts';
import type { AudioCapability, Capability } from '../../../../../node/protocols/h323/codec/h245-capabilities.ts';
import { genericParameter, genericParameterValue } from '../../../../../node/protocols/h323/codec/h245-common.ts';
import { h245FormatsOf } from '../../../../../node/protocols/h323/control/formats.ts';
import { writeAddress } from '../../../../../node/protocols/h323/control/proposal.ts';
import { deliver, H245Side, type H245SideInit, namesOf, TIMEOUT_MS } from '../../../../support/h323/h245-side.ts';

const SEEDS = 40;
const VIDEO_CODECS = { video: ['H264', 'H263'], content: ['H264'] };

function connect(one: H245Side, other: H245Side, isFast = false): [H245Side, H245Side] {
  if (isFast) one.control.applyFastConnectAnswer(other.control.answerFastConnect(one.control.offerFastConnect()));
  return [one.begin(), other.begin()];
}

/** Returns the given values first, then seeded random ones. */
function scriptedRandom(seed: number, ...first: number[]): () => number {
  const rng = createRng(seed);
  return () => first.shift() ?? rng.float();
}

describe('two sessions', () => {
  it('agree on every channel for any actions in any order', () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const rng = createRng(seed);
      const sides = connect(
        new H245Side({ ...VIDEO_CODECS, audio: ['opus', 'G722', 'PCMA'], random: rng.float }),
        new H245Side({ ...VIDEO_CODECS, audio: ['PCMA', 'G7221', 'G722'], video: ['H263', 'H264'], random: rng.float }),
        seed % 2 === 0,
      );
      const [one, other] = sides;
      const steps = 12;
      for (let step = 0; step < steps; step++) {
        deliver(one, other, rng, rng.below(10));
        const action = (['setContent', 'setContent', 'setHeld', 'roundTrip'] as const)[rng.below(4)]!;
        sides[rng.below(2)]!.control[action](rng.below(3) > 0);
      }
      for (const side of sides) side.control.setHeld(false);
      deliver(one, other, rng);
      const sent = sides.map((side) => side.flows('send'));
      expect({
        seed,
        received: [other.flows('receive'), one.flows('receive')],
        mainChannels: [sent[0]![0], sent[0]![1]],
        hasTwoPresenters: sent.flat().length > 5,
        responses: sides.flatMap((side) => [...side.rejections('content'), ...side.rejections('hold'), ...side.rejections('round-trip')])
          .length,
        opened: sides.flatMap(({ events }) => events.filter(({ kind }) => kind === 'opened')).length,
        left: sides.flatMap((side) => [side.control.dueMs(), ...side.ends, ...side.counts, ...side.outbox]),
      }).toEqual({
        seed,
        received: sent,
        mainChannels: sent[1]!.slice(0, 2),
        hasTwoPresenters: false,
        responses: steps + 2,
        opened: 2,
        left: [Infinity, Infinity],
      });
    }
  });

  it.each([
    ['PCMU', 0],
    ['PCMA', 8],
    ['G722', 9],
    ['G7221', 102],
    ['opus', 111],
  ])('open %s with slow start and fast connect', (name, payloadType) => {
    for (const isFast of [false, true]) {
      const host = '2001:db8::2';
      const [one, other] = connect(
        new H245Side({ audio: [name], ...VIDEO_CODECS }),
        new H245Side({ audio: ['PCMU', name], host, role: 'mcu' }),
        isFast,
      );
      deliver(one, other);
      const channel = { codec: { name }, payloadType, ptimeMs: 20, dtmfPayloadType: 101, rtp: { host, port: 5000 }, rtcp: { port: 5001 } };
      expect(one.control.channels()).toMatchObject([channel, channel]);
      expect(one.events).toContainEqual({ kind: 'opened', declined: ['video'] });
      expect(one.rejections('OLC')).toEqual(isFast ? [] : [null]);
    }
  });

  it('need no H.245 after fast connect, nor without media', () => {
    const [one, noMediaSide] = [new H245Side(VIDEO_CODECS), new H245Side({ audio: [] })];
    one.control.applyFastConnectAnswer(new H245Side().control.answerFastConnect([Uint8Array.of(255), ...one.control.offerFastConnect()]));
    for (const side of [one, noMediaSide]) side.control.openChannels();
    expect([one.events.at(-1), ...noMediaSide.events]).toEqual([
      { kind: 'opened', declined: ['video'] },
      { kind: 'opened', declined: [] },
    ]);
  });

  it.each<[string, H245SideInit, H245SideInit, string[]]>([
    ['retry after a master/slave tie', { random: scriptedRandom(1, 0.25) }, { random: scriptedRandom(2, 0.75) }, []],
    ['give up after repeated ties', { random: () => 0.5 }, { random: () => 0.5 }, ['msd-tie']],
    ['end without a common codec', { audio: ['opus'] }, { role: 'mcu' }, ['no-common-codec']],
  ])('%s', (_, oneInit, otherInit, ends) => {
    const [one, other] = connect(new H245Side(oneInit), new H245Side(otherInit));
    deliver(one, other);
    expect([one.ends, other.ends, one.flows('send').length]).toEqual([ends, ends, 1 - ends.length]);
  });

  it('break a tie for the token, and release it on request', () => {
    const [one, other] = connect(
      new H245Side({ ...VIDEO_CODECS, random: scriptedRandom(1, 0.1, 0.5, 0.9) }),
      new H245Side({ ...VIDEO_CODECS, random: scriptedRandom(2, 0.2, 0.5, 0.1) }),
    );
    deliver(one, other);
    for (const side of [one, other]) side.control.setContent(true);
    deliver(one, other);
    expect([one.rejections('content'), other.rejections('content'), other.flows('receive')[2]]).toEqual([
      [null],
      ['rejected'],
      'content H264 97',
    ]);
    other.control.setContent(true);
    deliver(one, other);
    expect([one.flows('receive')[2], other.flows('receive')[2]]).toEqual(['content H264 97', undefined]);
  });

  it('carry a keyframe request to the sender of the video', () => {
    const [one, other] = connect(new H245Side(VIDEO_CODECS), new H245Side({ ...VIDEO_CODECS, role: 'mcu' }));
    deliver(one, other);
    one.control.requestFastUpdate();
    deliver(one, other);
    expect(other.events.at(-1)).toEqual({ kind: 'fast-update', of: 'video' });
  });

  it('carry DTMF input in both forms, and the end of the session', () => {
    const [one, other] = [new H245Side(), new H245Side({ role: 'mcu' })];
    one.control.sendInput('1');
    deliver(...connect(one, other));
    one.control.sendInput('#x\u20ac');
    one.control.end();
    const sentMessages = one.takeSent();
    expect(sentMessages.map(({ indication }) => indication?.userInput)).toMatchObject([
      { signal: { signalType: '#' } },
      { alphanumeric: 'x' },
      undefined,
    ]);
    other.receive(...sentMessages);
    expect(other.events.flatMap((event) => (event.kind === 'input' ? event.digits : []))).toEqual(['1', '#', 'x']);
    expect(other.ends).toEqual(['remote']);
  });
});

const mediaChannel = writeAddress({ host: '192.0.2.9', port: 6000 });
const g711: Capability[] = [{ receiveAndTransmitAudioCapability: { g711Alaw64k: 10 } }, { receiveAudioCapability: { g711Ulaw64k: 240 } }];
const h264 = (profile: number, level: number) => ({
  genericVideoCapability: {
    capabilityIdentifier: { standard: '0.0.8.241.0.0.1' },
    maxBitRate: 1280,
    collapsing: [genericParameter(41, { booleanArray: profile }), genericParameter(42, { unsignedMin: level })],
  },
});
const videoCapabilityExtension = [
  { capabilityIdentifier: { standard: '0.0.8.239.1.2' }, collapsing: [genericParameter(1, { booleanArray: 1 })] },
];
const bridge: Capability[] = [
  ...g711,
  { receiveVideoCapability: h264(8, 85) },
  { receiveVideoCapability: h264(64, 43) },
  { receiveVideoCapability: { extendedVideoCapability: { videoCapability: [h264(64, 85)], videoCapabilityExtension } } },
  { receiveAndTransmitDataApplicationCapability: { application: { h224: { hdlcFrameTunnelling: null } }, maxBitRate: 48 } },
];

function capabilitySet(capabilities: (Capability | undefined)[], first = 1, sequenceNumber = 7): ControlMessage {
  const table = capabilities.map((capability, index) => ({ capabilityTableEntryNumber: first + index, capability }));
  const capabilityTable = table.length > 0 ? table : undefined;
  return { request: { terminalCapabilitySet: { sequenceNumber, protocolIdentifier: '0.0.8.245.0.13', capabilityTable } } };
}
const capabilitySetAck = (sequenceNumber = 1): ControlMessage => ({ response: { terminalCapabilitySetAck: { sequenceNumber } } });
const slaveAck: ControlMessage = { response: { masterSlaveDeterminationAck: { decision: { slave: null } } } };

function open(forwardLogicalChannelNumber: number, audioData: AudioCapability, sessionID = 1): ControlMessage {
  const multiplexParameters = { h2250LogicalChannelParameters: { sessionID, mediaControlChannel: mediaChannel } };
  const forwardLogicalChannelParameters = { dataType: { audioData }, multiplexParameters };
  return { request: { openLogicalChannel: { forwardLogicalChannelNumber, forwardLogicalChannelParameters } } };
}
function ack(forwardLogicalChannelNumber: number, overrides = {}): ControlMessage {
  const forwardMultiplexAckParameters = { h2250LogicalChannelAckParameters: { mediaChannel, ...overrides } };
  return { response: { openLogicalChannelAck: { forwardLogicalChannelNumber, forwardMultiplexAckParameters } } };
}
const reject = (forwardLogicalChannelNumber: number): ControlMessage => ({
  response: { openLogicalChannelReject: { forwardLogicalChannelNumber, cause: { masterSlaveConflict: null } } },
});
const lastOpened = (sentMessages: ControlMessage[]) => sentMessages.at(-1)?.request?.openLogicalChannel?.forwardLogicalChannelParameters;

function startCall(): H245Side {
  const side = new H245Side(VIDEO_CODECS).begin();
  side.receive(capabilitySet(bridge), capabilitySetAck(), slaveAck);
  side.receive(ack(101), ack(1101, { dynamicRTPPayloadType: 109 }));
  return side;
}

describe('a scripted peer', () => {
  const ready = [capabilitySet(g711), capabilitySetAck(), slaveAck];

  it.each<[string, AudioCapability]>([
    ['g729', { g729: 2 }],
    [
      'g7221 with maxBitRate 24000',
      { genericAudioCapability: { capabilityIdentifier: { standard: '0.0.7.7221.1.0' }, maxBitRate: 24_000 } },
    ],
  ])('has its channel for %s rejected, which is reported', (format, audio) => {
    const side = startCall();
    side.receive(open(1, audio));
    expect(side.events.at(-1)).toEqual({ kind: 'channel-rejected', of: 'audio', format });
  });

  it.each<[string, ControlMessage[]]>([
    ['tcs-timeout', []],
    ['tcs-timeout', [capabilitySetAck(), slaveAck]],
    ['tcs-rejected', [{ response: { terminalCapabilitySetReject: { sequenceNumber: 1, cause: { unspecified: null } } } }]],
    ['msd-timeout', [capabilitySet(g711), capabilitySetAck()]],
    ['msd-conflict', [{ request: { masterSlaveDetermination: { terminalType: 1, statusDeterminationNumber: 1 } } }, slaveAck]],
    ['olc-timeout', ready],
    ['olc-rejected', [...ready, reject(101), reject(102)]],
    ['olc-no-address', [...ready, ack(101, { mediaChannel: undefined })]],
    ['too-many-channels', Array.from({ length: 1000 }, (_, index) => open(index + 1, { g711Ulaw64k: 20 }))],
    ['too-many-channels', Array.from({ length: 1000 }, (_, index) => open(index + 1, { g729: 2 }))],
  ])('ends the session with %s (%#)', (cause, script) => {
    const side = new H245Side().begin();
    const responses = script.flatMap((message) => side.receive(message));
    side.wait();
    expect([side.ends, side.control.dueMs()]).toEqual([[cause], Infinity]);
    expect(responses.length).toBeLessThanOrEqual(64);
  });

  it('may ring for a long time, and ignore the H.245 messages in the Setup', () => {
    const side = new H245Side();
    side.control.start();
    side.wait(10 * TIMEOUT_MS);
    expect(namesOf(side.begin().takeSent())).toEqual(['terminalCapabilitySet', 'masterSlaveDetermination']);
    side.wait(TIMEOUT_MS - 1);
    expect(namesOf(side.receive(capabilitySet(g711), capabilitySetAck(2), slaveAck))).toContain('openLogicalChannel');
  });

  it('receives no more than it offered, and as master chooses the codec and payload type', () => {
    const video = lastOpened(new H245Side(VIDEO_CODECS).begin().receive(capabilitySet(bridge), capabilitySetAck(), slaveAck));
    expect(video?.dataType.videoData).toEqual(h264(64, 43));
    expect(startCall().control.channels()).toMatchObject([
      { codec: { name: 'PCMA' }, ptimeMs: 10, dtmfPayloadType: null, rtcp: { port: 6001 } },
      { payloadType: 109, bitsPerSecondMax: 128_000 },
    ]);
  });

  it('receives its own codec after a conflict, and a session ID if it specifies none', () => {
    const side = new H245Side({ audio: ['PCMA', 'PCMU', 'G722'] }).begin();
    side.receive(capabilitySet([...g711, { receiveAudioCapability: { g722_64k: 20 } }]), capabilitySetAck(), slaveAck);
    const sentMessages = side.receive(open(1, { g722_64k: 20 }, 0), reject(101));
    expect(
      sentMessages[0]?.response?.openLogicalChannelAck?.forwardMultiplexAckParameters?.h2250LogicalChannelAckParameters?.sessionID,
    ).toBe(1);
    side.receive(ack(102));
    expect([side.flows('send'), side.rejections('OLC')]).toEqual([['audio G722 9'], [null]]);
  });

  it('receives no DTMF on the audio payload type, nor on a channel that it has stopped', () => {
    const [stopped, other] = connect(new H245Side(), new H245Side({ role: 'mcu' }));
    deliver(stopped, other);
    stopped.receive({ command: { flowControlCommand: { scope: { wholeMultiplex: null }, restriction: { maximumBitRate: 0 } } } });
    expect(stopped.control.channels()[0]?.dtmfPayloadType).toBeNull();
    const side = new H245Side({ audio: ['opus'] });
    side.control.answerFastConnect(new H245Side({ audio: ['opus'] }).control.offerFastConnect());
    side.receive(capabilitySet([{ receiveRTPAudioTelephonyEventCapability: { dynamicRTPPayloadType: 111, audioTelephoneEvent: '0-15' } }]));
    expect(side.control.channels()[0]).toMatchObject({ payloadType: 111, dtmfPayloadType: null });
  });

  it("is offered packet sizes that H.245 can encode, regardless of a capture's packet time", () => {
    const address = { host: '192.0.2.1', port: 5000 };
    const sizes = [0, 1000].flatMap((ptimeMs) =>
      h245FormatsOf('audio', { codecs: ['PCMA'], bitsPerSecond: 1, ptimeMs, rtp: address, rtcp: address }),
    );
    expect(sizes).toMatchObject([{ size: 1 }, { size: 256 }]);
  });

  it('pauses us, and then restarts the negotiation', () => {
    const side = startCall();
    expect(namesOf(side.receive(capabilitySet([])))).toEqual(['terminalCapabilitySetAck', 'closeLogicalChannel', 'closeLogicalChannel']);
    expect(side.control.dueMs()).toBe(Infinity);
    const sentMessages = side.receive(capabilitySet(bridge, 1, 9));
    expect([sentMessages[0], ...namesOf(sentMessages.slice(1))]).toEqual([
      capabilitySetAck(9),
      'terminalCapabilitySet',
      'masterSlaveDetermination',
    ]);
    expect(namesOf(side.receive(capabilitySetAck(2), slaveAck))).toEqual([
      'masterSlaveDeterminationAck',
      'openLogicalChannel',
      'openLogicalChannel',
    ]);
  });

  it('ends the call if it accepts none of our channels after a pause', () => {
    const side = startCall();
    side.receive(capabilitySet([]));
    expect(side.control.isPaused()).toBe(true);
    side.receive(capabilitySet(bridge, 1, 9), capabilitySetAck(2), slaveAck);
    side.wait();
    expect([side.control.isPaused(), side.ends]).toEqual([false, ['olc-timeout']]);
  });

  it('withdraws a capability, but cannot add an unlimited number', () => {
    const side = startCall();
    side.receive(capabilitySet([undefined]));
    side.receive(ack(102));
    expect(side.flows('send')).toEqual(['audio PCMU 0', 'video H264 109']);
    const responses = [1, 2, 3, 4].flatMap((round) => side.receive(capabilitySet(Array(256).fill(g711[0]), round * 256)));
    expect(namesOf(responses).slice(2)).toEqual(['terminalCapabilitySetAck', 'terminalCapabilitySetReject']);
  });

  it('as an MCU assigns our terminal label, grants the token and assigns the content session', () => {
    const side = startCall();
    const messageContent = [genericParameter(126, { logical: null })];
    const granted = {
      response: { genericResponse: { messageIdentifier: { standard: '0.0.8.239.2' }, subMessageIdentifier: 4, messageContent } },
    };
    const requestedSessionId = () => lastOpened(side.receive(granted))?.multiplexParameters.h2250LogicalChannelParameters?.sessionID;
    side.receive({ indication: { conferenceIndication: { terminalNumberAssign: { mcuNumber: 1, terminalNumber: 3 } } } });
    side.control.setContent(true);
    expect(genericParameterValue(side.takeSent()[0]?.request?.genericRequest?.messageContent, 44)).toBe(259);
    expect(requestedSessionId()).toBe(0);
    expect(namesOf(side.receive(ack(2101, { sessionID: 5 })))).toEqual(['miscellaneousIndication', 'genericIndication']);
    side.control.setContent(false);
    expect(namesOf(side.takeSent())).toEqual(['closeLogicalChannel', 'genericCommand']);
    expect(namesOf(side.receive(granted))).toEqual(['genericCommand']);
    side.control.setContent(true);
    expect(requestedSessionId()).toBe(5);
  });

  it('keeps the call when it ignores token, hold and round-trip requests', () => {
    const side = startCall();
    side.control.setContent(true);
    side.control.setHeld(true);
    side.control.roundTrip();
    side.wait();
    expect([...side.rejections('content'), ...side.rejections('hold'), ...side.rejections('round-trip'), ...side.ends]).toEqual(
      Array(3).fill('timeout'),
    );
  });

  it('requests a keyframe, and stops and resumes the video', () => {
    const side = startCall();
    const limitAfter = (restriction: NonNullable<CommandMessage['flowControlCommand']>['restriction']) => {
      side.receive({ command: { flowControlCommand: { scope: { logicalChannelNumber: 1101 }, restriction } } });
      return side.control.channels()[1]?.bitsPerSecondMax;
    };
    side.receive({ command: { miscellaneousCommand: { logicalChannelNumber: 1101, type: { videoFastUpdatePicture: null } } } });
    expect(side.events.at(-1)).toEqual({ kind: 'fast-update', of: 'video' });
    expect([limitAfter({ maximumBitRate: 0 }), limitAfter({ noRestriction: null })]).toEqual([0, 128_000]);
  });

  const mode = (name: string) => ({ requestMode: { sequenceNumber: 1, requestedModes: [[{ type: { audioMode: { [name]: null } } }]] } });
  const close = (reason: string) => ({ requestChannelClose: { forwardLogicalChannelNumber: 101, reason: { [reason]: null } } });

  it.each<[string, RequestMessage]>([
    ['requestModeAck', mode('g711Alaw64k')],
    ['requestModeAck closeLogicalChannel openLogicalChannel', mode('g711Ulaw64k')],
    ['requestModeReject', mode('g728')],
    ['requestChannelCloseAck closeLogicalChannel', close('normal')],
    ['requestChannelCloseAck closeLogicalChannel openLogicalChannel', close('reopen')],
    ['maintenanceLoopReject', { maintenanceLoopRequest: { type: { mediaLoop: 1 } } }],
    ['logicalChannelRateReject', { logicalChannelRateRequest: { sequenceNumber: 1, logicalChannelNumber: 1, maximumBitRate: 1 } }],
    ['conferenceResponse', { conferenceRequest: { enterH243TerminalID: null } }],
    ['functionNotSupported', { unknownExtension: { index: 20, bytes: Uint8Array.of(1) } }],
  ])('receives the response %s', (responses, request) => {
    expect(namesOf(startCall().receive({ request })).join(' ')).toBe(responses);
  });

  it('receives an error for undecodable messages other than indications, up to a limit', () => {
    const side = startCall();
    expect(side.receive(Uint8Array.of(0x6d))).toEqual([]);
    expect(side.receive(Uint8Array.of(0x03))[0]?.indication?.functionNotSupported?.cause).toEqual({ syntaxError: null });
    for (let count = 0; count < 20; count++) side.receive(Uint8Array.of(0x03));
    expect([side.ends, side.counts.length]).toEqual([['protocol'], 16]);
  });
});
