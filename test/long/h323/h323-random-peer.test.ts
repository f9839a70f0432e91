// Fuzzes complete calls and registrations with a peer that sends random valid messages. They are drawn from the ASN.1
// tables, with numbers and identifiers that often match, so that they pass the first check. Nothing may throw, contact
// an address that was not admitted, or leak.

import { expect, it } from 'vitest';
import { createRng, type Rng } from '../../../node/base/rng.ts';
import { toTransport } from '../../../node/protocols/h323/addresses.ts';
import { H323UuPdu } from '../../../node/protocols/h323/codec/h225.ts';
import { TransportAddress } from '../../../node/protocols/h323/codec/h225-common.ts';
import { MultimediaSystemControlMessage, OpenLogicalChannel } from '../../../node/protocols/h323/codec/h245.ts';
import { LogicalChannelNumber } from '../../../node/protocols/h323/codec/h245-common.ts';
import { choiceName, encodePer } from '../../../node/protocols/h323/codec/per/codec.ts';
import type { AsnType } from '../../../node/protocols/h323/codec/per/schema.ts';
import { Q931_TYPE } from '../../../node/protocols/h323/codec/q931.ts';
import { RasMessage } from '../../../node/protocols/h323/codec/ras.ts';
import { rasCommonFields } from '../../../node/protocols/h323/codec/ras-messages.ts';
import { OIDS } from '../../../node/protocols/h323/control/formats.ts';
import { writeAddress } from '../../../node/protocols/h323/control/proposal.ts';
import { deliver, H245Side } from '../../support/h323/h245-side.ts';
import { CALLEE, DISALLOWED_ADDRESS, H323StackHarness } from '../../support/h323/h323-stack-harness.ts';
import { type FieldPath, oneOf, pathsOf, randomValue } from '../../support/h323/per-values.ts';
import { DISALLOWED_PORT, guid, HOST, RAS_PORT, RasHarness } from '../../support/h323/ras-harness.ts';

const SEEDS = Array.from({ length: 600 }, (_, seed) => seed);
const STEPS = 40;
const ACTIONS = ['setContent', 'setHeld', 'roundTrip'] as const;
const CONTROL_PATHS = pathsOf(MultimediaSystemControlMessage);
const CODEC_PATHS = [
  ['audioData', 'g711Alaw64k'],
  ['audioData', 'genericAudioCapability'],
  ['videoData', 'h263VideoCapability'],
  ['videoData', 'genericVideoCapability'],
  ['videoData', 'extendedVideoCapability', 'videoCapabilityExtension'],
];

/** `plausibleValues` returns candidate values for a field, one of which is usually chosen. */
function draw<Value>(
  rng: Rng,
  type: AsnType<Value>,
  plausibleValues: (name: string, type: AsnType) => readonly unknown[],
  path: FieldPath = [],
): Value {
  const given = (name: string, member: AsnType): unknown => {
    const values = rng.below(8) === 0 ? [] : plausibleValues(name, member);
    return values.length > 0 ? oneOf(rng, values) : undefined;
  };
  return randomValue(type, { rng, given }, path) as Value;
}

function plausibleControlValues(name: string, { shape }: AsnType): readonly unknown[] {
  if (shape === LogicalChannelNumber.shape) return [1, 2, 101, 102, 1101, 2101];
  if (name === 'sequenceNumber' || name === 'subMessageIdentifier') return [1, 2, 3, 4, 5];
  if (name === 'messageIdentifier') return [{ standard: OIDS.h239Message }];
  if (name === 'capabilityIdentifier') return [OIDS.h264, OIDS.g7221, OIDS.opus, OIDS.h239Video].map((standard) => ({ standard }));
  if (name === 'parameterIdentifier') return [1, 41, 42, 43, 44, 126].map((standard) => ({ standard }));
  return name === 'mediaChannel' || name === 'mediaControlChannel' ? [1, 65_535].map((port) => writeAddress({ ...CALLEE, port })) : [];
}

function randomChannel(rng: Rng): OpenLogicalChannel {
  const forward = 'forwardLogicalChannelParameters';
  const drawAlong = (...path: FieldPath) => draw(rng, OpenLogicalChannel, plausibleControlValues, [forward, ...path]);
  const pdu = drawAlong('multiplexParameters', 'h2250LogicalChannelParameters', oneOf(rng, ['mediaChannel', 'mediaControlChannel']));
  const oneDirection = { ...pdu[forward], dataType: drawAlong('dataType', ...oneOf(rng, CODEC_PATHS))[forward].dataType };
  if (rng.below(2) === 0) return { ...pdu, [forward]: oneDirection };
  return { ...pdu, [forward]: { ...oneDirection, dataType: { nullData: null } }, reverseLogicalChannelParameters: oneDirection };
}

const randomOffers = (rng: Rng): Uint8Array[] =>
  Array.from({ length: rng.below(6) }, () => encodePer(OpenLogicalChannel, randomChannel(rng)));

function randomControlMessage(rng: Rng): Uint8Array {
  const type = MultimediaSystemControlMessage;
  if (rng.below(8) === 0) return encodePer(type, { request: { openLogicalChannel: randomChannel(rng) } });
  return encodePer(type, draw(rng, type, plausibleControlValues, rng.below(2) === 0 ? [] : oneOf(rng, CONTROL_PATHS)));
}

