// Gives a worker the clips that the operator's machine put into the run's bundle.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { derivedPath } from '../../../api/user-code.ts';
import { decodeClip } from './frame-table.ts';
import type { Clip, ClipSummary } from './types.ts';

const loaded = new Map<string, WeakRef<Clip>>();

/** For `EndpointType.prepare`. Groups that send the same content get the same object, which they must not change. */
export function loadClip({ name, hash }: ClipSummary, scenarioFolder: string): Clip {
  const clip = loaded.get(hash)?.deref() ?? decodeClip(readFileSync(join(scenarioFolder, derivedPath(name))));
  loaded.set(hash, new WeakRef(clip));
  return clip;
}
