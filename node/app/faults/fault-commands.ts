// Converts a break or heal request from the terminal or the console into an operator command. It validates everything
// that the swarm's status shows before anything is signed. Each host checks its own allowlist.

import { randomBytes } from 'node:crypto';
import { stringify } from 'yaml';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { nearest, suggestion } from '../../base/suggest.ts';
import { parseYamlSource } from '../../base/yaml/source-map.ts';
import type { FaultCommand } from '../../core/fault-injection.ts';
import type { OperatorCommand } from '../../core/messages.ts';
import type { FaultRegistry, FaultType } from '../../faults/fault.ts';
import { formatFaultHosts } from '../../faults/scheduler/host-selection.ts';
import type { BreakRequest } from '../../plan/fault-format.ts';
import { FAULT_LIMITS, type Fault, mayMatchWhere } from '../../plan/fault-types.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import { parseManualFault } from '../../scenario/validate/fault.ts';
import { noCoordinatorProblem, runIdOf } from '../control/send-command.ts';

export const makeCommandId = (): string => `h${randomBytes(6).toString('hex')}`;

/** Formats the type's example options as a user would type them. */
export const exampleText = ({ example }: FaultType): string =>
  stringify(example, { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 }).trim();

function faultCommandOf(status: StatusView, fault: FaultCommand): Result<OperatorCommand> {
  const runId = runIdOf(status);
  return runId.ok ? ok({ order: 'fault', runId: runId.value, fault }) : runId;
}

export function buildBreakCommand(status: StatusView, id: string, request: BreakRequest, types: FaultRegistry): Result<OperatorCommand> {
  if (status.phase !== 'running')
    return fail({
      code: 'QUILT_NOT_RUNNING',
      message: `the run is ${status.phase}`,
      hint: 'faults can be injected only while the load is running',
    });
  if (status.silentMs !== undefined) return fail(noCoordinatorProblem(status.silentMs));
  if ((status.plays ?? []).filter(({ isByHand }) => isByHand).length >= FAULT_LIMITS.faultsMax)
    return fail({
      code: 'QUILT_FAULT',
      message: `this run has reached its limit of ${FAULT_LIMITS.faultsMax} manual faults`,
      hint: 'start a new run',
    });
  const fault = resolveFault(status, request, types);
  return fault.ok ? faultCommandOf(status, { do: 'break', id, fault: fault.value }) : fault;
}

/** A name that is both a scenario fault and a fault type means the type if any option is given. */
function resolveFault(status: StatusView, request: BreakRequest, types: FaultRegistry): Result<string | Fault> {
  const { fault: faultName } = request;
  const planned = (status.plays ?? []).filter(({ isByHand }) => !isByHand);
  const scenarioFault = planned.find(({ name }) => name === faultName);
  if (scenarioFault !== undefined && (request.options ?? request.for ?? request.where ?? request.pick) === undefined) return ok(faultName);
  if (types.has(faultName))
    return buildManualFault(status, scenarioFault === undefined ? faultName : `${faultName}-by-hand`, request, types);
  if (scenarioFault !== undefined) {
    const hint = `for another duration or other hosts, use its type: ${scenarioFault.type}`;
    return fail({ code: 'QUILT_FAULT', message: `${faultName} can only be injected as the scenario defines it`, hint });
  }
  const closest = nearest(faultName, [...planned.map(({ name }) => name), ...types.keys()]);
  const hint = closest === null ? 'quilt-swarm break lists them' : `did you mean ${closest}?`;
  return fail({ code: 'QUILT_NO_FAULT', message: `'${faultName}' is neither a fault of this run nor a fault type`, hint });
}

function parseFaultOptions({ fault, options }: BreakRequest): Result<unknown> {
  if (options === undefined) return ok(undefined);
  const source = parseYamlSource(options, `the options of ${fault}`);
  if (!source.ok) return source;
  return source.value.problems.length === 0 ? ok(source.value.value) : fail(...source.value.problems);
}

/** Rewrites a scenario problem for the command line, where there is no source position and keys are flags. */
function toCommandLineProblem({ key = '', message, ...problem }: Problem): Problem {
  const subject = /^(for|where|pick)\b/.test(key) ? `--${key}` : key;
  return { ...problem, message: `${subject}${/^(is|must|needs|has) /.test(message) ? '' : ':'} ${message}` };
}

function buildManualFault({ groups, nodes }: StatusView, name: string, request: BreakRequest, types: FaultRegistry): Result<Fault> {
  const options = parseFaultOptions(request);
  if (!options.ok) return options;
  const fault = parseManualFault(name, { ...request, type: request.fault, options: options.value }, { types, groups: groups ?? null });
  if (!fault.ok) return fail(...fault.problems.map(toCommandLineProblem));
  const { actor, where } = fault.value;
  const eligible = nodes.filter(({ role, state }) => role === actor && state === 'live');
  if (actor === 'coordinator' || eligible.some(({ labels, commandLabels = [] }) => mayMatchWhere(labels, commandLabels, where)))
    return fault;
  const knownLabels = new Set(eligible.flatMap(({ labels }) => Object.entries(labels).map((pair) => pair.join('='))));
  const hint =
    eligible.length === 0 && actor === 'scout'
      ? 'start one on that host: quilt-swarm scout TICKET --allow scout.yaml'
      : `for labels, ${suggestion('', [...knownLabels])}`;
  return fail({ code: 'QUILT_FAULT_NOBODY', message: `there is no ${formatFaultHosts(fault.value, where)} in this run`, hint });
}

/** Allowed in any phase and without a coordinator, so that healing is never blocked. */
export function buildHealCommand(status: StatusView, id: string, name: string | null): Result<OperatorCommand> {
  const names = [...new Set(status.plays?.map((injection) => injection.name))];
  if (name === null || names.includes(name)) return faultCommandOf(status, { do: 'heal', id, name });
  return fail({ code: 'QUILT_NO_FAULT', message: `the run has no fault '${name}'`, hint: suggestion(name, names) });
}
