// The packet scripts that the benchmarks of the packet engine send.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clipOf } from '../../../../node/protocols/media/clip/frame-table.ts';
import { loadClip } from '../../../../node/protocols/media/clip/load.ts';
import { resolveClip } from '../../../../node/protocols/media/clip/resolve.ts';
import { type PacketScript, scriptBitsPerSecond, scriptPacketsPerSecond } from '../../../../node/protocols/media/packet-script.ts';
import { profileScript, videoScript } from '../../../../node/protocols/media/sources.ts';
import { clipScript } from '../../../../node/protocols/media/sources-clips.ts';
import { derivedFilesIn } from '../../shared/derived-files.ts';
import type { Profile } from './engine-load.ts';

const REPEATS = 20;

function fileScript(): PacketScript {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-bench-'));
  const summary = resolveClip({ file: 'builtin', codecs: ['VP8'] }, derivedFilesIn(folder), 'file');
  if (!summary.ok) throw new Error(summary.problems[0]?.message);
  const clip = loadClip(summary.value, folder);
  rmSync(folder, { recursive: true });
  const frames = Array.from({ length: REPEATS }, (_, repeat) =>
    clip.frames.map((frame) => ({ ...frame, ticks: frame.ticks + repeat * clip.cycleTicks })),
  );
  return clipScript(clipOf({ ...clip, frames: frames.flat(), cycleTicks: REPEATS * clip.cycleTicks })) as PacketScript;
}

/** Returns synthetic video with the bitrate of `file`, and the packet size that comes closest to its packet rate. */
function syntheticLike(file: PacketScript): PacketScript {
  const init = { codec: 'VP8', bitsPerSecond: scriptBitsPerSecond(file), framesPerSecond: 30, gop: 24 } as const;
  const errorOf = (script: PacketScript): number => Math.abs(scriptPacketsPerSecond(script) - scriptPacketsPerSecond(file));
  const candidates = Array.from({ length: 81 }, (_, step) => videoScript({ ...init, packetBytesMax: 600 + 10 * step }));
  return candidates.reduce((best, each) => (errorOf(each) < errorOf(best) ? each : best));
}

export function scriptOfProfile(profile: Profile): PacketScript {
  if (profile === 'file') return fileScript();
  return profile === 'like-file' ? syntheticLike(fileScript()) : profileScript(profile);
}
