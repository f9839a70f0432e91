// Plays the marked clip with the real senders on a virtual clock, and reads the marks back through ffmpeg.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { entryPaths } from '../../../node/app/entry-paths.ts';
import { markedConversionOf } from '../../../node/app/media/builtin-encoding.ts';
import { convertWithFfmpeg } from '../../../node/app/media/convert-file.ts';
import { runDemuxer } from '../../../node/app/media/import-clip.ts';
import { createRng } from '../../../node/base/rng.ts';
import { Camera } from '../../../node/protocols/media/camera.ts';
import { BUILTIN_HEIGHTS, MARKED_CODECS, markedSourceOf } from '../../../node/protocols/media/clip/builtin.ts';
import { readClip } from '../../../node/protocols/media/clip/read/read-clip.ts';
import type { Clip } from '../../../node/protocols/media/clip/types.ts';
import { compileScript, Pacer } from '../../../node/protocols/media/pacer.ts';
import type { PacketScript, ScriptPacket } from '../../../node/protocols/media/packet-script.ts';
import { Excerpt, type TimedFrame } from '../../../node/protocols/media/pictures/excerpt.ts';
import { decodeColorsWithFfmpeg, ivfHeaderOf, ivfRecordOf } from '../../../node/protocols/media/pictures/ffmpeg.ts';
import { readMarks } from '../../../node/protocols/media/pictures/mark-reader.ts';
import { SendStamps } from '../../../node/protocols/media/send-stamp.ts';
import { clipScript } from '../../../node/protocols/media/sources-clips.ts';
import { stampableScriptOf } from '../../../node/protocols/media/stamp-filler.ts';
import { firstMemberId } from '../../../node/protocols/meetings/activity.ts';
import { colorFramesOf, MARK_EXCERPT_LIMITS } from '../../../node/protocols/meetings/mark-sampler.ts';
import { ClipPlayer, packetizeClip } from '../../../node/protocols/webrtc/clip-player.ts';
import { needs } from '../../support/prerequisites.ts';

type Codec = (typeof MARKED_CODECS)[number];

const ffmpeg = needs('ffmpeg');
const MEMBERS = Array.from({ length: 50 }, (_, index) => firstMemberId(3, index));
const SENDER = MEMBERS[7] as number;
const DELAY_MS = 200;
const FRAME_MS = 1000 / 30;

function clipOf(bytes: Uint8Array): Clip {
  const clip = readClip(bytes, { kind: 'video' }, runDemuxer);
  if (!clip.ok) throw new Error(clip.problems[0]?.message);
  return { ...clip.value, isMarked: true };
}

function markedClip(codec: Codec, height: number): Clip {
  const { file } = markedSourceOf(codec, height);
  const localPath = join(entryPaths().clips, file);
  const bytes = convertWithFfmpeg({ file, localPath, codec, conversion: markedConversionOf(localPath, codec, height) });
  if (!bytes.ok) throw new Error(bytes.problems[0]?.message);
  return clipOf(bytes.value);
}

const cameraOf = (nowMs: () => number): Camera =>
  new Camera({ sender: SENDER, stampIntervalMs: 750, addsFiller: true, runStartMs: 0, nowMs });

/** The phone is put on hold before the excerpt, and gets keyframe requests all the time. */
function sendByPhone(codec: Codec, height: number): TimedFrame[] {
  let nowMs = 0;
  const camera = cameraOf(() => nowMs);
  const stamps = new SendStamps('run', 0);
  const script = stampableScriptOf(clipScript(markedClip(codec, height)) as PacketScript, camera);
  const excerpt = new Excerpt(codec, MARK_EXCERPT_LIMITS);
  const pacer = new Pacer<null>(0, {
    packet(_stream, _compiled, index, sequence, timestamp) {
      const { payload, hasFiller } = script.packets[index] as ScriptPacket;
      const copy = Buffer.from(payload);
      if (hasFiller) stamps.write(copy, copy.length, nowMs, camera);
      if (hasFiller) expect(stamps.senderOf(copy, copy.length)).toBe(SENDER);
      if (nowMs > 1_000) excerpt.add(sequence, timestamp, copy, nowMs + DELAY_MS);
    },
    wake() {},
    skipped() {},
  });
  pacer.open(0, { compiled: compileScript(script, null), group: 0, startMs: 0, firstSequence: 0, firstTimestamp: 0, camera });
  for (; nowMs < 6_000; nowMs += 2) {
    pacer.setSending(0, nowMs < 500 || nowMs > 1_550, nowMs);
    pacer.requestKeyframe(0);
    pacer.advance(nowMs);
  }
  expect([camera.isStamping, camera.hasMarkedSince(2_000), camera.hasMarkedSince(1_000)]).toEqual([true, true, false]);
  return excerpt.timedFrames() ?? [];
}

