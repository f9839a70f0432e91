// Detects a launch whose instances would lack the program that a group needs. They would be billed until they report that.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Problem } from '../../base/errors.ts';
import { SENT_K6 } from '../../endpoints/k6/command.ts';
import type { K6Options } from '../../endpoints/k6/options.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';

/** `extrasFolder` holds the folders of --with. */
export function missingInstancePrograms({ groups }: Pick<ValidScenario, 'groups'>, extrasFolder: string | null): Problem[] {
  const needsK6 = groups.some(({ type, behavior }) => type === 'k6' && !(behavior as K6Options).preinstalled);
  if (!needsK6 || (extrasFolder !== null && existsSync(join(extrasFolder, SENT_K6.replace('extras/', ''))))) return [];
  const hint =
    'send yours with --with k6=FOLDER, a folder that contains only k6; if their image has it, set preinstalled: true in the behavior';
  return [{ code: 'QUILT_K6_MISSING', message: 'the instances would have no k6, because quilt-swarm does not ship it', hint }];
}
