// Adds a model of a video bridge to the simulation of meetings. Cameras, stamps, excerpts and the reading of marks are real.
// A composed frame is a list of the colors of its tiles, which a mock decoder paints.

import type { Camera } from '../../node/protocols/media/camera.ts';
import type { Decode } from '../../node/protocols/media/pictures/ffmpeg.ts';
import { COLOR_THUMBNAIL, COLOR_THUMBNAIL_BYTES } from '../../node/protocols/media/pictures/mark-reader.ts';
import type { WatchedVideo } from '../../node/protocols/media/pictures/watched-video.ts';
import { SendStamps, STAMP_BYTES } from '../../node/protocols/media/send-stamp.ts';
import { type MeetingOptions, MeetingSimulation, type SimulatedCaller } from './meeting-simulation.ts';

const FRAME_MS = 100;
const TILE_PIXELS = 8;
/** A VP8 descriptor, and the first byte of a keyframe. */
const FRAME_HEADER = [0x10, 0];

export interface Tile {
  readonly sender: SimulatedCaller;
  readonly delayMs?: number;
  readonly isFrozen?: boolean;
  readonly isUndecodable?: (frame: number) => boolean;
}

export interface VideoOptions extends MeetingOptions {
  /** The value of `meetings.verify.video`. */
  readonly view?: string | undefined;
  readonly isComposed?: (nowMs: number) => boolean;
  /** Takes a tile for each other member of the viewer's meeting, and returns those that the viewer gets. */
  readonly layout?: (others: Tile[], scene: { viewer: SimulatedCaller; everyone: Tile[]; nowMs: number }) => Tile[];
  readonly isCameraOn?: (caller: SimulatedCaller, nowMs: number) => boolean;
  readonly hasMarks?: boolean;
}

/** Each tile has a bit for red, green and blue. */
function paint(tiles: Uint8Array): Uint8Array {
  const pixels = Buffer.alloc(COLOR_THUMBNAIL_BYTES);
  for (const [index, bits] of tiles.entries()) {
    const color = Buffer.from([4, 2, 1].map((bit) => (bits & bit ? 255 : 0)));
    for (const row of [2, 3]) {
      const start = 3 * (row * COLOR_THUMBNAIL.width + index * TILE_PIXELS + 2);
      pixels.fill(color, start, start + 2 * color.length);
    }
  }
  return pixels;
}

const decode: Decode = async (_codec, frames) => ({
  result: { thumbnails: frames.map((frame) => paint(frame.subarray(1))), errors: 0 },
  cpuMs: 50,
});

export function simulateVideo(seed: number, options: VideoOptions): MeetingSimulation {
  const { view, isComposed, layout = (others) => others, isCameraOn = () => true, hasMarks = true } = options;
  const verify = `{ sample: 100%${view === undefined ? '' : `, video: ${view}`} }`;
  const simulation = new MeetingSimulation(seed, { verify, findVideoDecoder: () => decode, ...options });
  const { clock, callers } = simulation;
  const stamps = new SendStamps('run', 0);
  /** By sender and frame number. */
  const sent = new Map<string, { stamp: Uint8Array; colorBits: number }>();
  const videos = new Map<SimulatedCaller, WatchedVideo[]>();

  function capture(caller: SimulatedCaller, frame: number): void {
    const camera = caller.member.camera as Camera;
    const stamp = new Uint8Array(STAMP_BYTES);
    if (frame % Math.ceil(camera.stampIntervalMs / FRAME_MS) === 0) stamps.write(stamp, STAMP_BYTES, clock.nowMs(), camera);
    sent.set(`${caller.index} ${frame}`, { stamp, colorBits: hasMarks ? 1 + camera.takeGroup(clock.nowMs()).index : 0 });
  }

  function videoOf(viewer: SimulatedCaller, line: number): WatchedVideo {
    const lines = videos.get(viewer) ?? [];
    videos.set(viewer, lines);
    lines[line] ??= viewer.member.viewer?.watchVideo('VP8', () => {}) as WatchedVideo;
    return lines[line];
  }

  function show(viewer: SimulatedCaller, tiles: readonly Tile[], frame: number): void {
    const nowMs = clock.nowMs();
    const sourceOf = ({ sender, delayMs = 0 }: Tile) => sent.get(`${sender.index} ${frame - delayMs / FRAME_MS}`);
    if (isComposed?.(nowMs)) {
      const colors = tiles.map((tile) => (tile.isFrozen ? 1 : (sourceOf(tile)?.colorBits ?? 0)));
      videoOf(viewer, 0).lastPacketMs = nowMs;
      return videoOf(viewer, 0).record(frame, 90 * nowMs, Uint8Array.of(...FRAME_HEADER, ...colors), nowMs);
    }
    for (const [line, tile] of tiles.entries()) {
      const stamp = sourceOf(tile)?.stamp;
      if (stamp === undefined || tile.isFrozen) continue;
      const video = videoOf(viewer, line);
      video.readStamp(stamps, stamp, 0, STAMP_BYTES, frame, nowMs);
      if (tile.isUndecodable?.(frame)) video.undecodableMs += FRAME_MS;
      else video.showFrame(frame, true);
    }
  }

  function tick(frame: number): void {
    const nowMs = clock.nowMs();
    const everyone = [...callers].sort((one, other) => one.index - other.index).map((sender) => ({ sender }));
    for (const caller of callers) if (isCameraOn(caller, nowMs)) capture(caller, frame);
    for (const viewer of callers) {
      const others = everyone.filter(({ sender }) => sender.meeting === viewer.meeting && sender !== viewer);
      show(viewer, layout(others, { viewer, everyone, nowMs }), frame);
    }
    clock.at(nowMs + FRAME_MS, () => tick(frame + 1));
  }

  tick(0);
  return simulation;
}