it.each(SEEDS)('an H.245 session ends at most once, and never waits forever (seed %i)', (seed) => {
  const rng = createRng(seed);
  const init = { audio: ['G7221', 'opus', 'PCMA'], video: ['H264', 'H263'], content: ['H264', 'H263'], random: rng.float };
  const [side, other] = [new H245Side(init), new H245Side(init)];
  side.control[oneOf(rng, ['answerFastConnect', 'applyFastConnectAnswer'] as const)](randomOffers(rng));
  deliver(side.begin(), other.begin(), rng, rng.below(20));
  for (let step = 0; step < STEPS; step++) {
    side.control.receive(randomControlMessage(rng));
    if (rng.below(4) === 0) side.control[oneOf(rng, ACTIONS)](rng.below(2) === 0);
    deliver(side, other, rng, rng.below(6));
  }
  deliver(side, other, rng);
  expect([...side.outbox, ...other.outbox]).toEqual([]);
  for (let count = 0; count < 4; count++) side.wait();
  expect([side.control.dueMs(), ...side.ends.slice(1)]).toEqual([Infinity]);
});

it.each(SEEDS)('a call reports its end last and once, and dials no unadmitted address (seed %i)', async (seed) => {
  const rng = createRng(seed);
  const harness = new H323StackHarness();
  const randomProcedures = () => ['fast', 'tunnel', 'early'].filter(() => rng.below(3) > 0).join(' ');
  const plausibleValues = (name: string, { shape }: AsnType): readonly unknown[] => {
    if (name === 'fastStart') return [randomOffers(rng)];
    if (name === 'h245Control' || name === 'parallelH245Control') return [[randomControlMessage(rng), randomControlMessage(rng)]];
    return shape === TransportAddress.shape ? [{ ...CALLEE, port: 40_001 }, DISALLOWED_ADDRESS].map(toTransport) : [];
  };
  harness.edit(
    (pdu) =>
      rng.below(4) === 0 && Object.assign(pdu, draw(rng, H323UuPdu, plausibleValues, ['h323MessageBody', choiceName(pdu.h323MessageBody)])),
  );
  await harness.callee(randomProcedures(), (call) => call[oneOf(rng, ['ring', 'answer'] as const)]());
  const sides = [await harness.call(randomProcedures()), ...harness.incoming];
  for (let step = 0; step < STEPS / 4; step++) {
    harness.sendFromCallee({ type: oneOf(rng, Object.values(Q931_TYPE)), pdu: draw(rng, H323UuPdu, plausibleValues) });
    oneOf(rng, sides).call[oneOf(rng, ACTIONS)](rng.below(2) === 0);
    await harness.clock.advance(oneOf(rng, [1, 5, 4000]));
  }
  sides[0]?.call.hangUp();
  await harness.clock.advance(6000);
  await harness.close();
  for (const { events } of sides) expect(events.filter(({ kind }) => kind === 'ended' || kind === 'failed')).toEqual([events.at(-1)]);
  expect(harness.tcp.dialed).not.toContainEqual(DISALLOWED_ADDRESS);
});

it.each(SEEDS)('a registration sends to no unadmitted address, and leaks no call (seed %i)', async (seed) => {
  const rng = createRng(seed);
  const harness = new RasHarness();
  const disallowedPackets: Uint8Array[] = [];
  await harness.network.open({ host: HOST, port: DISALLOWED_PORT, onPacket: (bytes) => disallowedPackets.push(bytes) });
  const auth = oneOf(rng, [null, { user: 'ann', password: 'secret' }]);
  const { client, hear, call } = await harness.terminal('ann', { auth, isDiscovering: rng.below(2) === 0 });
  const calls = [await call('room')];
  for (let step = 0; step < STEPS; step++) {
    const last = harness.packets.findLast(({ message }) => /^(?!info|location).*Request$/.test(choiceName(message)))!.message;
    const plausibleValues = (name: string, { shape }: AsnType): readonly unknown[] => {
      if (name === 'requestSeqNum') return [rasCommonFields(last).requestSeqNum];
      if (name === 'guid') return [guid(calls.length)];
      return shape === TransportAddress.shape ? [RAS_PORT, RAS_PORT, DISALLOWED_PORT].map((port) => toTransport({ host: HOST, port })) : [];
    };
    const responsePaths = ['Confirm', 'Confirm', 'Reject'].map((suffix) => [choiceName(last).replace('Request', suffix)]);
    await hear(draw(rng, RasMessage, plausibleValues, oneOf(rng, [...responsePaths, [], []])));
    const action = rng.below(8);
    if (action === 0) client.refresh();
    else if (action === 1) calls.push(await call('room', { direction: oneOf(rng, ['in', 'out'] as const) }));
    else if (action === 2) oneOf(rng, calls).admission.requestBandwidth(1e6);
    else if (action === 3) await harness.clock.advance(2000);
  }
  for (const { admission } of calls) admission.disengage();
  client.unregister();
  await harness.clock.advance(200_000);
  expect([client.state(), ...client.admissions, ...disallowedPackets]).toEqual(['unregistered']);
});
