// Tests our stack as caller and callee against independently encoded messages: those of test/golden/h323-peer.txt, in
// the orders in which H323Plus and GnuGk send them. In a script, a bare word sends that message, and `?word` waits
// until our stack has sent such a message.

import { expect, onTestFinished, test } from 'vitest';
import { fromTransport, hexOf } from '../../../../node/protocols/h323/addresses.ts';
import { H323UserInformation } from '../../../../node/protocols/h323/codec/h225.ts';
import { MultimediaSystemControlMessage, OpenLogicalChannel } from '../../../../node/protocols/h323/codec/h245.ts';
import { decodePer } from '../../../../node/protocols/h323/codec/per/codec.ts';
import { decodeQ931 } from '../../../../node/protocols/h323/codec/q931.ts';
import { RasMessage } from '../../../../node/protocols/h323/codec/ras.ts';
import type { H323Address, H323CallEvent, H323IncomingCall, H323TerminalInit, TcpStream } from '../../../../node/protocols/h323/types.ts';
import type { StreamListener } from '../../../../node/protocols/tcp/stream.ts';
import { createTpktReader, frameTpkt, PEER_MESSAGES } from '../../../support/h323/h323-peer.ts';
import { MemoryTcp } from '../../../support/h323/h323-tcp.ts';
import {
  dial,
  FAST,
  HOST,
  mediaAt,
  openTerminal,
  realTimers,
  register,
  SLOW,
  TUNNELLED,
  type Watched,
  watch,
} from '../../../support/h323/target-h323-client.ts';
import { createTargetTestNetwork } from '../../../support/sip/target-sip-harness.ts';
import { until } from '../../../support/until.ts';

const PEER = '127.0.0.2';
const MEDIA = mediaAt(6000, 'PCMA');
const hex16 = (value: number): string => value.toString(16).padStart(4, '0');

function unwrap<Value>(result: { ok: true; value: Value } | { ok: false; failure: unknown }): Value {
  if (!result.ok) throw new Error(JSON.stringify(result.failure));
  return result.value;
}

class ScriptedPeer {
  readonly tcp = new MemoryTcp(realTimers());
  readonly network = createTargetTestNetwork();
  readonly #pipes: { q931?: TcpStream; h245?: TcpStream } = {};
  readonly #received = new Set<string>();
  /** Values for the placeholders in the file. */
  readonly #placeholders = new Map<string, string>();
  #rasPort = 0;

  async listen(layer: 'q931' | 'h245', port: number): Promise<void> {
    await this.tcp.at(PEER).listen(port, (pipe) => {
      this.#pipes[layer] = pipe;
      return this.#reader(layer);
    });
  }

  connect(layer: 'q931' | 'h245', to: H323Address): void {
    this.#pipes[layer] = this.tcp.at(PEER).connect(to, this.#reader(layer));
  }

  async play(script: string): Promise<void> {
    for (const step of script.split(' ')) {
      if (step.startsWith('?')) await until(step, () => this.#hasReceived(step.slice(1)));
      else this.#send(step);
    }
  }

  #send(name: string): void {
    const { layer, hex } = PEER_MESSAGES.get(name)!;
    const bytes = Buffer.from(
      hex.replace(/^0802[19]234|(1d){16}|(cf){16}|abcd|218001/g, (found) => this.#placeholders.get(found.slice(0, 4)) ?? found),
      'hex',
    );
    if (layer === 'ras') this.network.deliver(bytes, this.network.address(PEER, 1719), this.#rasPort);
    else this.#pipes[layer]!.write(frameTpkt(bytes));
  }

  #hasReceived(name: string): boolean {
    for (const { bytes, fromPort } of this.network.sent.splice(0)) {
      const request = unwrap(decodePer(RasMessage, bytes));
      this.#rasPort = fromPort;
      this.#recordReceived(request);
      this.#rememberRequestNumber((request.gatekeeperRequest ?? request.registrationRequest ?? request.admissionRequest)?.requestSeqNum);
    }
    return this.#received.has(name);
  }

  #reader(layer: 'q931' | 'h245'): StreamListener {
    return {
      onOpen() {},
      onEnd() {},
      onBytes: createTpktReader((bytes) => (layer === 'q931' ? this.#onSignal(bytes) : this.#onControl(bytes))),
    };
  }

  #onSignal(bytes: Uint8Array): void {
    const { userUser, callReference } = unwrap(decodeQ931(bytes));
    const { h323MessageBody: body, h245Control = [] } = unwrap(decodePer(H323UserInformation, userUser!)).h323UuPdu;
    this.#recordReceived(body);
    for (const pdu of h245Control) this.#onControl(pdu);
    if (body.connect?.h245Address !== undefined) this.connect('h245', fromTransport(body.connect.h245Address)!);
    if (body.setup === undefined) return;
    const { callIdentifier, conferenceID, fastStart = [] } = body.setup;
    this.#placeholders.set('0802', `0802${hex16(0x8000 | callReference)}`);
    this.#placeholders.set('1d1d', hexOf(callIdentifier!.guid)).set('cfcf', hexOf(conferenceID));
    const offers = fastStart.map((offer) => unwrap(decodePer(OpenLogicalChannel, offer)));
    this.#rememberRequestNumber(offers.find((offer) => offer.reverseLogicalChannelParameters === undefined)?.forwardLogicalChannelNumber);
  }

  #onControl(bytes: Uint8Array): void {
    const { request, response, command } = unwrap(decodePer(MultimediaSystemControlMessage, bytes));
    this.#recordReceived({ ...request, ...response, ...command });
    const sequence = request?.terminalCapabilitySet?.sequenceNumber;
    if (sequence !== undefined) this.#placeholders.set('2180', `2180${hexOf(Uint8Array.of(sequence))}`);
    this.#rememberRequestNumber(request?.openLogicalChannel?.forwardLogicalChannelNumber);
  }

