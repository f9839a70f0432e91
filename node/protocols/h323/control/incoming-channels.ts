// Tracks the incoming logical channels. Any supported codec is accepted at any time, so no conflict can arise. If
// several channels of one kind are open, the newest applies, because a peer may open the next before closing the last.

import type { H323Address } from '../addresses.ts';
import type { OpenLogicalChannel, OpenLogicalChannelReject } from '../codec/h245-channels.ts';
import { describeDataType, EVENTS_PAYLOAD_TYPE } from './formats.ts';
import { type ChannelProposal, readProposal, rtpAddressFor, SESSION_IDS, writeAddress } from './proposal.ts';
import type { H245Context } from './session-context.ts';
import type { ChannelKind, LogicalChannel } from './types.ts';

interface IncomingChannel {
  readonly number: number;
  readonly sessionId: number;
  readonly channel: LogicalChannel;
}

/** Three media kinds with a replacement each, plus two spare. */
const OPEN_CHANNELS_MAX = 8;
/** Maximum number of consecutive rejections. */
const REJECTIONS_MAX = 64;

export class IncomingChannels {
  readonly #context: H245Context;
  #openChannels: readonly IncomingChannel[] = [];
  #rejectedCount = 0;

  constructor(context: H245Context) {
    this.#context = context;
  }

  newestOf(kind: ChannelKind): IncomingChannel | undefined {
    return this.#openChannels.findLast(({ channel }) => channel.kind === kind);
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
    this.#openChannels = this.#openChannels.filter((entry) => entry.number !== number).concat({ number, sessionId, channel });
    if (this.#openChannels.length > OPEN_CHANNELS_MAX)
      this.#context.endWith('too-many-channels', `the peer opened more than ${OPEN_CHANNELS_MAX} channels`);
    this.#context.emitChannels();
    return sessionId;
  }

  onOpen(pdu: OpenLogicalChannel): void {
    const { forwardLogicalChannelNumber } = pdu;
    const proposal = readProposal(pdu, this.#context.localCapabilities.formats);
    if (proposal === null || proposal.isReverse) return this.#reject(pdu, { dataTypeNotSupported: null });
    if (proposal.rtcp === null) return this.#reject(pdu, { unspecified: null });
    this.#rejectedCount = 0;
    const { rtp, rtcp } = this.#context.init.media[proposal.format.kind]!;
    const sessionID = this.add(proposal, proposal.rtcp);
    const parameters = { sessionID, mediaChannel: writeAddress(rtp), mediaControlChannel: writeAddress(rtcp), flowControlToZero: false };
    const forwardMultiplexAckParameters = { h2250LogicalChannelAckParameters: parameters };
    this.#context.send({ response: { openLogicalChannelAck: { forwardLogicalChannelNumber, forwardMultiplexAckParameters } } });
  }

  onClose(number: number): void {
    const remaining = this.#openChannels.filter((entry) => entry.number !== number);
    if (remaining.length < this.#openChannels.length) this.#context.emitChannels();
    this.#openChannels = remaining;
    this.#context.send({ response: { closeLogicalChannelAck: { forwardLogicalChannelNumber: number } } });
  }

  #reject(pdu: OpenLogicalChannel, cause: OpenLogicalChannelReject['cause']): void {
    const { forwardLogicalChannelNumber, forwardLogicalChannelParameters } = pdu;
    const proposed = describeDataType(forwardLogicalChannelParameters.dataType);
    if (proposed !== null) this.#context.emit({ kind: 'channel-rejected', ...proposed });
    this.#context.send({ response: { openLogicalChannelReject: { forwardLogicalChannelNumber, cause } } });
    if (++this.#rejectedCount === REJECTIONS_MAX) {
      this.#context.endWith('too-many-channels', `the peer tried to open ${REJECTIONS_MAX} consecutive channels that were not offered`);
    }
  }
}
