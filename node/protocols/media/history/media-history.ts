// What one session remembers of the media that it received, in case it becomes an example: the quality over time, who heard
// whom in its meeting and, on request, the audio of its worst interval and a picture.

import type { EndpointContext } from '../../../api/endpoint.ts';
import type { IntervalQuality, QualityPoint } from '../../../base/trace/session-history.ts';
import type { Example, ExampleMedia, HearingGrid } from '../../../stats/examples/example-types.ts';
import type { AudioListener } from '../marks/audio-tap.ts';
import { type AudioClip, AudioRecording, renderClip } from './audio-recording.ts';
import { QualityTimeline, rankOf } from './quality-timeline.ts';

type Medium = QualityPoint['media'];
const MEDIA: readonly Medium[] = ['audio', 'video'];

/** The context of an endpoint in a swarm. */
export interface MediaHistoryHost {
  /** Returns undefined if no examples are kept. The class is passed in, so that a worker without media does not load it. */
  openMediaHistory?(History: typeof MediaHistory): MediaHistory | undefined;
}

export const mediaHistoryOf = (context: Partial<EndpointContext> & MediaHistoryHost): MediaHistory | undefined =>
  context.openMediaHistory?.(MediaHistory);

/** Returns the listener for a session's received audio. Unless audio is recorded, that is its member of a meeting, if any. */
export const audioListenerOf = (context: Partial<EndpointContext>, member: AudioListener | null): AudioListener | undefined =>
  mediaHistoryOf(context)?.recording?.wrap(member ?? undefined) ?? member ?? undefined;

export interface MediaHistoryInit {
  readonly audio: boolean;
  readonly pictures: boolean;
  readonly nowMs: () => number;
  /** Nothing arrived in an interval, or the picture has a fault. This also ranks the streams that have no score. */
  readonly onUnusable?: (media: Medium) => void;
}

export interface Picture {
  readonly atMs: number;
  readonly jpeg: Buffer;
  readonly isFaulty: boolean;
}

export class MediaHistory {
  /** Set by the session's latest call in a verified meeting. */
  hearing: { grid(): HearingGrid | undefined } | undefined;
  readonly recording: AudioRecording | undefined;
  readonly #init: MediaHistoryInit;
  readonly #timelines: { [M in Medium]?: QualityTimeline } = {};
  #worstAudio: { readonly rank: number; readonly clip: AudioClip } | undefined;
  #picture: Picture | undefined;

  constructor(init: MediaHistoryInit) {
    this.#init = init;
    this.recording = init.audio ? new AudioRecording() : undefined;
  }

  addQuality(media: Medium, interval: IntervalQuality): void {
    this.#timelines[media] ??= new QualityTimeline();
    this.#timelines[media].add(interval);
    if (interval.score === null) this.#init.onUnusable?.(media);
    const rank = rankOf(interval);
    if (media !== 'audio' || rank >= (this.#worstAudio?.rank ?? Number.POSITIVE_INFINITY)) return;
    const clip = this.recentAudio();
    if (clip) this.#worstAudio = { rank, clip };
  }

  recentAudio(): AudioClip | null {
    return this.recording?.clip(this.#init.nowMs()) ?? null;
  }

  /** A picture costs a process, so the first one is replaced only by one of a confirmed fault. */
  wantsPicture(isFaulty: boolean): boolean {
    return this.#init.pictures && (this.#picture === undefined || (isFaulty && !this.#picture.isFaulty));
  }

  addPicture(picture: Picture): void {
    if (this.wantsPicture(picture.isFaulty)) this.#picture = picture;
    if (picture.isFaulty) this.#init.onUnusable?.('video');
  }

  get hasPicture(): boolean {
    return this.#picture !== undefined;
  }

  /** Returns the fields of an example, with times relative to the clock time `startMs`. */
  describe(startMs: number, preferredClip?: AudioClip | null): Pick<Example, 'quality' | 'hearing' | 'audio' | 'picture'> {
    const relative = (atMs: number): number => Math.round(atMs - startMs);
    const fileOf = (mediaType: ExampleMedia['mediaType'], bytes: Buffer, atMs: number): ExampleMedia => ({
      atMs: relative(atMs),
      mediaType,
      base64: bytes.toString('base64'),
    });
    const quality = MEDIA.flatMap((media) =>
      (this.#timelines[media]?.intervals() ?? []).map((interval) => ({ ...interval, media, atMs: relative(interval.atMs) })),
    );
    const hearing = this.hearing?.grid();
    const clip = preferredClip ?? this.#worstAudio?.clip ?? this.recentAudio();
    const wav = clip && renderClip(clip);
    return {
      ...(quality.length > 0 && { quality: quality.sort((one, other) => one.atMs - other.atMs) }),
      ...(hearing && { hearing }),
      ...(wav && { audio: fileOf('audio/wav', wav, clip.startMs) }),
      ...(this.#picture && { picture: fileOf('image/jpeg', this.#picture.jpeg, this.#picture.atMs) }),
    };
  }
}
