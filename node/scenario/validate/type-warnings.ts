// Warns of settings that are valid, but unsafe or without effect for the types of the scenario's groups.

import { createRedactor } from '../../base/redactor.ts';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import { namesIn } from '../../plan/substitute.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import { type FoundSecrets, isAmong } from '../secrets.ts';
import { keyFinding, valueFinding } from './schema.ts';

/** Every user of a load node can read the arguments of an external program in the process list. */
export function commandLineWarnings(
  groups: readonly ValidGroup[],
  kinds: readonly EndpointKind[],
  secrets: FoundSecrets,
): ScenarioFinding[] {
  return groups.flatMap(({ name, type, behavior }) => {
    const commandLine = kinds.find((kind) => kind.type === type)?.commandLine?.(behavior);
    if (commandLine === undefined) return [];
    const redact = createRedactor(secrets.values).values;
    const holdsSecret = (text: string): boolean =>
      redact(text) !== text || namesIn(text).some((reference) => isAmong(reference, secrets.references[name]));
    const message = 'puts a secret on a command line, where other users of a node can read it';
    const secretArguments = commandLine.args.filter(({ text }) => holdsSecret(text));
    return secretArguments.map(({ path }) =>
      valueFinding(['groups', name, 'behavior', ...path], 'QUILT_SECRET_ARGUMENT', message, commandLine.hint),
    );
  });
}

export function traceContextWarnings(groups: readonly ValidGroup[], kinds: readonly EndpointKind[]): ScenarioFinding[] {
  const canSend = ({ type }: { readonly type: string }): boolean => kinds.some((kind) => kind.type === type && kind.sendsTraceContext);
  if (groups.some((group) => canSend(group) || group.clients?.some(canSend))) return [];
  const names = groups.map(({ name, type }) => `${name} (${type})`).join(', ');
  const message = `has no effect on the load, because no group can send a traceparent header: ${names}`;
  const hint = 'remove it unless the setup or the provisioning needs it; an external program must send the header itself';
  return [keyFinding(['traceContext'], 'QUILT_TRACE_CONTEXT_UNUSED', message, hint)];
}
