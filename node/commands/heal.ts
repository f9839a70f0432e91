// `quilt-swarm heal [NAME]`: puts back what faults have changed. In a running swarm it is an order, and the hosts' answers
// are waited for; the timetable goes on. Without a swarm, or with --here, it works from this host's journal, and needs
// no key. Exit 114 when anything is not known to be healed, with the commands that a person needs.

import { existsSync } from 'node:fs';
import { Command, Option } from 'commander';
import { err, tell } from '../adapters/terminal.ts';
import type { Problem } from '../base/errors.ts';
import { isOpen } from '../goblin/plays.ts';
import type { Play, PlayHost } from '../goblin/types.ts';
import { askFor, type ControlTarget, findTarget } from './parts/control-client.ts';
import { healOrder, makeOrderId } from './parts/fault-orders.ts';
import { finish, finishWithProblems, runCommand } from './parts/finish.ts';
import { followPlays, runOption } from './parts/follow-plays.ts';
import { keyOption, sendOrder } from './parts/give-order.ts';
import { healHost, journalFolder } from './parts/host-hands.ts';
import { deedLines } from './parts/play-view.ts';

interface Flags {
  readonly here?: boolean;
  readonly journal?: string;
  readonly run?: string;
  readonly key?: string;
}

const ON_THE_HOST = 'on a host itself, quilt-swarm heal --here heals everything, without swarm or key';

async function healHere(journal?: string): Promise<void> {
  if (journal !== undefined && !existsSync(journal))
    return finishWithProblems([
      { code: 'QUILT_FILE', message: `there is no folder ${journal}`, hint: "name that of the scout's --journal" },
    ]);
  const leftovers = await healHost(journal);
  if (!leftovers.ok) return finishWithProblems(leftovers.problems, 'faultNotReverted');
  if (leftovers.value.length === 0) tell(`no fault has left anything on this host, says the journal ${journal ?? journalFolder()}`);
  for (const { name, runId, touched, outcome } of leftovers.value) {
    const deed = { state: outcome.is, touched, why: outcome.why ?? '', commands: outcome.is === 'stuck' ? outcome.commands : [] };
    for (const line of deedLines(`${name} of run ${runId}`, deed)) tell(line);
    if (outcome.is === 'stuck') finish('faultNotReverted');
  }
}

const isInDoubt = ({ state }: PlayHost): boolean => state !== 'healed' && state !== 'refused';
/** What happens once leaves nothing, whoever is lost. */
const mayBeBroken = ({ forMs, hosts }: Play): boolean =>
  hosts.some((host) => isInDoubt(host) && (forMs > 0 || host.state !== 'unconfirmed'));

async function healSwarm(target: ControlTarget, name: string | null, key: string | undefined): Promise<void> {
  const given = await sendOrder(target, key, (status) => healOrder(status, makeOrderId(), name));
  if (!given.ok) return finishWithProblems(given.problems);
  const { runId, plays: before = [] } = given.value;
  const ids = before.filter((play) => (name === null || play.name === name) && mayBeBroken(play)).map(({ id }) => id);
  if (ids.length === 0) return tell(`run ${runId}: ${name === null ? 'nothing is broken' : `${name} is not applied`} now`);
  err(`run ${runId}: told to heal ${name ?? 'everything'}`);
  const { plays, unknown } = await followPlays(target, { ids, isOver: ({ hosts }) => !hosts.some(isOpen), isHealing: true });
  if (unknown !== null) finishWithProblems([{ code: 'QUILT_FAULT_UNKNOWN', message: unknown, hint: ON_THE_HOST }], 'faultNotReverted');
  else if (plays.some(mayBeBroken)) finish('faultNotReverted');
}

async function heal(name: string | undefined, flags: Flags, verb: Command): Promise<void> {
  if (flags.here && name !== undefined) verb.error('error: --here heals everything on this host, and takes no name');
  if (flags.here) return healHere(flags.journal);
  const target = await findTarget(flags.run);
  const status = target.ok ? await askFor(target.value, { ask: 'status' }) : target;
  if (target.ok) {
    if (status.ok) await healSwarm(target.value, name ?? null, flags.key);
    await target.value.close();
  }
  if (status.ok) return;
  if ((name ?? flags.run) !== undefined)
    return finishWithProblems(status.problems.map((each): Problem => ({ ...each, hint: ON_THE_HOST })));
  err('no swarm runs in this folder (another is named with --run): healing this host');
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

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), argv);
