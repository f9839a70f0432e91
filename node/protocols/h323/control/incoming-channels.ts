// Tracks the incoming logical channels. Any supported codec is accepted at any time, so no conflict can arise. If
// several channels of one kind are open, the newest applies, because a peer may open the next before closing the last.

import type { H323Address } from '../addresses.ts';
import type { OpenLogicalChannel, OpenLogicalChannelReject } from '../codec/h245-channels.ts';
import { EVENTS_PAYLOAD_TYPE } from './formats.ts';
import { type ChannelProposal, readProposal, rtpAddressFor, SESSION_IDS, writeAddress } from './proposal.ts';
import type { H245Context } from './session-context.ts';
import type { ChannelKind, LogicalChannel } from './types.ts';

interface IncomingChannel {
  readonly number: number;
  readonly sessionId: number;
  readonly channel: LogicalChannel;
}

/** Three media kinds with a replacement each, plus two spare. */
const OPEN_MAX = 8;
/** Maximum number of consecutive rejections. */
const REJECTED_MAX = 64;

export class IncomingChannels {
  readonly #link: H245Context;
  #open: readonly IncomingChannel[] = [];
  #rejectedCount = 0;

  constructor(link: H245Context) {
    this.#link = link;
  }

  of(kind: ChannelKind): IncomingChannel | undefined {
    return this.#open.findLast(({ channel }) => channel.kind === kind);
  }

  /** Adds a channel and returns its session ID. */
  add({ number, format: { kind, codec, size }, payloadType, sessionId: requestedId }: ChannelProposal, rtcp: H323Address): number {
    const ptimeMs = kind === 'audio' ? size : null;
    // Accepts telephone events even if they were not offered, because gateways send DTMF as they are configured to.
    const dtmfPayloadType = kind === 'audio' && payloadType !== EVENTS_PAYLOAD_TYPE ? EVENTS_PAYLOAD_TYPE : null;
    const channel: LogicalChannel = {
      kind,
      direction: 'receive',
      codec,
      payloadType,
      ptimeMs,
      dtmfPayloadType,
      rtp: rtpAddressFor(rtcp),
      rtcp,
    };
    const sessionId = requestedId || SESSION_IDS[kind];
    this.#open = this.#open.filter((one) => one.number !== number).concat({ number, sessionId, channel });
    if (this.#open.length > OPEN_MAX) this.#link.endWith('too-many-channels', `the peer opened more than ${OPEN_MAX} channels`);
    this.#link.emitChannels();
    return sessionId;
  }

  onOpen(pdu: OpenLogicalChannel): void {
    const { forwardLogicalChannelNumber } = pdu;
    const proposal = readProposal(pdu, this.#link.localCapabilities.formats);
    if (proposal === null || proposal.isReverse) return this.#reject(forwardLogicalChannelNumber, { dataTypeNotSupported: null });
    if (proposal.rtcp === null) return this.#reject(forwardLogicalChannelNumber, { unspecified: null });
    this.#rejectedCount = 0;
    const { rtp, rtcp } = this.#link.init.media[proposal.format.kind]!;
    const sessionID = this.add(proposal, proposal.rtcp);
    const parameters = { sessionID, mediaChannel: writeAddress(rtp), mediaControlChannel: writeAddress(rtcp), flowControlToZero: false };
    const forwardMultiplexAckParameters = { h2250LogicalChannelAckParameters: parameters };
    this.#link.send({ response: { openLogicalChannelAck: { forwardLogicalChannelNumber, forwardMultiplexAckParameters } } });
  }

  onClose(number: number): void {
    const rest = this.#open.filter((one) => one.number !== number);
    if (rest.length < this.#open.length) this.#link.emitChannels();
    this.#open = rest;
    this.#link.send({ response: { closeLogicalChannelAck: { forwardLogicalChannelNumber: number } } });
  }

  #reject(forwardLogicalChannelNumber: number, cause: OpenLogicalChannelReject['cause']): void {
    this.#link.send({ response: { openLogicalChannelReject: { forwardLogicalChannelNumber, cause } } });
    if (++this.#rejectedCount === REJECTED_MAX) {
      this.#link.endWith('too-many-channels', `the peer tried to open ${REJECTED_MAX} consecutive channels that were not offered`);
    }
  }
}
