// Tests how the files of `publish` become a profile, and which settings contradict them.

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { ValidationEnvironment } from '../../../../node/api/endpoint.ts';
import { endpointType } from '../../../../node/endpoints/webrtc/index.ts';
import { loadPublishProfile, resolvePublishedFiles } from '../../../../node/endpoints/webrtc/publish-files.ts';
import { derivedFilesIn } from '../../../../tools/bench/shared/derived-files.ts';
import { clipFolder } from '../../../support/media/clip-files.ts';

const { folder } = clipFolder();
const derived = derivedFilesIn(folder);
for (const name of ['vp8-180p.ivf', 'vp8-360p.ivf', 'vp9-180p.ivf'])
  copyFileSync(new URL(`../../../../node/app/media/clips/${name}`, import.meta.url), join(folder, name));

const parse = (publish: object) => endpointType.options.parse({ whip: { url: 'http://127.0.0.1/whip' }, publish });

function resolve(publish: object) {
  const resolved = resolvePublishedFiles(parse(publish), derived);
  if (!resolved.ok) throw new Error(resolved.problems[0]?.message);
  return resolved.value;
}

it('leaves options without a file as they are, so that their plan hash stays', () => {
  const options = parse({ video: { codec: 'VP9' } });
  expect(resolvePublishedFiles(options, derived)).toEqual({ ok: true, value: options });
});

it.each([
  [{ profile: 'camera-720p-simulcast', video: { file: 'builtin', height: 360 } }],
  [{ video: { file: ['vp8-360p.ivf', 'vp8-180p.ivf'] } }],
])('%j has two layers, smallest first', (publish) => {
  const { codecs, layers } = loadPublishProfile(resolve(publish), folder).video!;
  expect([codecs, layers.map(({ width, height, clip }) => [width, height, clip?.codec])]).toEqual([
    ['VP8'],
    [
      [320, 180, 'VP8'],
      [640, 360, 'VP8'],
    ],
  ]);
});

it.each([
  [{ video: { file: 'vp8-180p.ivf', rate: '1Mbit', height: 720, frameRate: 15 } }, ['video.rate', 'video.height', 'video.frameRate']],
  [{ video: { file: 'vp8-180p.ivf', keyFrameEvery: '1s', temporalLayers: true } }, ['video.keyFrameEvery', 'video.temporalLayers']],
  [{ video: { file: ['vp9-180p.ivf', 'vp8-360p.ivf'] } }, ['video.file']],
  [{ audio: { file: 'builtin', rate: '64kbit' } }, ['audio.rate']],
  [{ audio: { file: 'builtin', codec: 'PCMU', rate: '32kbit' } }, ['audio.rate']],
  [{ audio: { codec: 'G722', rate: '32kbit', dtx: true } }, ['audio.rate', 'audio.dtx']],
])('refuses %j', (publish, keys) => {
  const problems = endpointType.check?.(resolve(publish), {} as ValidationEnvironment);
  expect(problems?.map(({ key }) => key)).toEqual(keys.map((key) => `publish.${key}`));
});
