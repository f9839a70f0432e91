// Returns a restarted `seed` to its run, with its former identity and the settings of its ticket, and ends with the
// swarm's report and exit code.

import { founderOf } from '../../../bootstrap/ticket.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { err, out } from '../../adapters/terminal.ts';
import { type ExitName, fail, ok, type Result } from '../../base/errors.ts';
import { removeResults } from '../../runtime/run-folder.ts';
import { type ComposeInit, composeNode } from '../compose/compose-node.ts';
import { checkProgramVersion, settingsOf } from '../compose/joining.ts';
import { openOutputs } from '../compose/outputs.ts';
import { currentTicket } from '../control/current-ticket.ts';
import { collectReport } from '../control/folder-target.ts';
import { type RememberedSwarm, recordMembers } from '../control/member-file.ts';
import { loadOperatorKey } from '../control/operator.ts';
import { readSwarmSummary, resultsFolderOf } from '../control/report-location.ts';
import type { OpenConsole } from '../options/console-flags.ts';
import { programVersion } from '../program-version.ts';
import { withoutCommandResult } from '../report/command-result.ts';
import { concludeRun } from './conclude-run.ts';
import { type DriveRunOptions, driveRun } from './drive-run.ts';
import { leaveReport } from './leave-report.ts';

export interface RejoinInit extends Pick<DriveRunOptions, 'prepared' | 'folder' | 'flags' | 'gate'> {
  readonly remembered: RememberedSwarm;
  readonly onListening?: (ticket: string, addresses: readonly string[]) => void;
  readonly node: Pick<ComposeInit, 'listen' | 'announce' | 'labels' | 'extrasFolder' | 'artifacts'>;
}

/** Prefers the port of the first ticket's address, which the other nodes keep dialing. An announced port need not be a local one. */
export function formerListen(listen: ComposeInit['listen'], ticketAddress = ''): ComposeInit['listen'] {
  const port = /\/tcp\/(\d+)/.exec(ticketAddress)?.[1];
  if (port === undefined) return listen;
  if ('preferredPort' in listen) return listen.isRequired === true ? listen : { preferredPort: Number(port) };
  return listen.map((address) => address.replace(/\/tcp\/0$/, `/tcp/${port}`));
}

/** A run that is ending admits no node and would not wait for this one, so only its report is fetched. */
async function awaitEnd({ folder, flags, gate }: RejoinInit): Promise<Result<ExitName>> {
  await collectReport(folder);
  const stored = readSwarmSummary(folder);
  if (stored === null) return fail({ code: 'QUILT_RUN_OVER', message: 'the run ended before its report reached this machine' });
  const summary = withoutCommandResult(stored);
  const exit = await concludeRun({ folder, exit: summary.verdict.exit, summary, message: '', flags, gate });
  await leaveReport(folder, flags);
  return ok(exit);
}

export async function rejoinRun(init: RejoinInit, openConsole: OpenConsole): Promise<Result<ExitName>> {
  const { prepared, folder, flags, gate } = init;
  const { ticket, list } = init.remembered;
  const versionProblem = checkProgramVersion(ticket.program);
  if (versionProblem !== null) return fail(versionProblem);
  const operator = loadOperatorKey(folder);
  if (!operator.ok) return operator;
  const ticketText = currentTicket(ticket, list.members, operator.value, wallNowMs());
  if (!ticketText.ok) return ticketText;
  out(ticketText.value);
  const others = list.members.filter(({ node }) => node !== founderOf(ticket));
  if (['draining', 'sealed'].includes(list.phase) && others.some(({ isVoter }) => isVoter)) return awaitEnd(init);
  const outputs = await openOutputs(flags, { keepsRun: true });
  if (!outputs.ok) return outputs;
  const runFolder = resultsFolderOf(folder);
  const composed = await composeNode({
    ...settingsOf(ticket),
    ...init.node,
    seeds: others.flatMap(({ addresses }) => addresses),
    listen: formerListen(init.node.listen, ticket.seeds[0]),
    labels: { name: 'seed', ...init.node.labels },
    dataFolder: folder,
    runFolder,
    role: 'witness',
    price: null,
    version: programVersion(),
    waitsLongerForCoordinator: true,
    outputs: outputs.value,
  });
  if (!composed.ok) return composed;
  init.onListening?.(ticketText.value, composed.value.addresses());
  removeResults(runFolder);
  err(`rejoining swarm ${ticket.swarmId}, which keeps the scenario, policies and limits of its first start`);
  const exited = recordMembers(folder, composed.value.node).then(() => composed.value.exited);
  const swarm = { swarmId: ticket.swarmId, swarmKey: ticket.swarmKey, operator: operator.value };
  const seed = { ...composed.value, exited, swarm, ticket: ticketText.value, localAddresses: [] };
  const submitted = list.runId === null ? {} : { runId: list.runId, isSubmitted: true };
  return ok(await driveRun({ seed, prepared, folder, flags, gate, managed: null, ...submitted }, openConsole));
}
