// The operator's computer, as `launch` sets it up with a committee: an observer that opens no port, dials the voters,
// hands the swarm over to them and collects the report. It prints the ticket first.

import { join } from 'node:path';
import { out } from '../../../../node/adapters/terminal.ts';
import { makeSwarm } from '../../../../node/app/control/operator.ts';
import type { RunFlags } from '../../../../node/app/options/run-flags.ts';
import { composeSeed } from '../../../../node/app/run/compose-seed.ts';
import { driveRun } from '../../../../node/app/run/drive-run.ts';
import { prepareRun } from '../../../../node/app/run/prepare-run.ts';
import { EXIT } from '../../../../node/base/errors.ts';
import { openNodeConsole } from '../../../../node/console/node-console.ts';

export interface OperatorInit {
  readonly folder: string;
  readonly scenarioPath: string;
  readonly committee: readonly string[];
  readonly loadNodes: number;
  readonly policy: 'terminate' | 'reelect';
}

const FORM_MS_MAX = 180_000;
const TICKET_MS = 3_600_000;

const { folder, scenarioPath, committee, loadNodes, policy } = JSON.parse(process.argv[2] ?? '') as OperatorInit;
const flags = { variable: {}, tag: {}, out: [], quiet: true, onCoordinatorLoss: policy } as unknown as RunFlags;
const prepared = await prepareRun(scenarioPath, flags);
const seed = await composeSeed({
  swarm: makeSwarm(),
  folder,
  dataFolder: folder,
  runFolder: join(folder, 'report'),
  listen: [],
  announce: [],
  committee,
  isVoter: false,
  waitsLongerForCoordinator: true,
  expectNodes: loadNodes,
  witnesses: 1 + committee.length,
  formMsMax: FORM_MS_MAX,
  ticketMs: TICKET_MS,
});
if (!prepared.ok || !seed.ok) throw new Error(JSON.stringify([prepared, seed].filter(({ ok }) => !ok)));
out(seed.value.ticket);
process.exitCode = EXIT[await driveRun({ seed: seed.value, prepared: prepared.value, folder, flags, managed: null }, openNodeConsole)];
