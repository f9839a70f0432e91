// Tests how `validate` treats the media files of the sip, h323 and rtp types.

import { describe, expect, it } from 'vitest';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { NO_FILES } from '../../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';
import { derivedFilesIn } from '../../../../tools/bench/shared/derived-files.ts';
import { clipFolder, PICTURE, WITHOUT_FFMPEG } from '../../../support/media/clip-files.ts';
import { needs } from '../../../support/prerequisites.ts';

const { folder, make } = clipFolder();
const endpointTypes = [...(await loadEndpointTypes()).values()];

function problemsOf(type: 'sip' | 'h323', media: object): string[] {
  const behavior = { server: `${type}:127.0.0.1`, call: `${type}:room@127.0.0.1`, media };
  const groups = { g: { type, load: { endpoints: 1, shape: [{ step: 1, for: '1s' }] }, behavior } };
  const context = { endpointTypes, files: NO_FILES, derived: derivedFilesIn(folder, WITHOUT_FFMPEG) };
  const parsed = parseScenario(JSON.stringify({ name: 'files', groups }), 'files.yaml', context);
  return parsed.ok ? [] : parsed.problems.map(({ key, message }) => `${key?.replace('groups.g.behavior.media.', '')}: ${message}`);
}

it.each([
  [{ video: { file: 'builtin', bitrate: '1M' } }, 'video.bitrate: bitrate does not apply to builtin'],
  [{ video: { file: 'talk.mp4', height: 360 } }, 'video.height: height does not apply to talk.mp4'],
  [{ video: { file: 'builtin', height: 1080 } }, 'video.height: must be'],
  [{ video: { file: 'builtin', codec: 'H265' } }, 'video.codec: must be'],
  [{ video: { bitrate: 'fast' } }, 'video.bitrate: expected bits per second'],
  [{ audio: { file: 'builtin', codec: 'G729' } }, 'audio.file: builtin cannot be sent as G729'],
  [{ audio: { file: 'builtin', accept: ['opus'] } }, 'audio.file: builtin cannot be sent both as opus'],
  [{ audio: { file: '${endpoint.index}.wav' } }, 'audio.file: file not found: 0.wav'],
  [{ audio: { file: '${endpoint.id}.wav' } }, 'has a placeholder that is not supported'],
  [{ video: { file: '${endpoint.index}.mp4' } }, 'has a placeholder that is not supported'],
  [{ audio: { file: 'builtin', codec: 'opus', accept: ['PCMU'] } }, 'audio.accept: accept does not apply to builtin'],
])('%j is refused', (media, problem) => {
  expect(problemsOf('sip', media)).toEqual([expect.stringContaining(problem)]);
});

const ffmpeg = needs('ffmpeg');
describe.skipIf(ffmpeg.isMissing)(ffmpeg.title('a High profile file'), () => {
  it('suits sip, but not h323', () => {
    const video = { file: make('high.mp4', `${PICTURE} -c:v libx264 -bf 0`) };
    expect(problemsOf('sip', { video })).toEqual([]);
    expect(problemsOf('h323', { video })).toEqual(['video.file: high.mp4 is not in the Baseline profile, which h323 signals']);
  });
});
