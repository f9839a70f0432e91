// What is offered and answered in SDP for one call, and the streams that come of it. Negotiation is RFC 3264 on plain
// data (wire/sdp-negotiate.ts); this file keeps what was said last and hands over what was agreed on.

import type { Rng } from '../../base/rng.ts';
import { addressOf, type MediaGroup, type MediaPorts } from '../../calls/media-group.ts';
import { type Caller, CallStreams } from '../../calls/streams.ts';
import type { SrtpKey } from '../../media/engine-types.ts';
import { parseSdp, type SessionDescription, writeSdp } from '../../wire/sdp.ts';
import { type AgreedMedia, answerOffer, applyAnswer } from '../../wire/sdp-negotiate.ts';
import { held, type LocalMedia, type LocalSession, makeOffer, receives, sends } from '../../wire/sdp-offer.ts';

const KEY_BYTES = 30;

function randomKey(rng: Rng): SrtpKey {
  const keyAndSalt = Uint8Array.from({ length: KEY_BYTES }, () => rng.below(256));
  return { suite: 'AES_CM_128_HMAC_SHA1_80', keyAndSalt };
}

export interface SdpMediaInit {
  readonly group: MediaGroup;
  readonly ports: MediaPorts;
  readonly caller: Caller;
  readonly isMuxed: boolean;
  readonly isSecure: boolean;
}

/** Why we cannot talk with somebody: one word, and what it was. */
export interface MediaRefusal {
  readonly reason: string;
  readonly detail: string;
}

export type MediaAnswer = { readonly ok: true; readonly sdp: string } | ({ readonly ok: false } & MediaRefusal);

/** Addresses, codecs and profiles, without what else a description says. */
const refusal = (reason: string, sdp: string): MediaRefusal => ({
  reason,
  detail: `the peer wants ${(sdp.match(/^[cm]=.*/gm) ?? [sdp.slice(0, 100)]).join(' ').slice(0, 300)}`,
});

export class SdpMedia {
  readonly streams: CallStreams;
  readonly addressOf: (name: string) => Promise<string>;
  readonly #local: LocalSession;
  /** Kinds of media that we offered and the peer does not want, each with its reason. */
  declined: readonly string[] = [];
  /** The description that we sent last. */
  #said: SessionDescription | undefined;

  constructor({ group, ports, caller, isMuxed, isSecure }: SdpMediaInit) {
    const { rng } = caller;
    this.streams = new CallStreams(group, ports, caller);
    this.addressOf = addressOf;
    const { cname, ssrcs } = this.streams;
    const media: LocalMedia[] = [];
    for (const kind of ['audio', 'video'] as const) {
      const codecs = group[kind]?.codecs;
      const port = ports[kind];
      if (codecs === undefined || port === null) continue;
      media.push({
        kind,
        codecs,
        port: port.rtp.port,
        // Told also where it is multiplexed: a peer that does not multiplex then still sends RTCP to the port that is
        // there (RFC 5761, 5.1.1).
        rtcpPort: port.rtcp.port,
        isMuxed,
        direction: 'sendrecv',
        ssrc: ssrcs[kind],
        cname,
        srtp: isSecure ? randomKey(rng) : null,
        dtmf: kind === 'audio',
      });
    }
    this.#local = { sessionId: String(rng.uint32()), host: group.host, media };
  }

  /** What we have now, with every line held while the streams are. */
  #session(): LocalSession {
    return this.streams.isHeld ? held(this.#local) : this.#local;
  }

  /** Our offer, first or again. */
  offer(): string {
    this.#said = makeOffer(this.#session(), this.#said);
    return writeSdp(this.#said);
  }

  /** Null when agreed. */
  applyAnswer(sdp: string): MediaRefusal | null {
    const parsed = parseSdp(sdp);
    if (!parsed.ok) return refusal(parsed.failure.kind, sdp);
    if (this.#said === undefined) return refusal('no-offer', sdp);
    const applied = applyAnswer(this.#said, parsed.description, this.#local);
    return applied.ok ? this.#agree(applied.agreed) : refusal(applied.refusal, sdp);
  }

  answerTo(sdp: string): MediaAnswer {
    const parsed = parseSdp(sdp);
    if (!parsed.ok) return { ok: false, ...refusal(parsed.failure.kind, sdp) };
    const result = answerOffer(parsed.description, this.#session(), this.#said);
    if (!result.ok) return { ok: false, ...refusal(result.refusal, sdp) };
    const refused = this.#agree(result.agreed);
    if (refused !== null) return { ok: false, ...refused };
    this.#said = result.answer;
    return { ok: true, sdp: writeSdp(result.answer) };
  }

  #agree(agreed: readonly AgreedMedia[]): MediaRefusal | null {
    const streams = agreed.flatMap((media) => {
      if (media.isRejected) return [];
      return [{ ...media, isSending: sends(media.direction), isReceiving: receives(media.direction) }];
    });
    this.declined = agreed.flatMap((media) => (media.isRejected && media.reason !== 'unused' ? [`${media.kind}-${media.reason}`] : []));
    const detail = this.streams.agree(streams);
    return detail === null ? null : { reason: 'media-target-refused', detail: `RTP was wanted at an address that ${detail}` };
  }
}
