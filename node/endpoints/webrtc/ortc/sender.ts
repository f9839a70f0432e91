// The tracks that stand in for a camera and a microphone, and the sender of one track. A track carries a media profile,
// which the sender fits to the encodings that the application asks for.

import type { MediaKind, MediaTrack, RtpEncoding, RtpParameters, RtpSender, StatsReport } from '../../../api/ortc.ts';
import { type LocalParty, RIDS, type SendParameters, sentCodecs, videoSource } from '../../../protocols/webrtc/negotiation.ts';
import { PUBLISH_PROFILES } from '../../../protocols/webrtc/profiles.ts';
import type { AddedTrack, PublisherSet } from '../../../protocols/webrtc/publisher-set.ts';
import type { AudioProfile, PublishProfile, VideoLayer, VideoProfile } from '../../../protocols/webrtc/types.ts';
import { checked, encodingChangesSchema, formatsOf } from './parameters.ts';

export class Track extends EventTarget implements MediaTrack {
  readonly id: string;
  readonly kind: MediaKind;
  readonly label = 'quilt-swarm';
  readonly muted = false;
  /** Null for a received track. */
  readonly profile: PublishProfile | null;
  readonly onChange = new Set<() => void>();
  readyState: MediaTrack['readyState'] = 'live';
  #isEnabled = true;
  #clones = 0;

  constructor(id: string, kind: MediaKind, profile: PublishProfile | null) {
    super();
    this.id = id;
    this.kind = kind;
    this.profile = profile;
  }

  get enabled(): boolean {
    return this.#isEnabled;
  }

  set enabled(isEnabled: boolean) {
    this.#isEnabled = isEnabled;
    for (const listener of this.onChange) listener();
  }

  clone(): Track {
    return Object.assign(new Track(`${this.id}-${++this.#clones}`, this.kind, this.profile), {
      enabled: this.enabled,
      readyState: this.readyState,
    });
  }

  getSettings(): ReturnType<MediaTrack['getSettings']> {
    const video = this.profile?.video;
    if (!video) return {};
    const { height, width = Math.round((height * 16) / 9), framesPerSecond } = video.layers.at(-1) as VideoLayer;
    return { width, height, frameRate: framesPerSecond ?? video.framesPerSecond };
  }

  stop(): void {
    this.readyState = 'ended';
    for (const listener of this.onChange) listener();
  }
}

export function localTrackOf(track: unknown, kind?: MediaKind): Track & { readonly profile: PublishProfile } {
  if (!(track instanceof Track) || track.profile === null) throw new TypeError('only a track from createTrack() can be sent');
  if (kind !== undefined && track.kind !== kind) throw new TypeError(`a sender of ${kind} cannot send ${track.kind}`);
  return track as Track & { readonly profile: PublishProfile };
}

export const statsReportOf = (entries: readonly Record<string, string | number>[]): StatsReport =>
  new Map(entries.map((entry) => ({ id: `${entry.type}-${entry.ssrc ?? 0}`, ...entry })).map((entry) => [entry.id, entry]));

const STANDARD_LAYERS = PUBLISH_PROFILES['camera-720p-simulcast'].video.layers;

/** Each encoding gets the layer nearest to its size. A still image without smaller layers is completed with the standard ones. */
function layersFor({ layers }: VideoProfile, encodings: readonly RtpEncoding[]): VideoLayer[] {
  const largest = layers.at(-1) as VideoLayer;
  const available =
    layers.length > 1 || largest.clip !== undefined
      ? layers
      : [...STANDARD_LAYERS.filter(({ height }) => height < largest.height), largest];
  return encodings.map(({ scaleResolutionDownBy }, index) => {
    const height = largest.height / (scaleResolutionDownBy ?? 2 ** (encodings.length - 1 - index));
    const distance = (layer: VideoLayer): number => Math.abs(Math.log(layer.height / height));
    return available.reduce((best, layer) => (distance(layer) < distance(best) ? layer : best));
  });
}

function videoProfileFor(video: VideoProfile, encodings: readonly RtpEncoding[]): VideoProfile {
  const modes = encodings.flatMap(({ scalabilityMode }) => scalabilityMode ?? []);
  return {
    ...video,
    layers: layersFor(video, encodings),
    isLayered: modes.length === 0 ? video.isLayered : modes.some((mode) => /T[23]/.test(mode)),
  };
}

function audioProfileFor(audio: AudioProfile, format: RtpParameters['codecs'][number] | undefined, encoding: RtpEncoding): AudioProfile {
  const { usedtx = encoding.dtx ?? audio.hasDtx, maxaveragebitrate } = format?.parameters ?? {};
  const rateBps = Math.max(6_000, Math.min(Number(maxaveragebitrate) || audio.rateBps, encoding.maxBitrate ?? Number.POSITIVE_INFINITY));
  return { ...audio, rateBps, hasDtx: Number(usedtx) === 1 };
}

