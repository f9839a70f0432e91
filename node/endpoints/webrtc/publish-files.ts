// The media files of `publish`. The operator's machine checks them and summarizes them in the options, from which the
// profile gets its codec, sizes and bitrates. A worker then adds their frames to the profile.

import type { ValidationEnvironment } from '../../api/endpoint.ts';
import type { DerivedFiles } from '../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { allResults, problemsIn } from '../../base/results.ts';
import { fileReaderOf } from '../../protocols/http/transport/connection-settings.ts';
import { loadClip } from '../../protocols/media/clip/load.ts';
import { isBuiltinVideo } from '../../protocols/media/clip/options.ts';
import { clipWarnings, resolveClip } from '../../protocols/media/clip/resolve.ts';
import type { ClipRequest, ClipSummary } from '../../protocols/media/clip/types.ts';
import type { PacketScript } from '../../protocols/media/packet-script.ts';
import { resolveStream, streamWarnings } from '../../protocols/media/resolve-stream.ts';
import { type AudioOptions, clipOfStream } from '../../protocols/media/stream-options.ts';
import { checkStream, scriptsOf } from '../../protocols/media/stream-scripts.ts';
import { type FrameLoop, packetizeClip } from '../../protocols/webrtc/clip-player.ts';
import { AUDIO_FRAME_MS } from '../../protocols/webrtc/microphone.ts';
import { VIDEO_CODECS } from '../../protocols/webrtc/profiles.ts';
import type { PublishProfile } from '../../protocols/webrtc/types.ts';
import { type WebrtcOptions, webrtcBehaviorOf } from './options.ts';
import type { PublishOverrides } from './publish-subscribe.ts';

const AUDIO_KEY = 'publish.audio';
const VIDEO_KEY = 'publish.video';

const problemOf = (key: string, message: string, hint: string): Problem => ({ code: 'QUILT_MEDIA_FILE', key, message, hint });

function overridesOf({ publish }: WebrtcOptions): { [Kind in 'audio' | 'video']: Exclude<PublishOverrides[Kind], false | undefined> } {
  return typeof publish === 'object' ? { audio: publish.audio || {}, video: publish.video || {} } : { audio: {}, video: {} };
}

/** Audio files are those of the `sip` type. */
function audioStreamOf(options: WebrtcOptions): (AudioOptions & { readonly clip?: ClipSummary }) | undefined {
  const { codec = 'opus', file } = overridesOf(options).audio;
  if (file === undefined) return undefined;
  const { audio: clip, audioStream } = options.clips ?? {};
  return audioStream ?? { codec, file, packetTime: AUDIO_FRAME_MS, ...(clip && { clip }) };
}

/** Returns the layers, smallest first. The built-in clip has one for each layer of the profile. */
function resolveVideo(options: WebrtcOptions, environment: DerivedFiles): Result<ClipSummary[]> {
  const { file = [], codec, frameRate } = overridesOf(options).video;
  const codecs: ClipRequest['codecs'] = codec === undefined ? VIDEO_CODECS : [codec];
  const requests: ClipRequest[] = isBuiltinVideo(file)
    ? (webrtcBehaviorOf(options).sends.video?.layers ?? []).map(({ height }) => ({ file, codecs, height }))
    : [file].flat().map((each) => ({ file: each, codecs, framesPerSecond: frameRate }));
  const results = requests.map((request, index) =>
    resolveClip(request, environment, `${VIDEO_KEY}.file${Array.isArray(file) ? `[${index}]` : ''}`),
  );
  const clips = allResults(results);
  return clips.ok ? ok(clips.value.sort((a, b) => a.width * a.height - b.width * b.height || a.rateBps - b.rateBps)) : clips;
}

export function resolvePublishedFiles(options: WebrtcOptions, environment: DerivedFiles): Result<WebrtcOptions> {
  const audio = resolveStream(audioStreamOf(options), AUDIO_KEY, environment);
  const video = resolveVideo(options, environment);
  if (!audio.ok || !video.ok) return fail(...problemsIn([audio, video]));
  const clip = clipOfStream(audio.value);
  const audioStream = (audio.value?.converted ?? audio.value?.byEndpoint) === undefined ? undefined : audio.value;
  if (clip === undefined && audioStream === undefined && video.value.length === 0) return ok(options);
  return ok({ ...options, clips: { ...(clip && { audio: clip }), ...(audioStream && { audioStream }), video: video.value } });
}

