// `quilt-swarm break NAME|TYPE`: injects a fault into a running test, regardless of the steady state. The fault is
// either a named one from the scenario or a new one in scenario syntax. The command reports each host's result and
// exits with 104 if none applied it, or with 114 if its healing failed or is unconfirmed. The fault heals automatically,
// even if the command is interrupted. Without arguments, it lists the available faults.

import { Command } from 'commander';
import { err, print } from '../../adapters/terminal.ts';
import { type ControlTarget, findTarget, queryNode, withTarget } from '../../app/control/control-client.ts';
import { keyOption, sendOperatorCommand } from '../../app/control/send-command.ts';
import { buildBreakCommand, exampleText, makeCommandId } from '../../app/faults/fault-commands.ts';
import { followInjections, runOption } from '../../app/faults/follow-injections.ts';
import { stateOfInjection } from '../../app/faults/injection-view.ts';
import { finish, finishWithProblems, nameValue } from '../../app/finish.ts';
import { planTable } from '../../app/plan/plan-view.ts';
import { formatDuration } from '../../base/duration.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { type Injection, mayBeBroken } from '../../core/fault-injection.ts';
import { healingMsOf, isInjectionOpen, wasApplied } from '../../faults/scheduler/injections.ts';
import type { BreakRequest } from '../../plan/fault-format.ts';
import { missOf } from '../../results/measure/impact/hits.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import { loadFaultTypes } from '../../runtime/registry/fault-registry.ts';

interface Flags extends Pick<BreakRequest, 'for' | 'where' | 'pick'> {
  readonly wait?: boolean;
  readonly run?: string;
  readonly key?: string;
}

async function listFaults(targetArgument: string | undefined): Promise<void> {
  const status = await withTarget(targetArgument, (target) => queryNode<StatusView>(target, { ask: 'status' }));
  if (!status.ok && targetArgument !== undefined) return finishWithProblems(status.problems);
  const types = [...(await loadFaultTypes()).values()];
  const width = Math.max(...types.map(({ type }) => type.length)) + 2;
  for (const type of types) print(`${type.type.padEnd(width)}${type.summary}  (e.g. ${shellJoin(exampleText(type))})`);
  const injections = status.ok ? (status.value.plays ?? []) : [];
  const rows = injections.map((injection) => [injection.name, stateOfInjection(injection), `${injection.type}: ${injection.text}`]);
  if (rows.length > 0) for (const line of ['', ...planTable(['fault of this run', 'state', 'what'], rows)]) print(line);
}

async function injectFault(target: ControlTarget, request: BreakRequest, { key, wait = false }: Flags): Promise<void> {
  const id = makeCommandId();
  const types = await loadFaultTypes();
  const sent = await sendOperatorCommand(target, key, (status) => buildBreakCommand(status, id, request, types));
  if (!sent.ok) return finishWithProblems(sent.problems);
  err(`run ${sent.value.runId}: requested fault ${request.fault}`);
  const isFinished = ({ dueSwarmMs, hosts }: Injection): boolean =>
    dueSwarmMs !== null && !hosts.some(wait ? isInjectionOpen : ({ state }) => state === 'cued');
  const { injections, unknownReason } = await followInjections(target, {
    ids: [id],
    isFinished,
    extraWaitMs: (known) => (wait ? (known[0]?.forMs ?? 0) + healingMsOf(known) : 0),
  });
  finishWithOutcome(injections[0], unknownReason, wait);
}

export function finishWithOutcome(injection: Injection | undefined, unknownReason: string | null, wait: boolean): void {
  if (injection?.hosts.some(mayBeBroken)) return finish('faultNotReverted');
  if (injection === undefined || unknownReason !== null) {
    const hint = 'any applied fault heals automatically; check its state with quilt-swarm status';
    return finishWithProblems([{ code: 'QUILT_FAULT_UNKNOWN', message: unknownReason ?? 'the command was not accepted', hint }]);
  }
  if (!wasApplied(injection))
    return finishWithProblems([
      { code: 'QUILT_FAULT_REFUSED', message: `${injection.name}: ${injection.skipped?.why ?? 'no host has applied it'}` },
    ]);
  const miss = wait ? missOf(injection) : undefined;
  if (miss !== undefined)
    return finishWithProblems([{ code: 'QUILT_FAULT_MISSED', message: `${injection.name} was not applied: ${miss.why}` }]);
  if (injection.forMs > 0 && injection.hosts.some(isInjectionOpen))
    print(
      `${injection.text}, for ${formatDuration(injection.forMs)}; to end it early: ${shellJoin('quilt-swarm', 'heal', injection.name)}`,
    );
}

async function breakAction(fault: string | undefined, options: string | undefined, flags: Flags, cli: Command): Promise<void> {
  if (fault === undefined && (flags.for ?? flags.where ?? flags.pick) !== undefined) cli.error("error: missing required argument 'fault'");
  if (fault === undefined) return listFaults(flags.run);
  const target = await findTarget(flags.run);
  if (!target.ok) return finishWithProblems(target.problems);
  await injectFault(target.value, { fault, options, for: flags.for, where: flags.where, pick: flags.pick }, flags);
  await target.value.close();
}

const EXAMPLES = `
Examples:
  quilt-swarm break zookeeper-gone
  quilt-swarm break dependency redis --for 30s --where role=api --pick 50%
  quilt-swarm break blip '{ between: [a, b] }' --for 5s`;

export function command(): Command {
  return new Command('break')
    .description('inject a fault during a run')
    .argument('[fault]', 'name of a fault in the scenario, or a fault type; omit it to list both')
    .argument('[fault-options]', 'options of the fault type as YAML, written as in a scenario')
    .option('--for <duration>', 'duration of the fault, e.g. 30s or 2m')
    .option('--where <NAME=VALUE>', 'select only hosts with this label; repeatable', nameValue)
    .option('--pick <hosts>', 'how many matching hosts to affect: one, all, 2, 50% (default: one; all for client-side faults)')
    .option('--wait', 'wait until the fault has ended')
    .addOption(runOption())
    .addOption(keyOption())
    .addHelpText('after', EXAMPLES)
    .action(breakAction);
}
