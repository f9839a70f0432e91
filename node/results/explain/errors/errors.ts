// Builds the errors of a summary: each cause with its count, the requests that had it, and their example sessions.

import type { CauseExample } from '../../../stats/examples/cause-examples.ts';
import type { ErrorCount } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import type { SummaryFacts } from '../../measure/summary-facts.ts';
import type { ErrorsSummary } from '../../schemas/summary-types.ts';
import { commonFactorsOf } from './common-factors.ts';

/** Maximum number of causes listed. The totals include all causes. */
const CAUSES_SHOWN = 100;
/** For each cause. Its count includes the errors of further requests. */
const REQUESTS_SHOWN = 20;

export const sortedErrors = (aggregate: Aggregate): ErrorCount[] =>
  [...aggregate.errors.values()].sort(
    (left, right) =>
      right.count - left.count || (`${left.side} ${left.group} ${left.cause}` < `${right.side} ${right.group} ${right.cause}` ? -1 : 1),
  );

const sessionFieldsOf = (example: CauseExample | undefined) =>
  example && {
    exampleId: example.exampleId,
    exampleMessage: example.exampleMessage,
    ...(example.identifier && { identifier: example.identifier }),
    ...(example.culprit && { culprit: example.culprit }),
  };

/** The cause itself gets the example session of its most frequent request. */
function causeSummary({ timeline }: Aggregate, error: ErrorCount, allExamples: readonly CauseExample[]): ErrorsSummary['causes'][number] {
  const isOfError = ({ group, cause }: Pick<ErrorCount, 'group' | 'cause'>): boolean => group === error.group && cause === error.cause;
  const examples = allExamples.filter((example) => example.side === error.side && isOfError(example));
  const exampleOf = (request: string): CauseExample | undefined => examples.find((example) => example.request === request);
  const requests = [...timeline.requestCauses.values()]
    .filter((traced) => error.side === 'target' && isOfError(traced))
    .sort((left, right) => right.count - left.count || (left.request < right.request ? -1 : 1))
    .slice(0, REQUESTS_SHOWN)
    .map(({ request, count }) => ({ request, count, ...sessionFieldsOf(exampleOf(request)) }));
  const candidates = [...requests.flatMap(({ request }) => exampleOf(request) ?? []), ...examples];
  const example = candidates.find(({ identifier }) => identifier !== undefined) ?? candidates[0];
  return { ...error, ...sessionFieldsOf(example), ...(requests.length > 0 && { requests }) };
}

export function errorsSummary(aggregate: Aggregate, { nodes, keepsExamples, causeExamples = [] }: SummaryFacts): ErrorsSummary {
  const causes = sortedErrors(aggregate);
  const total = (side: string): number => causes.reduce((sum, cause) => sum + (cause.side === side ? cause.count : 0), 0);
  const commonFactors = commonFactorsOf(aggregate, nodes);
  return {
    targetTotal: total('target'),
    generatorTotal: total('generator'),
    causes: causes.slice(0, CAUSES_SHOWN).map((error) => causeSummary(aggregate, error, causeExamples)),
    ...(keepsExamples && causes.length > 0 && { keepsExamples }),
    ...(commonFactors.length > 0 && { commonFactors }),
  };
}
