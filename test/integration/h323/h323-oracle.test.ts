// Uses tshark as an independent oracle for H.323. It decodes whole calls between our stack and the embedded target,
// which share their codecs and would therefore agree on any mistake, and the recorded peer messages of
// test/unit/protocols/h323/interop.test.ts. The expected sequences are those of H323Plus and GnuGk: `>` is a message that the caller
// sends, and `<` one that it receives.

import { beforeAll, describe, expect, test } from 'vitest';
import { createNodeTcp } from '../../../node/protocols/h323/tcp.ts';
import type { H323Procedures } from '../../../node/protocols/h323/types.ts';
import type { TargetOptions } from '../../../node/target/options.ts';
import { startTarget } from '../../../node/target/target.ts';
import { PEER_MESSAGES } from '../../support/h323/h323-peer.ts';
import {
  type DecodedH323Message,
  decodeWithTshark,
  type RecordedH323Message,
  recordingTcp,
  recordingUdp,
} from '../../support/h323/h323-recording.ts';
import {
  dial,
  FAST,
  HOST,
  mediaAt,
  openTerminal,
  register,
  SLOW,
  TUNNELLED,
  udpNetwork,
  type Watched,
} from '../../support/h323/target-h323-client.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { needs } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

interface CallCase {
  readonly procedures: H323Procedures;
  readonly target?: Partial<TargetOptions>;
  readonly audio?: string;
  readonly video?: string;
  readonly during?: (watched: Watched) => Promise<void>;
  /** Message sequences that must occur in order. Other messages may come in between. */
  readonly orders: readonly string[];
  readonly hasOwnH245?: boolean;
  /** Field values that tshark must find somewhere in the call. */
  readonly values?: Readonly<Record<string, readonly string[]>>;
}

async function present({ call, channel }: Watched): Promise<void> {
  call.sendInput('4');
  call.setContent(true);
  await channel('content', 'send');
  call.setContent(false);
}

const EVERY_CALL = [
  '>setup <callProceeding <alerting <connect >roundTripDelayRequest <roundTripDelayResponse >releaseComplete',
  '>terminalCapabilitySet <terminalCapabilitySetAck >endSessionCommand',
  '<terminalCapabilitySet >terminalCapabilitySetAck',
  '>masterSlaveDetermination <masterSlaveDeterminationAck',
  '>masterSlaveDetermination >masterSlaveDeterminationAck',
];
const SLOW_START = [
  '<connect <masterSlaveDeterminationAck >openLogicalChannel <openLogicalChannelAck',
  '>masterSlaveDeterminationAck <openLogicalChannel >openLogicalChannelAck',
];
const RAS = [
  '>gatekeeperRequest <gatekeeperConfirm >registrationRequest <registrationConfirm >admissionRequest <admissionConfirm >setup',
  '<connect >disengageRequest <disengageConfirm',
  '>disengageRequest >unregistrationRequest <unregistrationConfirm',
];

const CALL_CASES: Readonly<Record<string, CallCase>> = {
  'slow start': {
    procedures: SLOW,
    orders: SLOW_START,
    hasOwnH245: true,
    values: { 'h225.h323_ID': ['ann', 'echo'], 'h245.tsapIdentifier': ['5000', '5001'] },
  },
  tunnelled: { procedures: TUNNELLED, audio: 'G722', video: 'H263', orders: SLOW_START, values: { 'h245.g722_64k': ['20'] } },
  'fast connect with early H.245': {
    procedures: FAST,
    orders: ['>masterSlaveDetermination <callProceeding'],
    values: { 'h225.fastStart': ['2'], 'h225.parallelH245Control': ['2'] },
  },
  'fast connect and tunneling rejected': {
    procedures: FAST,
    audio: 'opus',
    target: { h323FastConnect: 'off', h323Tunnelling: 'off' },
    orders: SLOW_START,
    hasOwnH245: true,
  },
  'video, content and digits': {
    procedures: TUNNELLED,
    audio: 'G7221',
    video: 'H264',
    during: present,
    orders: [
      '>userInput >presentationTokenRequest <presentationTokenResponse >openLogicalChannel <openLogicalChannelAck >closeLogicalChannel <closeLogicalChannelAck',
    ],
    values: { 'h245.standardOid': ['0.0.7.7221.1.0', '0.0.8.241.0.0.1', '0.0.8.239.1.1', '0.0.8.239.1.2', '0.0.8.239.2'] },
  },
  'gatekeeper, direct': {
    procedures: FAST,
    target: { gatekeeperPort: 0 },
    video: 'H264',
    during: present,
    orders: [...RAS, '>bandwidthRequest <bandwidthConfirm'],
    values: { 'h225.callModel': ['0'] },
  },
  'gatekeeper, routed, with a password': {
    procedures: SLOW,
    target: { gatekeeperPort: 0, gatekeeperMode: 'routed', gatekeeperAuth: 'on' },
    orders: [...RAS, ...SLOW_START],
    hasOwnH245: true,
    values: { 'h225.callModel': ['1'], 'h235.algorithmOID': ['0.0.8.235.0.2.6'] },
  },
};

