// Warns of a `traceContext` that none of the scenario's groups can send.

import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import type { EndpointKind } from '../endpoint-kind.ts';

export function traceContextWarnings(groups: readonly ValidGroup[], kinds: readonly EndpointKind[]): ScenarioFinding[] {
  const canSend = ({ type }: { readonly type: string }): boolean => kinds.some((kind) => kind.type === type && kind.sendsTraceContext);
  if (groups.some((group) => canSend(group) || group.clients?.some(canSend))) return [];
  const names = groups.map(({ name, type }) => `${name} (${type})`).join(', ');
  return [
    {
      path: ['traceContext'],
      part: 'key',
      code: 'QUILT_TRACE_CONTEXT_UNUSED',
      message: `has no effect on the load, because no group can send a traceparent header: ${names}`,
      hint: 'remove it unless the setup or the provisioning needs it; an external program must send the header itself',
    },
  ];
}
