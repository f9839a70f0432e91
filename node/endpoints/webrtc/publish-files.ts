// The media files of `publish`. The operator's machine checks them and summarizes them in the options, from which the
// profile gets its codec, sizes and bitrates. A worker then adds their frames to the profile.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ValidationEnvironment } from '../../api/endpoint.ts';
import type { DerivedFiles } from '../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { loadClip } from '../../protocols/media/clip/load.ts';
import { BUILTIN_CLIP } from '../../protocols/media/clip/options.ts';
import { clipWarnings, resolveClip } from '../../protocols/media/clip/resolve.ts';
import type { ClipRequest, ClipSummary } from '../../protocols/media/clip/types.ts';
import type { PacketScript } from '../../protocols/media/packet-script.ts';
import type { AudioOptions } from '../../protocols/media/stream-options.ts';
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

/** G.711 and G.722 use the files of the `sip` type. */
function telephonyStreamOf(options: WebrtcOptions): AudioOptions | null {
  const { codec = 'opus', file } = overridesOf(options).audio;
  return codec === 'opus' || file === undefined ? null : { codec, file, packetTime: AUDIO_FRAME_MS };
}

/** Returns the layers, smallest first. The built-in clip has one for each layer of the profile. */
function resolveVideo(options: WebrtcOptions, environment: DerivedFiles): Result<ClipSummary[]> {
  const { file = [], codec, frameRate } = overridesOf(options).video;
  const codecs: ClipRequest['codecs'] = codec === undefined ? VIDEO_CODECS : [codec];
  const requests: ClipRequest[] =
    file === BUILTIN_CLIP
      ? (webrtcBehaviorOf(options).sends.video?.layers ?? []).map(({ height }) => ({ file, codecs, height }))
      : [file].flat().map((each) => ({ file: each, codecs, framesPerSecond: frameRate }));
  const results = requests.map((request, index) =>
    resolveClip(request, environment, `${VIDEO_KEY}.file${Array.isArray(file) ? `[${index}]` : ''}`),
  );
  const problems = results.flatMap((result) => (result.ok ? [] : result.problems));
  if (problems.length > 0) return fail(...problems);
  const clips = results.flatMap((result) => (result.ok ? [result.value] : []));
  return ok(clips.sort((a, b) => a.width * a.height - b.width * b.height || a.rateBps - b.rateBps));
}

export function resolvePublishedFiles(options: WebrtcOptions, environment: DerivedFiles): Result<WebrtcOptions> {
  const { file, codec = 'opus' } = overridesOf(options).audio;
  const audio =
    file === undefined || codec !== 'opus' ? ok(undefined) : resolveClip({ file, codecs: [codec] }, environment, `${AUDIO_KEY}.file`);
  const video = resolveVideo(options, environment);
  if (!audio.ok || !video.ok) return fail(...[audio, video].flatMap((result) => (result.ok ? [] : result.problems)));
  if (audio.value === undefined && video.value.length === 0) return ok(options);
  return ok({ ...options, clips: { ...(audio.value && { audio: audio.value }), video: video.value } });
}

function audioFileProblems(options: WebrtcOptions, environment: ValidationEnvironment): Problem[] {
  const telephony = telephonyStreamOf(options);
  if (telephony?.file === BUILTIN_CLIP)
    return [problemOf(`${AUDIO_KEY}.file`, `the built-in speech is Opus, not ${telephony.codec}`, 'remove codec, or name a file')];
  if (telephony !== null) return checkStream(telephony, AUDIO_KEY, environment);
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
    height: height !== undefined && file !== BUILTIN_CLIP,
    frameRate: frameRate !== undefined && clips.some(({ framesPerSecond }) => Math.round(framesPerSecond) !== frameRate),
  };
  const problems = Object.entries(isContradicted)
    .filter(([, isSo]) => isSo)
    .map(([key]) => problemOf(`${VIDEO_KEY}.${key}`, `a file is sent as it was encoded, so ${key} cannot apply`, 'remove it'));
  if (new Set(clips.map(({ codec }) => codec)).size === 1) return problems;
  const message = `the layers have different codecs: ${clips.map((clip) => `${clip.file} is ${clip.codec}`).join(', ')}`;
  return [...problems, problemOf(`${VIDEO_KEY}.file`, message, 'set codec to get the command that converts the others')];
}

export const publishedFileProblems = (options: WebrtcOptions, environment: ValidationEnvironment): Problem[] => [
  ...audioFileProblems(options, environment),
  ...videoFileProblems(options),
];

export const publishedFileWarnings = ({ clips }: WebrtcOptions): Problem[] =>
  clips?.video.flatMap((clip) => clipWarnings(clip, `${VIDEO_KEY}.file`)) ?? [];

function loadAudio(options: WebrtcOptions, scenarioFolder: string): FrameLoop | undefined {
  const telephony = telephonyStreamOf(options);
  if (telephony === null) return options.clips?.audio && loadClip(options.clips.audio, scenarioFolder);
  const scripts = scriptsOf(telephony, (path) => readFileSync(join(scenarioFolder, path)));
  const { packets, cycleTicks, clockRateHz } = scripts.get(telephony.codec) as PacketScript;
  return { frames: packets.map(({ payload, timestamp }) => ({ data: payload, isKey: true, ticks: timestamp })), cycleTicks, clockRateHz };
}

/** Returns the profile with the frames of its files. */
export function loadPublishProfile(options: WebrtcOptions, scenarioFolder: string): PublishProfile {
  const { sends } = webrtcBehaviorOf(options);
  const loop = loadAudio(options, scenarioFolder);
  const clips = options.clips?.video.map((clip) => packetizeClip(loadClip(clip, scenarioFolder))) ?? [];
  if (loop === undefined && clips.length === 0) return sends;
  const { audio, video } = sends;
  return {
    audio: audio && { ...audio, loop },
    video: video && { ...video, layers: video.layers.map((layer, index) => ({ ...layer, clip: clips[index] })) },
  };
}
