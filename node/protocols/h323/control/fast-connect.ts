// Fast Connect (H.323, 8.1.7). The caller proposes each codec in each direction, and the callee returns one channel per
// direction with its addresses filled in. The callee follows the caller's order and prefers a codec that is offered
// both ways. Content is never proposed, because it needs the presentation token first.

import { OpenLogicalChannel } from '../codec/h245-channels.ts';
import { decodePer, encodePer } from '../codec/per/codec.ts';
import { commonFormat, type H245Format, isSameCodec, payloadTypeOf } from './formats.ts';
import type { IncomingChannels } from './incoming-channels.ts';
import type { OutgoingChannel } from './outgoing-channel.ts';
import { type ChannelProposal, readProposal, rtcpAddressFor, SESSION_IDS, writeProposal } from './proposal.ts';
import type { H245Context } from './session-context.ts';
import type { H323LocalMedia } from './types.ts';

/** Further proposals are ignored. */
const PROPOSALS_MAX = 128;
const offersByMedia = new WeakMap<H323LocalMedia, readonly Uint8Array[]>();

const encode = (proposal: ChannelProposal): Uint8Array => encodePer(OpenLogicalChannel, writeProposal(proposal));

function decodeAll(context: H245Context, items: readonly Uint8Array[]): ChannelProposal[] {
  const proposals: ChannelProposal[] = [];
  for (const item of items.slice(0, PROPOSALS_MAX)) {
    const decoded = decodePer(OpenLogicalChannel, item);
    if (!decoded.ok) context.owner.core.count('h245-malformed');
    const proposal = decoded.ok ? readProposal(decoded.value, context.localCapabilities.formats) : null;
    if (proposal !== null && proposal.format.kind !== 'content') proposals.push(proposal);
  }
  return proposals;
}

const toSendFormat = (context: H245Context, theirs: H245Format): H245Format =>
  commonFormat(context.localCapabilities.formats.find((ours) => isSameCodec(ours, theirs))!, theirs);

/** Some peers signal their RTCP port in only one direction. */
const rtcpOf = (inbound: ChannelProposal | undefined, outbound: ChannelProposal | undefined) =>
  inbound?.rtcp ?? outbound?.rtcp ?? (outbound?.rtp && rtcpAddressFor(outbound.rtp));

export function offerFastConnect({ init: { media }, localCapabilities }: H245Context): Uint8Array[] {
  let offers = offersByMedia.get(media);
  if (offers === undefined) {
    offers = localCapabilities.formats.flatMap((format, index) => {
      if (format.kind === 'content') return [];
      const { rtp, rtcp } = media[format.kind]!;
      const commonFields = {
        format,
        sessionId: SESSION_IDS[format.kind],
        payloadType: payloadTypeOf(format.codec),
        isNonInterleaved: true,
        rtcp,
      };
      return [
        encode({ number: 2 * index + 1, isReverse: true, rtp, ...commonFields }),
        encode({ number: 2 * index + 2, isReverse: false, rtp: null, ...commonFields }),
      ];
    });
    offersByMedia.set(media, offers);
  }
  return [...offers];
}

export function answerFastConnect(
  context: H245Context,
  senders: readonly OutgoingChannel[],
  receivers: IncomingChannels,
  items: readonly Uint8Array[],
): Uint8Array[] {
  const offers = decodeAll(context, items);
  const answers: Uint8Array[] = [];
  for (const sender of senders) {
    const local = context.init.media[sender.kind]!;
    const inbounds = offers.filter(({ format, isReverse }) => format.kind === sender.kind && !isReverse);
    const outbounds = offers.filter(({ format, isReverse, rtp }) => format.kind === sender.kind && isReverse && rtp !== null);
    const outbound = outbounds.find((offer) => inbounds.some(({ format }) => format.codec === offer.format.codec)) ?? outbounds[0];
    const inbound = inbounds.find(({ format }) => format.codec === outbound?.format.codec) ?? inbounds[0];
    const rtcp = rtcpOf(inbound, outbound);
    if (outbound?.rtp) {
      const proposal = { ...outbound, number: sender.nextNumber(), format: toSendFormat(context, outbound.format), rtp: outbound.rtp };
      sender.adopt(proposal);
      answers.push(encode({ ...proposal, rtp: null, rtcp: local.rtcp }));
    }
    if (inbound && rtcp) {
      const sessionId = receivers.add(inbound, rtcp);
      answers.push(encode({ ...inbound, sessionId, rtp: local.rtp, rtcp: local.rtcp }));
    }
  }
  return answers;
}

export function applyFastConnectAnswer(
  context: H245Context,
  senders: readonly OutgoingChannel[],
  receivers: IncomingChannels,
  items: readonly Uint8Array[],
): void {
  const answers = decodeAll(context, items);
  for (const sender of senders) {
    const outbound = answers.find(({ format, isReverse }) => format.kind === sender.kind && !isReverse);
    const inbound = answers.find(({ format, isReverse }) => format.kind === sender.kind && isReverse);
    const rtcp = rtcpOf(inbound, outbound);
    if (outbound?.rtp && sender.proposal === null)
      sender.adopt({ ...outbound, format: toSendFormat(context, outbound.format), rtp: outbound.rtp });
    if (inbound && rtcp && receivers.newestOf(sender.kind) === undefined) receivers.add(inbound, rtcp);
  }
}
