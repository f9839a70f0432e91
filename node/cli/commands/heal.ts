// `quilt-swarm heal [NAME]`: reverts active faults. With a running swarm, it sends an operator command and waits for
// the hosts' results; the fault schedule continues. Without a swarm, or with --here, it uses this host's journal and
// needs no key. If anything may be unhealed, it prints the manual recovery commands and exits with 114.

import { existsSync } from 'node:fs';
import { Command, Option } from 'commander';
import { err, print } from '../../adapters/terminal.ts';
import { type ControlTarget, queryNode, withTarget } from '../../app/control/control-client.ts';
import { keyOption, sendOperatorCommand } from '../../app/control/send-command.ts';
import { buildHealCommand, makeCommandId } from '../../app/faults/fault-commands.ts';
import { followInjections, runOption } from '../../app/faults/follow-injections.ts';
import { healHost, journalFolder } from '../../app/faults/host-faults.ts';
import { hostResultLines } from '../../app/faults/injection-view.ts';
import { finish, finishWithProblems } from '../../app/finish.ts';
import type { Problem } from '../../base/errors.ts';
import { type Injection, type InjectionHost, mayBeBroken } from '../../core/fault-injection.ts';
import { healingWaitText } from '../../faults/scheduler/injection-events.ts';
import { healingMsOf, isInjectionOpen } from '../../faults/scheduler/injections.ts';

interface Flags {
  readonly here?: boolean;
  readonly journal?: string;
  readonly run?: string;
  readonly key?: string;
}

const HEAL_HERE_HINT = 'to heal a host without a swarm or key, run quilt-swarm heal --here on it';

async function healHere(journal?: string): Promise<void> {
  if (journal !== undefined && !existsSync(journal))
    return finishWithProblems([
      { code: 'QUILT_FILE', message: `the folder ${journal} does not exist`, hint: "use the folder from the scout's --journal" },
    ]);
  const leftovers = await healHost(journal, (name, wait) => err(healingWaitText(name, wait)));
  if (!leftovers.ok) return finishWithProblems(leftovers.problems, 'faultNotReverted');
  if (leftovers.value.length === 0) print(`no faults remain on this host, according to the journal ${journal ?? journalFolder()}`);
  for (const { name, runId, touched, outcome } of leftovers.value) {
    const result = { state: outcome.is, touched, why: '', commands: [], ...outcome };
    for (const line of hostResultLines(`${name} of run ${runId}`, result)) print(line);
    if (outcome.is === 'stuck') finish('faultNotReverted');
  }
}

const isInDoubt = ({ state }: InjectionHost): boolean => state !== 'healed' && state !== 'refused';
/** An instantaneous fault leaves nothing to revert, even on a host that never confirmed it. */
const mayBeUnhealed = ({ forMs, hosts }: Injection): boolean =>
  hosts.some((host) => isInDoubt(host) && (forMs > 0 || host.state !== 'unconfirmed' || mayBeBroken(host)));

async function healSwarm(target: ControlTarget, name: string | null, key: string | undefined): Promise<void> {
  const sent = await sendOperatorCommand(target, key, (status) => buildHealCommand(status, makeCommandId(), name));
  if (!sent.ok) return finishWithProblems(sent.problems);
  const { runId, plays: knownInjections = [] } = sent.value;
  const ids = knownInjections
    .filter((injection) => (name === null || injection.name === name) && mayBeUnhealed(injection))
    .map(({ id }) => id);
  if (ids.length === 0) return print(`run ${runId}: ${name === null ? 'no fault is active' : `${name} is not active`}`);
  err(`run ${runId}: requested to heal ${name ?? 'everything'}`);
  const { injections, unknownReason } = await followInjections(target, {
    ids,
    isFinished: ({ hosts }) => !hosts.some(isInjectionOpen),
    extraWaitMs: healingMsOf,
    isHealing: true,
  });
  if (unknownReason !== null)
    finishWithProblems([{ code: 'QUILT_FAULT_UNKNOWN', message: unknownReason, hint: HEAL_HERE_HINT }], 'faultNotReverted');
  else if (injections.some(mayBeUnhealed)) finish('faultNotReverted');
}

async function heal(name: string | undefined, flags: Flags, cli: Command): Promise<void> {
  if (flags.here && name !== undefined) cli.error('error: --here heals all faults on this host and takes no name');
  if (flags.here) return healHere(flags.journal);
  const status = await withTarget(flags.run, async (target) => {
    const response = await queryNode(target, { ask: 'status' });
    if (response.ok) await healSwarm(target, name ?? null, flags.key);
    return response;
  });
  if (status.ok) return;
  const hint = flags.run === undefined ? `select a run with --run FOLDER; ${HEAL_HERE_HINT}` : HEAL_HERE_HINT;
  if ((name ?? flags.run) !== undefined) return finishWithProblems(status.problems.map((each): Problem => ({ ...each, hint })));
  err('no swarm is running in this folder (select another with --run): healing this host');
  return healHere();
}

export function command(): Command {
  return new Command('heal')
    .description('undo the active faults of a run, or faults left on this host')
    .argument('[name]', 'name of the fault to undo (default: all)')
    .addOption(new Option('--here', 'undo all faults on this host, without contacting a swarm').conflicts('run'))
    .addOption(
      new Option('--journal <folder>', 'like --here, for a scout that was started with this --journal folder')
        .implies({ here: true })
        .conflicts('run'),
    )
    .addOption(runOption())
    .addOption(keyOption())
    .action(heal);
}
