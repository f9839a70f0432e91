// Opens, changes and closes the RTP streams of a call according to offer and answer, and writes the local session
// description. offer-answer.ts negotiates codecs and directions.

import { type MediaDescription, parseSdp, type SessionDescription, writeSdp } from '../../protocols/media/sdp/sdp.ts';
import { parseMediaType } from '../../protocols/sip/codec/headers.ts';
import { headerOf, type SipRequest } from '../../protocols/sip/codec/message.ts';
import type { MediaHub } from '../calls/media.ts';
import type { StreamOwner, StreamPlan, TargetMediaStream } from '../calls/media-stream.ts';
import { incrementCount } from '../counters.ts';
import type { SipBridge } from './bridge.ts';
import { applyAnswerToLine, type BridgeMediaLine } from './offer-answer.ts';

/** Returns the session description of a request, null if it has none, or 400 if it is malformed. */
export function sessionOf(bridge: SipBridge, request: SipRequest): SessionDescription | null | 400 {
  const type = parseMediaType(headerOf(request, 'content-type') ?? '')?.type;
  if (request.body.length === 0 || type !== 'application/sdp') return null;
  const parsed = parseSdp(Buffer.from(request.body).toString('utf8'));
  if (parsed.ok) return parsed.description;
  incrementCount(bridge.service.counters.sip.malformed, `sdp-${parsed.failure.kind}`);
  return 400;
}

export class RtpCallMedia {
  /** As in the last local description. */
  lines: { readonly media: MediaDescription; stream: TargetMediaStream | null }[] = [];
  readonly owner: StreamOwner;
  readonly #hub: MediaHub;
  readonly #host: string;
  readonly #sessionId: string;
  #state: 'outside' | 'joined' | 'closed' = 'outside';
  /** The last local description, without its version. */
  #text = '';
  #version = 0;

  constructor(hub: MediaHub, owner: StreamOwner, host: string, sessionId: number) {
    this.owner = owner;
    this.#hub = hub;
    this.#host = host;
    this.#sessionId = String(sessionId);
  }

  plans(): (StreamPlan | null)[] {
    return this.lines.map(({ stream }) => stream?.plan ?? null);
  }

  /** Opens and updates the streams for these lines. Returns the reason for a failure, or null. */
  async apply(lines: readonly BridgeMediaLine[]): Promise<string | null> {
    let problem: string | null = null;
    for (const [index, { plan, media }] of lines.entries()) {
      const existing = this.lines[index]?.stream ?? null;
      let stream: TargetMediaStream | null = null;
      try {
        if (plan !== null) stream = await this.#streamFor(plan, existing);
        else if (existing !== null) this.#hub.close(existing);
        if (plan !== null && stream === null) problem = 'every media port has a stream from that address';
      } catch (error) {
        problem = (error as Error).message;
      }
      this.lines[index] = { media: { ...media, host: this.#host, port: stream?.pair?.rtp.local.port ?? 0 }, stream };
    }
    return problem;
  }

  /** Applies the answer that an ACK carries. Returns false if no stream remains. */
  applyAnswer(answer: SessionDescription): boolean {
    if (answer.media.length !== this.lines.length) return false;
    for (const [index, line] of this.lines.entries()) {
      const { stream } = line;
      if (stream === null) continue;
      const plan = applyAnswerToLine(line.media, answer.media[index]!, stream.plan.remote === null ? null : stream.plan);
      if (plan !== null && this.#hub.change(stream, plan)) continue;
      this.#hub.close(stream);
      line.stream = null;
    }
    return this.lines.some(({ stream }) => stream !== null);
  }

  /** Returns the local session description, and increments its version if it has changed (RFC 3264, 8). */
  describe(): string {
    const session = { originUser: '-', sessionId: this.#sessionId, host: this.#host, media: this.lines.map(({ media }) => media) };
    const write = (version: number): string => writeSdp({ ...session, sessionVersion: String(version) });
    const text = write(0);
    if (text !== this.#text) this.#version += 1;
    this.#text = text;
    return write(this.#version);
  }

  join(): void {
    this.#state = 'joined';
    for (const { stream } of this.lines) if (stream !== null) this.#hub.join(stream);
  }

  close(): void {
    this.#state = 'closed';
    for (const { stream } of this.lines) if (stream !== null) this.#hub.close(stream);
  }

  async #streamFor(plan: StreamPlan, previous: TargetMediaStream | null): Promise<TargetMediaStream | null> {
    const hub = this.#hub;
    if (previous?.plan.kind === plan.kind && hub.change(previous, plan)) return previous;
    const stream = await hub.open(plan, this.owner);
    if (previous !== null) hub.close(previous);
    if (stream !== null && this.#state === 'closed') hub.close(stream);
    if (stream !== null && this.#state === 'joined') hub.join(stream);
    return stream;
  }
}