async function record(name: string, callCase: CallCase): Promise<RecordedH323Message[]> {
  const messages: RecordedH323Message[] = [];
  // Media is off, so nothing is sent to the ports that the caller advertises.
  const target = await startTarget({ sip: 'off', h323Port: 0, sipMedia: 'none', sipAnswerDelayMs: 0, ...callCase.target });
  const sockets = {
    tcp: recordingTcp(createNodeTcp(HOST, new ManualClock(0)), name, messages),
    network: recordingUdp(udpNetwork(), name, messages),
  };
  const { stack, terminal, close } = await openTerminal({ procedures: callCase.procedures }, sockets);
  try {
    const auth = callCase.target?.gatekeeperAuth === 'on' ? { user: 'ann', password: 'secret' } : null;
    const registration = target.gatekeeperPort === null ? null : register(terminal, { host: HOST, port: target.gatekeeperPort }, auth);
    await until('the terminal is registered', () => registration?.state() !== 'registering');
    const address = registration === null ? { host: HOST, port: target.h323Port! } : null;
    const watched = dial(terminal, 'echo', address, mediaAt(5000, callCase.audio, callCase.video));
    expect(await watched.event('opened')).toMatchObject({ declined: [] });
    await Promise.all([watched.channel('audio', 'receive'), watched.response('MSD')]);
    await callCase.during?.(watched);
    watched.call.roundTrip();
    await watched.response('round-trip');
    watched.call.hangUp();
    await watched.event('ended');
    await until('the connections are closed', () => stack.gauges().connections === 0);
    registration?.unregister();
    await until('the terminal is unregistered', () => registration?.state() !== 'unregistering');
    return messages;
  } finally {
    await close();
    await target.stop();
  }
}

const INFO = '_ws.col.Info';
const FINDINGS = ['_ws.malformed', '_ws.expert.message'];
const namesOf = ({ fields }: DecodedH323Message): string[] =>
  fields[INFO]!.replace(/\(.*?\)|generic[A-Z]\w+/g, '').match(/\b[a-z]\w+/g) ?? [];

const tshark = needs('tshark');
describe.skipIf(tshark.isMissing)(tshark.title('tshark'), () => {
  let decoded: DecodedH323Message[];

  beforeAll(async () => {
    const recorded = await Promise.all(Object.entries(CALL_CASES).map(([name, callCase]) => record(name, callCase)));
    const peer = { host: '127.0.0.2', port: 1721 };
    const peerMessages = PEER_MESSAGES.values().map(({ layer, hex }) => ({
      story: 'peer',
      layer,
      isSent: false,
      peer,
      bytes: Buffer.from(hex, 'hex'),
    }));
    const truncated: RecordedH323Message = {
      story: 'cut',
      layer: 'h245',
      isSent: false,
      peer,
      bytes: Buffer.from(PEER_MESSAGES.get('olc')!.hex.slice(0, 20), 'hex'),
    };
    const requestedFields = new Set(Object.values(CALL_CASES).flatMap(({ values = {} }) => Object.keys(values)));
    decoded = decodeWithTshark(
      [...recorded.flat(), ...peerMessages, truncated],
      [INFO, 'frame.protocols', ...FINDINGS, ...requestedFields],
    );
  }, 120_000);

  test('decodes every message as H.225.0 or H.245, and flags only the deliberately truncated one', () => {
    const isGood = ({ fields }: DecodedH323Message) =>
      /h2[24]5/.test(fields['frame.protocols']!) && FINDINGS.every((field) => fields[field] === '');
    expect(
      decoded.filter((each) => !isGood(each)).map(({ story: callCase, fields }) => `${callCase}: ${Object.values(fields).join(' ')}`),
    ).toEqual([expect.stringMatching(/^cut: .*:h245/)]);
  });

  test.each(Object.entries(CALL_CASES))('%s', (name, { orders: sequences, hasOwnH245 = false, values = {} }) => {
    const messages = decoded.filter(({ story: callCase }) => callCase === name);
    const sequence = messages.flatMap((message) => namesOf(message).map((word) => `${message.isSent ? '>' : '<'}${word} `)).join('');
    for (const order of [...EVERY_CALL, ...sequences]) expect(sequence).toMatch(new RegExp(`${order.replaceAll(' ', ' .*')} `));
    expect(sequence).not.toMatch(/Reject|NotUnderstood|NotSupported/);
    expect(messages.some(({ layer }) => layer === 'h245')).toBe(hasOwnH245);
    for (const [field, expected] of Object.entries(values)) {
      expect(messages.flatMap(({ fields }) => fields[field]!.split(','))).toEqual(expect.arrayContaining([...expected]));
    }
  });

  test('the peer messages match their names', () => {
    const names = [...PEER_MESSAGES.keys()];
    const lines = decoded
      .filter(({ story: callCase }) => callCase === 'peer')
      .map((message, index) => `${names[index]}: ${namesOf(message).join(' ')}`);
    expect(lines.join('\n')).toMatchInlineSnapshot(`
      "setup: setup
      setup-tunnelled: setup
      setup-fast: setup terminalCapabilitySet masterSlaveDetermination
      proceeding: callProceeding
      proceeding-tunnelled: callProceeding
      connect: connect
      connect-tunnelled: connect terminalCapabilitySet masterSlaveDetermination
      connect-fast: connect terminalCapabilitySet terminalCapabilitySetAck masterSlaveDeterminationAck
      facility-tcs-msd: empty terminalCapabilitySet masterSlaveDetermination
      facility-acks: empty terminalCapabilitySetAck masterSlaveDeterminationAck
      facility-olc: empty openLogicalChannel
      facility-olc-ack: empty openLogicalChannelAck
      facility-round-trip: empty roundTripDelayRequest
      release: releaseComplete
      release-tunnelled: releaseComplete endSessionCommand
      tcs: terminalCapabilitySet
      msd: masterSlaveDetermination
      tcs-ack: terminalCapabilitySetAck
      msd-ack: masterSlaveDeterminationAck
      olc: openLogicalChannel
      olc-ack: openLogicalChannelAck
      end-session: endSessionCommand
      gcf: gatekeeperConfirm
      rcf: registrationConfirm
      acf: admissionConfirm"
    `);
  });
});
