// Opens, changes and closes the streams of a call according to offer and answer, and writes the local session
// description. offer-answer.ts negotiates codecs and directions.

import { parseSdp, type SessionDescription, writeSdp } from '../../protocols/media/sdp/sdp.ts';
import { parseMediaType } from '../../protocols/sip/codec/headers.ts';
import { headerOf, type SipRequest } from '../../protocols/sip/codec/message.ts';
import type { StreamPlan, TargetMediaStream } from '../calls/media-stream.ts';
import { incrementCount } from '../counters.ts';
import type { SipBridge } from './bridge.ts';
import type { CallLine, SipBridgeCall } from './call.ts';
import { answerLines, applyAnswerToLine, type BridgeMediaLine, bridgeOfferLine } from './offer-answer.ts';

/** Returns the session description of a request, `none` if it has none, or 400 if it is malformed. */
export function sessionOf(bridge: SipBridge, request: SipRequest): SessionDescription | 'none' | 400 {
  const type = parseMediaType(headerOf(request, 'content-type') ?? '')?.type;
  if (request.body.length === 0 || type !== 'application/sdp') return 'none';
  const parsed = parseSdp(Buffer.from(request.body).toString('utf8'));
  if (parsed.ok) return parsed.description;
  incrementCount(bridge.service.counters.sip.malformed, `sdp-${parsed.failure.kind}`);
  return 400;
}

const plansOf = (call: SipBridgeCall): (StreamPlan | null)[] => call.lines.map(({ stream }) => stream?.plan ?? null);

/** Returns the media lines that answer an offer, or a new offer if `offer` is null. Returns null if no line is acceptable. */
export function bridgeMediaLines(call: SipBridgeCall | null, offer: SessionDescription | null): BridgeMediaLine[] | null {
  if (offer === null) return [bridgeOfferLine()];
  const lines = answerLines(offer, call === null ? [] : plansOf(call));
  return lines.some(({ plan }) => plan !== null) ? lines : null;
}

async function streamFor(
  bridge: SipBridge,
  call: SipBridgeCall,
  plan: StreamPlan,
  previous: TargetMediaStream | null,
): Promise<TargetMediaStream | null> {
  const { media } = bridge;
  if (previous !== null && previous.plan.kind === plan.kind && media.change(previous, plan)) return previous;
  const stats = bridge.service.counters.sip;
  const stream = await media.open(plan, { meetingId: call.meetingId, stats, onDigit: (digit) => call.seat.receiveDigit(digit) });
  if (previous !== null) media.close(previous);
  if (stream === null) return null;
  if (call.state === 'ended') {
    media.close(stream);
    return null;
  }
  if (call.state === 'answered' && call.seat.participantId !== null) media.join(stream);
  return stream;
}

/** Opens and updates the streams for these lines. Returns the reason for a failure, or null. Opened streams are closed with the call. */
export async function applyLines(bridge: SipBridge, call: SipBridgeCall, lines: readonly BridgeMediaLine[]): Promise<string | null> {
  const previous = call.lines;
  const applied: CallLine[] = [];
  let problem: string | null = null;
  for (const [index, { plan, media }] of lines.entries()) {
    const existing = previous[index]?.stream ?? null;
    let stream: TargetMediaStream | null = null;
    if (plan === null && existing !== null) bridge.media.close(existing);
    else if (plan !== null) {
      try {
        stream = await streamFor(bridge, call, plan, existing);
        if (stream === null) problem = 'every media port has a stream from that address';
      } catch (error) {
        problem = (error as Error).message;
      }
    }
    applied.push({ media: { ...media, host: call.invite.from.localHost, port: stream?.pair?.rtp.local.port ?? 0 }, stream });
    call.lines = [...applied, ...previous.slice(index + 1)];
  }
  return problem;
}

/** Applies the answer that an ACK carries. Returns false if no stream remains. */
export function applyCallerAnswer(bridge: SipBridge, call: SipBridgeCall, answer: SessionDescription): boolean {
  if (answer.media.length !== call.lines.length) return false;
  for (const [index, line] of call.lines.entries()) {
    const { stream } = line;
    if (stream === null) continue;
    const plan = applyAnswerToLine(line.media, answer.media[index]!, stream.plan.remote === null ? null : stream.plan);
    if (plan !== null && bridge.media.change(stream, plan)) continue;
    bridge.media.close(stream);
    line.stream = null;
  }
  return call.lines.some(({ stream }) => stream !== null);
}

/** Returns the local session description, and increments its version if it has changed (RFC 3264, 8). */
export function describeCall(call: SipBridgeCall): string {
  if (call.webrtc !== null) return call.webrtc.describe();
  const media = call.lines.map((line) => line.media);
  const session = { originUser: '-', sessionId: String(call.sdp.sessionId), host: call.invite.from.localHost, media };
  const write = (version: number): string => writeSdp({ ...session, sessionVersion: String(version) });
  const text = write(0);
  if (text !== call.sdp.text) {
    call.sdp.text = text;
    call.sdp.version += 1;
  }
  return write(call.sdp.version);
}
