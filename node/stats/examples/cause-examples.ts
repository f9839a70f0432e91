// Chooses the example that the summary names for each error cause.

import type { Example } from './example-types.ts';

export interface CauseExample {
  readonly side: 'target' | 'generator';
  readonly group: string;
  readonly cause: string;
  readonly exampleId: string;
  readonly exampleMessage: string;
  readonly identifier?: Example['identifiers'][number];
}

/** Prefers an example with an identifier that can be searched for in a server's log. */
export function causeExamplesOf(examples: readonly Example[]): CauseExample[] {
  const candidates = examples.flatMap(({ id, group, reason, identifiers: [identifier] }): CauseExample[] =>
    reason.kind === 'error'
      ? [{ side: reason.side, group, cause: reason.cause, exampleId: id, exampleMessage: reason.text, ...(identifier && { identifier }) }]
      : [],
  );
  const byCause = Map.groupBy(candidates, ({ side, group, cause }) => `${side}\n${group}\n${cause}`);
  return [...byCause.values()].map((same) => same.find(({ identifier }) => identifier !== undefined) ?? same[0]!);
}