function audioFileProblems(options: WebrtcOptions, environment: ValidationEnvironment): Problem[] {
  const stream = audioStreamOf(options);
  if (stream !== undefined && stream.codec !== 'opus') return checkStream(stream, AUDIO_KEY, environment);
  const isContradicted = options.clips?.audio !== undefined && overridesOf(options).audio.rate !== undefined;
  return isContradicted ? [problemOf(`${AUDIO_KEY}.rate`, 'the file sets the bitrate', 'remove it')] : [];
}

function videoFileProblems(options: WebrtcOptions): Problem[] {
  const clips = options.clips?.video ?? [];
  if (clips.length === 0) return [];
  const { file, rate, height, frameRate, temporalLayers, keyFrameEvery } = overridesOf(options).video;
  const isContradicted = {
    rate: rate !== undefined,
    keyFrameEvery: keyFrameEvery !== undefined,
    temporalLayers: temporalLayers === true,
    height: height !== undefined && !isBuiltinVideo(file),
    frameRate: frameRate !== undefined && clips.some(({ framesPerSecond }) => Math.round(framesPerSecond) !== frameRate),
  };
  const problems = Object.entries(isContradicted)
    .filter(([, isSo]) => isSo)
    .map(([key]) => problemOf(`${VIDEO_KEY}.${key}`, `a file is sent as it was encoded, so ${key} cannot apply`, 'remove it'));
  if (new Set(clips.map(({ codec }) => codec)).size === 1) return problems;
  const message = `the layers have different codecs: ${clips.map((clip) => `${clip.file} is ${clip.codec}`).join(', ')}`;
  return [...problems, problemOf(`${VIDEO_KEY}.file`, message, 'set codec, to which the others are then converted')];
}

export const publishedFileProblems = (options: WebrtcOptions, environment: ValidationEnvironment): Problem[] => [
  ...audioFileProblems(options, environment),
  ...videoFileProblems(options),
];

export const publishedFileWarnings = (options: WebrtcOptions, _rawOptions: unknown, environment: ValidationEnvironment): Problem[] => [
  ...streamWarnings(audioStreamOf(options), AUDIO_KEY, environment),
  ...(options.clips?.video.flatMap((clip) => clipWarnings(clip, `${VIDEO_KEY}.file`)) ?? []),
];

function loadAudio(stream: AudioOptions, scenarioFolder: string): FrameLoop {
  const clip = clipOfStream(stream);
  if (clip !== undefined) return loadClip(clip, scenarioFolder);
  const scripts = scriptsOf(stream, fileReaderOf(scenarioFolder));
  const { packets, cycleTicks, clockRateHz } = scripts.get(stream.codec) as PacketScript;
  return { frames: packets.map(({ payload, timestamp }) => ({ data: payload, isKey: true, ticks: timestamp })), cycleTicks, clockRateHz };
}

/** Returns the profile with the frames of its files. */
export function loadPublishProfile(options: WebrtcOptions, scenarioFolder: string): PublishProfile {
  const { sends } = webrtcBehaviorOf(options);
  const stream = audioStreamOf(options);
  const loop = stream && loadAudio(stream, scenarioFolder);
  const clips = options.clips?.video.map((clip) => packetizeClip(loadClip(clip, scenarioFolder))) ?? [];
  if (loop === undefined && clips.length === 0) return sends;
  const { audio, video } = sends;
  return {
    audio: audio && { ...audio, loop },
    video: video && { ...video, layers: video.layers.map((layer, index) => ({ ...layer, clip: clips[index] })) },
  };
}

/** Returns a function that gives an endpoint the group's profile with its own audio file. */
export function loadEndpointProfiles(
  options: WebrtcOptions,
  sends: PublishProfile,
  scenarioFolder: string,
): (endpointIndex: number) => PublishProfile {
  const profiles = options.clips?.audioStream?.byEndpoint?.map((stream) => ({
    ...sends,
    audio: sends.audio && { ...sends.audio, loop: loadAudio(stream, scenarioFolder) },
  }));
  return (endpointIndex) => profiles?.[endpointIndex % profiles.length] ?? sends;
}