export interface SenderInit extends Pick<LocalParty, 'name' | 'ssrc'> {
  readonly publishers: PublisherSet;
  /** Whether the participant talks, as `mute` and `turns` decide. */
  readonly microphone: { readonly isTalking: boolean };
  readonly onStopped: () => void;
}

export class Sender implements RtpSender {
  readonly parameters: RtpParameters;
  readonly #init: SenderInit;
  readonly #added: { -readonly [Key in keyof AddedTrack]: AddedTrack[Key] };
  readonly #encodings: { active: boolean; readonly rateBps: number; maxBitrate: number }[];
  readonly #preferences: { readonly isTalking: boolean; unwantedLayers: number; layerBpsMax: number[] };
  #track: Track | null = null;
  #isStopped = false;

  constructor(track: MediaTrack, parameters: RtpParameters, init: SenderInit) {
    const { kind, profile } = localTrackOf(track);
    const { codecs, extensions } = formatsOf(parameters, sentCodecs(profile, kind));
    const [codec] = codecs;
    const { mid = '' } = parameters;
    const encodings = parameters.encodings?.length ? parameters.encodings : [{}];
    if (encodings.length > (kind === 'audio' ? 1 : RIDS.length)) throw new TypeError(`${kind} cannot have ${encodings.length} encodings`);
    const formats = parameters.codecs.filter(({ payloadType }) => payloadType === codec.payloadType || payloadType === codec.repairType);
    const audio = profile.audio && audioProfileFor(profile.audio, formats[0], encodings[0] as RtpEncoding);
    const video = profile.video && videoProfileFor(profile.video, encodings);
    const party = { name: init.name, ssrc: init.ssrc, sends: { audio, video }, hasChannels: false };
    const rids = encodings.length > 1 ? encodings.map(({ rid = '' }) => rid) : [];
    const sending: SendParameters = { mid, codec, extensions, rids, rateBpsMax: null };
    const isTalking = (): boolean => init.microphone.isTalking && this.#track?.enabled === true;
    this.#init = init;
    this.#preferences = {
      get isTalking() {
        return isTalking();
      },
      unwantedLayers: 0,
      layerBpsMax: [],
    };
    this.#added = { kind, party, parameters: sending, preferences: this.#preferences, isSending: false, wantedBps: 0 };
    this.#encodings = encodings.map(({ active = true, maxBitrate = Number.POSITIVE_INFINITY }, index) => ({
      active,
      maxBitrate,
      rateBps: (video?.layers[index] ?? audio)?.rateBps ?? 0,
    }));
    const scalabilityMode = video?.isLayered && codec.name !== 'H264' ? 'L1T3' : 'L1T1';
    const described = encodings.map((encoding, index): RtpEncoding => {
      if (audio !== null) return { ...encoding, ssrc: party.ssrc, dtx: audio.hasDtx };
      const { ssrc, repairSsrc } = videoSource(party, index);
      return { ...encoding, ssrc, ...(codec.repairType !== null && { rtx: { ssrc: repairSsrc } }), scalabilityMode };
    });
    this.parameters = { ...parameters, codecs: formats, encodings: described, rtcp: { cname: init.name, reducedSize: true } };
    this.replaceTrack(track);
  }

  replaceTrack(track: MediaTrack | null): void {
    const next = track === null ? null : localTrackOf(track, this.#added.kind);
    this.#track?.onChange.delete(this.#update);
    this.#track = next;
    next?.onChange.add(this.#update);
    this.#update();
  }

  setEncodings(encodings: Parameters<RtpSender['setEncodings']>[0]): void {
    const changes = checked(encodingChangesSchema, encodings, 'encodings');
    for (const [index, encoding] of this.#encodings.entries()) {
      encoding.active = changes[index]?.active ?? encoding.active;
      encoding.maxBitrate = changes[index]?.maxBitrate ?? encoding.maxBitrate;
    }
    this.#update();
  }

  readonly #update = (): void => {
    if (this.#isStopped) return;
    const added = this.#added;
    const isLive = this.#track?.readyState === 'live' && (this.#track.enabled || added.kind === 'audio');
    const rates = this.#encodings.map(({ active, rateBps, maxBitrate }) => (isLive && active ? Math.min(rateBps, maxBitrate) : 0));
    this.#preferences.layerBpsMax = rates;
    added.wantedBps = rates.reduce((sum, rateBps) => sum + rateBps, 0);
    added.isSending = added.wantedBps > 0;
    this.#init.publishers.update(added);
  };

  getStats(): StatsReport {
    const { kind } = this.#added;
    const reports = this.#init.publishers.reportsOf(this.#added);
    return statsReportOf(
      (this.parameters.encodings ?? []).map(({ ssrc = 0, rid }) => {
        const { packetCount = 0, octetCount = 0 } = reports.find((report) => report.ssrc === ssrc) ?? {};
        return { type: 'outbound-rtp', kind, ssrc, ...(rid && { rid }), packetsSent: packetCount, bytesSent: octetCount };
      }),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.replaceTrack(null);
    this.#init.publishers.remove(this.#added);
    this.#init.onStopped();
  }
}
