// A session that collects histories, and turns them into an example with the worker's own masking.

import { createRedactor } from '../../../node/base/redactor.ts';
import { callIdentifierOf, type HistorySource } from '../../../node/base/trace/session-history.ts';
import type { PlannedSession } from '../../../node/plan/plan-types.ts';
import { buildExample } from '../../../node/runtime/worker/examples/build-example.ts';
import { Draft } from '../../../node/runtime/worker/examples/draft.ts';
import { DEFAULT_EXAMPLE_OPTIONS, type Example } from '../../../node/stats/examples/example-types.ts';

export function recordedSession(secrets: readonly string[] = []) {
  const sources = new Set<HistorySource>();
  const rethrow = (error: unknown): never => {
    throw error;
  };
  return {
    addHistory: (source: HistorySource): void => void sources.add(source),
    callIdentifier: () => callIdentifierOf([...sources].reverse()),
    example(): Example {
      const planned = { endpointIndex: 0, meetingIndex: -1 } as PlannedSession;
      const draft = new Draft(
        { planned, dueMs: 0, runStartMs: 0, historySources: [...sources].reverse(), secrets: [], isHealthy: true },
        rethrow,
      );
      const steps = buildExample(draft, { kind: 'healthy' }, 0, {
        group: 'sample',
        type: 'sample',
        options: DEFAULT_EXAMPLE_OPTIONS,
        redactor: createRedactor(secrets),
        redactTag: (_, value) => value,
        toUnixMs: (clockMs) => 1_700_000_000_000 + clockMs,
      });
      let step = steps.next();
      while (!step.done) step = steps.next();
      return step.value;
    },
  };
}

/** One line for each message and state: `>` is sent, `<` is received, and `again` marks a retransmission. */
export const transcriptOf = ({ events }: Example): string[] =>
  events.map((event) => {
    if (event.kind !== 'message') return 'text' in event ? event.text : event.kind;
    const name = event.summary.replace(/^SIP\/2.0 /, '').split(' ')[0];
    return `${event.direction === 'sent' ? '>' : '<'} ${name}${event.retransmission ? ' again' : ''}`;
  });
