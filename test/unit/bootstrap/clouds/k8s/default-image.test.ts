// Node needs libatomic, so the image of a pod must have it if the bundle does not.

import { expect, it } from 'vitest';
import { defaultImage } from '../../../../../bootstrap/clouds/k8s/manifests.ts';

it.each([
  ['amd64', 'docker.io/library/python:3.13-slim'],
  ['arm64', 'docker.io/library/python:3.13'],
] as const)('a launcher with the library for x64 only gives %s pods the image %s', (arch, image) => {
  expect(defaultImage(arch, (platform) => (platform === 'linux-x64' ? '/usr/lib64/libatomic.so.1' : undefined))).toBe(image);
});