function sendByBrowser(codec: Codec): TimedFrame[] {
  const player = new ClipPlayer(packetizeClip(markedClip(codec, 180)), 0.5);
  const camera = cameraOf(() => 0);
  const excerpt = new Excerpt(codec, MARK_EXCERPT_LIMITS);
  for (let frame = 0, sequence = 0; frame < 132; frame++) {
    const { payloads } = player.nextOfGroup(camera.takeGroup(frame * FRAME_MS).index, frame % 50 === 0);
    for (const payload of payloads) excerpt.add(sequence++, frame * 3_000, payload, frame * FRAME_MS + DELAY_MS);
  }
  return excerpt.timedFrames() ?? [];
}

function transcode(frames: readonly TimedFrame[], filter: string): TimedFrame[] {
  const input = Buffer.concat([ivfHeaderOf('VP8', 30), ...frames.flatMap(({ data }, index) => ivfRecordOf(data, index))]);
  const flags = `-v error -i - -vf ${filter} -c:v libvpx -deadline realtime -cpu-used -8 -threads 1 -b:v 100k -f ivf -`;
  const output = clipOf(execFileSync('ffmpeg', flags.split(' '), { input }));
  return output.frames.map(({ data }, index) => ({ data, arrivalMs: (frames[index] as TimedFrame).arrivalMs }));
}

/** Returns null if the frames do not decode. */
async function read(codec: Codec, frames: readonly TimedFrame[]) {
  const encoded = frames.map(({ data }) => data);
  const { result } = await decodeColorsWithFfmpeg(codec, encoded, new AbortController().signal);
  const decoded = colorFramesOf(result, frames, 0);
  return decoded && readMarks(decoded, MEMBERS, () => []);
}

async function expectSender(codec: Codec, frames: readonly TimedFrame[]): Promise<void> {
  const delaysMs = new Map([[SENDER, expect.toSatisfy((delayMs: number) => Math.abs(delayMs - DELAY_MS) < FRAME_MS)]]);
  expect(await read(codec, frames)).toEqual({ delaysMs, hasUnreadableMarks: false, hasFrozenMark: false });
}

describe.skipIf(ffmpeg.isMissing)(ffmpeg.title('visual marks'), { timeout: 60_000 }, () => {
  describe.each(MARKED_CODECS)('in %s', (codec) => {
    it.each(BUILTIN_HEIGHTS)('identify a phone at %dp', (height) => expectSender(codec, sendByPhone(codec, height)));

    it('identify a WebRTC participant', () => expectSender(codec, sendByBrowser(codec)));

    it('prove nothing about encrypted frames with readable headers', async () => {
      const rng = createRng(1);
      const headerBytes = codec === 'VP8' ? 10 : 48;
      const encrypt = (data: Uint8Array): Uint8Array => data.map((byte, index) => (index < headerBytes ? byte : rng.below(256)));
      const frames = sendByPhone(codec, 180).map((frame) => ({ ...frame, data: encrypt(frame.data) }));
      expect(await read(codec, frames)).toBeOneOf([null, expect.objectContaining({ delaysMs: new Map(), hasUnreadableMarks: true })]);
    });
  });

  it.each([
    ['a tile of a 7 by 7 mosaic on blue', 'scale=90:50,pad=640:360:184:104:blue'],
    ['a cropped tile', 'crop=ih*9/16:ih,pad=320:180'],
    ['a name label', 'drawbox=0:ih/2:iw:ih/4:black@0.5:fill'],
  ])('survive %s at 100 kbit/s', (_, filter) => expectSender('VP8', transcode(sendByPhone('VP8', 180), filter)));
});
