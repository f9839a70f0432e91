// Explains the planned media that a negotiation leaves out, so that missing load is never silent. If the server's
// description lists codecs and the participant has none of them, the limit is the generator's. If it only declines, its
// reason is unknown, and the error is the target's.

import type { RtcSection } from '../media/sdp/sdp-webrtc.ts';
import type { RtcStream } from './expectations.ts';
import { isRtcMediaKind, type NegotiatedMedia, RTC_MEDIA_KINDS, receivedCodecs, sentCodecs } from './negotiation.ts';
import { AUDIO_CODECS, VIDEO_CODECS } from './profiles.ts';
import type { PublishProfile, RtcMediaKind } from './types.ts';

export interface Refusal {
  readonly side: 'target' | 'generator';
  readonly detail: string;
  /** The incoming stream that stays expected, although it can never be delivered. `SentTrack` accounts for an outgoing one. */
  readonly stream?: RtcStream;
}

const NAMES_MAX = 8;
const SENDABLE: Readonly<Record<RtcMediaKind, readonly string[]>> = { audio: AUDIO_CODECS, video: VIDEO_CODECS };

const namesOf = ({ codecs }: RtcSection): string[] => [...new Set(codecs.map(({ name }) => name))];
const listOf = (section: RtcSection): string => namesOf(section).slice(0, NAMES_MAX).join(', ');
const among = (names: readonly string[], section: RtcSection): string[] =>
  names.filter((name) => namesOf(section).some((each) => each.toUpperCase() === name.toUpperCase()));

function sendRefusal(sends: PublishProfile, kind: RtcMediaKind, theirs: readonly RtcSection[]): Refusal {
  const sent = sentCodecs(sends, kind);
  const declined = `the server does not accept the offered ${kind} (${sent.join(', ')})`;
  const section = theirs.find((each) => each.kind === kind && each.receives && !each.isRejected && each.codecs.length > 0);
  if (section === undefined) {
    const others = SENDABLE[kind].filter((name) => !sent.includes(name));
    const hint = others.length === 0 ? '' : `; if it needs ${others.join(' or ')}, set publish.${kind}.codec or use a file in that codec`;
    return { side: 'target', detail: declined + hint };
  }
  const [usable] = among(SENDABLE[kind], section).filter((name) => !sent.includes(name));
  const remedy =
    usable === undefined
      ? `enable ${sent.join(' or ')} on the server (H264 needs packetization-mode 1, VP9 and AV1 profile 0), or set publish.${kind}: false`
      : `set publish.${kind}.codec: ${usable}, or use a file in that codec`;
  return { side: 'generator', detail: `${declined}, only ${listOf(section)}: ${remedy}` };
}

function receiveRefusal(section: RtcSection): Refusal[] {
  const { kind } = section;
  if (!isRtcMediaKind(kind) || !section.sends || section.isRejected || among(receivedCodecs(kind), section).length > 0) return [];
  const remedy = `have the server send one of ${receivedCodecs(kind).join(', ')}`;
  const detail = `the generator cannot receive the server's ${kind} (${listOf(section)}): ${remedy}`;
  return [{ side: 'generator', detail, stream: `${kind}-in` }];
}

const subscriptionRefusal = (kind: RtcMediaKind): Refusal => ({
  side: 'target',
  detail: `the server's answer sends no ${kind}; if the participant should only publish, set subscribe: 0`,
  stream: `${kind}-in`,
});

/** One of the `required` kinds is enough, because a source may have only audio or only video. */
export function refusalsOf(
  sends: PublishProfile,
  { sending, receiving }: NegotiatedMedia,
  theirs: readonly RtcSection[],
  required: readonly RtcMediaKind[] = [],
): Refusal[] {
  const declined = RTC_MEDIA_KINDS.filter((kind) => sends[kind] !== null && sending[kind] === null);
  const unreceivable = theirs.flatMap(receiveRefusal);
  const withheld = receiving.length + unreceivable.length === 0 ? required.map(subscriptionRefusal) : [];
  return [...declined.map((kind) => sendRefusal(sends, kind, theirs)), ...unreceivable, ...withheld];
}

/** For a refusal that may be about codecs, but does not say so in a form that a program can read. */
export function codecHint(sends: PublishProfile, receivedKinds: readonly RtcMediaKind[]): string {
  const sent = RTC_MEDIA_KINDS.flatMap((kind) => sentCodecs(sends, kind));
  const received = receivedKinds.flatMap(receivedCodecs);
  return sent.length > 0
    ? `if the server needs a codec other than ${sent.join(', ')}, set publish.audio.codec or publish.video.codec`
    : `the generator receives only ${received.join(', ')}, so a stream in another codec, such as AAC or L16, must be converted`;
}
