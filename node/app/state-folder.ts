// Locates the per-user state folder for launch records and cached prices. It follows the XDG Base Directory
// Specification, so it is found from any working folder.

import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { environmentVariable } from '../adapters/environment.ts';
import { orNull } from '../base/results.ts';

/** Returns null for a user without a home folder, such as a bare UID in a container. */
export function stateFolder(): string | null {
  const state = environmentVariable('XDG_STATE_HOME');
  // The specification says to ignore relative paths.
  if (state !== undefined && isAbsolute(state)) return join(state, 'quilt-swarm');
  return orNull(() => join(homedir(), '.local', 'state', 'quilt-swarm'));
}

/** The state of a scout's host. Root's does not depend on a home folder, because a service has none and sudo may keep another user's. */
export const hostStateFolder = (): string => (process.geteuid?.() === 0 ? null : stateFolder()) ?? '/var/lib/quilt-swarm';
