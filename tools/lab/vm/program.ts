// Builds what the lab tests: the bundle, which both the guest and the operator run, and the image of
// bootstrap/Dockerfile. The image needs the package registries, so Podman builds it outside the lab's network.

import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { buildOnce } from '../boot/debian.ts';
import { runStep } from './commands.ts';
import { LAB_FOLDER } from './machine.ts';

export const CHECKOUT = join(import.meta.dirname, '../../..');

const BUILD_FOLDER = join(LAB_FOLDER, 'build');
export const BUNDLE = join(BUILD_FOLDER, 'bundle.tar.gz');
export const PROGRAM_FOLDER = join(BUILD_FOLDER, 'program');
export const IMAGE_LAYOUT = join(BUILD_FOLDER, 'image');

export function buildProgram({ needsImage, reusesBuild }: { needsImage: boolean; reusesBuild: boolean }): void {
  // An agent serves only an operator of its own build, so the image is never added to an older bundle.
  if (!reusesBuild || (needsImage && !existsSync(IMAGE_LAYOUT))) rmSync(BUILD_FOLDER, { recursive: true, force: true });
  mkdirSync(BUILD_FOLDER, { recursive: true });
  buildOnce(PROGRAM_FOLDER, (folder) => {
    out('building the bundle');
    runStep(process.execPath, join(CHECKOUT, 'tools/build.ts'));
    runStep(process.execPath, join(CHECKOUT, 'node/quilt-swarm.mjs'), 'bundle', '--out', BUNDLE);
    runStep('tar', '-xzf', BUNDLE, '-C', folder);
  });
  if (!needsImage) return;
  buildOnce(IMAGE_LAYOUT, (folder) => {
    out('building the container image');
    runStep('sh', join(CHECKOUT, 'tools/lab/image.sh'), join(LAB_FOLDER, 'podman'), 'default', folder);
  });
}
