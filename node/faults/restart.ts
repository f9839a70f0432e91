// restart: a service is ended, is away for the fault's length, and is started again: by the command that `scout.yaml` has
// for it, or by systemd. A supervisor that is faster shortens the fault, and nothing is started twice.

import { z } from 'zod';
import { nameShape } from '../plan/option-shapes.ts';
import { withShortForm } from '../scout/network/options.ts';
import { downAndUp, lacksNothing } from '../scout/victims.ts';
import type { HostFault } from './fault.ts';

const options = withShortForm(
  'process',
  z.string(),
  z.strictObject({ process: nameShape, signal: z.enum(['TERM', 'KILL']).default('TERM') }),
);

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'restart',
  actor: 'scout',
  summary: 'ends a process or unit, and starts it again afterwards',
  options,
  example: 'mixer',
  describe: ({ process, signal }) => `${process} is ${signal === 'KILL' ? 'killed' : 'shut down'}, and started again`,
  reach: ({ process }) => ({ processes: [process] }),
  lacks: lacksNothing,
  changes: ({ process, signal }, context) => downAndUp(process, `SIG${signal}`, context),
};