  #recordReceived(choice: object): void {
    for (const name of Object.keys(choice)) this.#received.add(name);
  }

  /** These numbers start at 1, which PER encodes as 0. */
  #rememberRequestNumber(number: number | undefined): void {
    if (number !== undefined) this.#placeholders.set('abcd', hex16(number - 1));
  }
}

async function setUpPeer(init: Partial<H323TerminalInit>) {
  const peer = new ScriptedPeer();
  const counts: string[] = [];
  // This number makes us the master against the peer's number.
  const random = (): number => 0.25;
  const { terminal, close } = await openTerminal(init, {
    tcp: peer.tcp.at(HOST),
    network: peer.network,
    random,
    onCount: (kind) => counts.push(kind),
  });
  onTestFinished(close);
  await Promise.all([peer.listen('q931', 1720), peer.listen('h245', 1721)]);

  async function expectCall({ event, channelNow }: Watched, teardown: string): Promise<void> {
    expect(await event('opened')).toMatchObject({ declined: [] });
    const audio = { codec: { name: 'PCMA' }, payloadType: 8, dtmfPayloadType: 101, rtp: { host: PEER, port: 5000 }, rtcp: { port: 5001 } };
    expect([channelNow('audio', 'send'), channelNow('audio', 'receive')]).toMatchObject([audio, audio]);
    await peer.play(teardown);
    expect(await event('ended')).toMatchObject({ by: 'remote' });
    expect(counts).toEqual([]);
  }
  return { player: peer, terminal, expectCall };
}

const ACKED = '?terminalCapabilitySet ?terminalCapabilitySetAck ?masterSlaveDeterminationAck';
const SEPARATE_H245 = `?masterSlaveDetermination tcs msd ${ACKED} tcs-ack msd-ack olc ?openLogicalChannel olc-ack ?openLogicalChannelAck`;
const IN_TUNNEL = `${ACKED} facility-acks facility-olc ?openLogicalChannel facility-olc-ack ?openLogicalChannelAck`;
const ROUND_TRIP = 'facility-round-trip ?roundTripDelayResponse';

test.each([
  ['slow start', SLOW, `proceeding connect ${SEPARATE_H245}`, 'end-session release'],
  ['all our offers rejected', FAST, `proceeding connect ${SEPARATE_H245}`, 'release'],
  ['tunnelled', TUNNELLED, `proceeding-tunnelled connect-tunnelled ${IN_TUNNEL}`, 'release-tunnelled'],
  [
    'fast connect',
    FAST,
    `proceeding-tunnelled connect-fast ?terminalCapabilitySetAck ?masterSlaveDeterminationAck ${ROUND_TRIP}`,
    'release-tunnelled',
  ],
])('outgoing call: %s', async (_name, procedures, script, teardown) => {
  const { player: peer, terminal, expectCall } = await setUpPeer({ procedures });
  const watched = dial(terminal, 'room', { host: PEER, port: 1720 }, MEDIA);
  await peer.play(`?setup ${script}`);
  await expectCall(watched, teardown);
});

test("outgoing call: through the peer's gatekeeper", async () => {
  const { player: peer, terminal, expectCall } = await setUpPeer({ procedures: SLOW });
  const registration = register(terminal, { host: PEER, port: 1719 });
  await peer.play('?gatekeeperRequest gcf ?registrationRequest rcf');
  await until('we are registered', () => registration.state() === 'registered');
  const watched = dial(terminal, 'room', null, MEDIA);
  await peer.play(`?admissionRequest acf ?setup proceeding connect ${SEPARATE_H245}`);
  await expectCall(watched, 'end-session release ?disengageRequest');
});

test.each([
  ['slow start', `setup ?connect ${SEPARATE_H245}`, 'end-session ?endSessionCommand ?releaseComplete'],
  ['tunnelled', `setup-tunnelled ?connect facility-tcs-msd ${IN_TUNNEL}`, 'release-tunnelled'],
  ['fast connect', `setup-fast ?connect ${ACKED} facility-acks ${ROUND_TRIP}`, 'release-tunnelled'],
])('incoming call: %s', async (_name, script, teardown) => {
  const events: H323CallEvent[] = [];
  const incoming = Promise.withResolvers<H323IncomingCall>();
  const {
    player: peer,
    terminal,
    expectCall,
  } = await setUpPeer({
    onCall(call) {
      call.listen((event) => events.push(event));
      call.accept(MEDIA);
      call.answer();
      incoming.resolve(call);
    },
  });
  peer.connect('q931', terminal.address!);
  await peer.play(script);
  const call = await incoming.promise;
  expect([call.from, call.id]).toEqual([[{ kind: 'name', text: 'room' }], '1d'.repeat(16)]);
  await expectCall(watch(call, events), teardown);
});
