// Sends an operator command to a run: finds a node, gets the run ID from it, signs the command with the operator's key
// and submits it. The key is in the folder of a local run; for a remote run it is given with --key.

import { Option } from 'commander';
import { type Identity, loadIdentity } from '../../adapters/identity.ts';
import { fail, type Problem, type Result } from '../../base/errors.ts';
import { suggestion } from '../../base/suggest.ts';
import type { OperatorCommand } from '../../core/messages.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import { type ControlTarget, queryNode, withTarget } from './control-client.ts';
import { encodeSignedCommand, loadOperatorKey, signOperatorCommand } from './operator.ts';

export const keyOption = (): Option =>
  new Option('--key <file>', 'operator key, which authorizes control of the run (default: from the run folder)').env('QUILT_OPERATOR_KEY');

export function operatorKeyOf({ folder }: ControlTarget, keyPath: string | undefined): Result<Identity> {
  if (keyPath !== undefined) return loadIdentity(keyPath);
  return folder === null ? NO_KEY : loadOperatorKey(folder);
}

/** With `isUrgent`, the command is built from the status of the node that responds, without waiting for a coordinator that may be gone. */
export async function sendOperatorCommand(
  target: ControlTarget,
  keyPath: string | undefined,
  buildCommand: (status: StatusView) => Result<OperatorCommand>,
  { isUrgent = false } = {},
): Promise<Result<StatusView>> {
  const key = operatorKeyOf(target, keyPath);
  if (!key.ok) return key;
  const status = await queryNode<StatusView>(target, { ask: 'status', direct: isUrgent });
  if (!status.ok) return status;
  const operatorCommand = buildCommand(status.value);
  if (!operatorCommand.ok) return operatorCommand;
  const sent = await queryNode<null>(target, {
    ask: 'order',
    order: encodeSignedCommand(signOperatorCommand(status.value.swarmId, key.value, operatorCommand.value)),
  });
  if (sent.ok) return status;
  const [problem] = sent.problems;
  if (problem?.code !== 'QUILT_ORDER_UNSIGNED') return sent;
  const message = `${target.describe?.() ?? 'the node'} refused the key: ${problem.message}`;
  return fail({ ...problem, message, hint: `use operator.key from the folder in which swarm ${status.value.swarmId} was created` });
}

const NO_KEY = fail({
  code: 'QUILT_KEY_MISSING',
  message: 'this command needs the operator key, which a ticket does not contain',
  hint: 'specify it with --key; seed and run store it as operator.key in their folder',
});

/** Returns the swarm's status at the time when the command was accepted. */
export function sendOperatorCommandTo(
  targetArgument: string | undefined,
  keyPath: string | undefined,
  buildCommand: (status: StatusView) => Result<OperatorCommand>,
): Promise<Result<StatusView>> {
  return withTarget(targetArgument, (target) => sendOperatorCommand(target, keyPath, buildCommand));
}

/** Describes a node that has lost contact with the coordinator (StatusView.silentMs). */
export const noCoordinatorText = (silentMs: number): string =>
  `this node has had no contact with a coordinator for ${Math.round(silentMs / 1000)} s`;

/** The command would reach the other nodes late, and a gradual change would take effect abruptly. */
export const noCoordinatorProblem = (silentMs: number): Problem => ({
  code: 'QUILT_NO_COORDINATOR',
  message: `${noCoordinatorText(silentMs)}, so the command cannot be executed now`,
  hint: 'try again when quilt-swarm status shows a coordinator, or use another node',
});

/** Returns the current run ID. Commands include it, so that they cannot be replayed against another run. */
export function runIdOf(status: StatusView): Result<string> {
  if (status.runId !== null) return { ok: true, value: status.runId };
  return fail({ code: 'QUILT_NO_RUN', message: 'the swarm has no run yet', hint: 'wait until it has formed: quilt-swarm status' });
}

/** Returns QUILT_NO_GROUP if the run has no such group. */
export function unknownGroupProblem({ board }: StatusView, group: string): Problem | null {
  const groups = board.groups.map((each) => each.group);
  if (group === '*' || groups.includes(group)) return null;
  return { code: 'QUILT_NO_GROUP', message: `the run has no group '${group}'`, hint: suggestion(group, [...groups, '*']) };
}
