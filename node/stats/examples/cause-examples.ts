// Lists the examples that the summary can name for an error cause, a request or an incident.

import type { Culprit } from '../../base/trace/session-history.ts';
import type { Example } from './example-types.ts';

export interface CauseExample {
  readonly side: 'target' | 'generator';
  readonly group: string;
  readonly cause: string;
  readonly request?: string | undefined;
  readonly exampleId: string;
  readonly exampleMessage: string;
  /** When the error occurred, if that was stored. */
  readonly atUnixMs?: number;
  readonly identifier?: Example['identifiers'][number];
  readonly culprit?: Required<Culprit>;
}

/** Returns the first culprit whose call can be looked up. */
export const identifiedCulpritOf = ({ culprits = [] }: Pick<Example, 'culprits'>): Required<Culprit> | undefined =>
  culprits.flatMap(({ name, identifier }) => (identifier === undefined ? [] : { name, identifier }))[0];

const preferenceOf = ({ culprit, identifier }: CauseExample): number => (culprit === undefined ? Number(identifier !== undefined) : 2);

/** For each cause and request, the examples with an identifier that can be searched for in a server's log come first. */
export function causeExamplesOf(examples: readonly Example[]): CauseExample[] {
  const candidates = examples.flatMap((example): CauseExample[] => {
    const { id, group, reason, startedAtUnixMs, atMs } = example;
    if (reason.kind !== 'error') return [];
    const { side, cause, request, text } = reason;
    const [identifier] = example.identifiers;
    const culprit = identifiedCulpritOf(example);
    const leads = { ...(identifier && { identifier }), ...(culprit && { culprit }) };
    const atUnixMs = Math.round(startedAtUnixMs + atMs);
    return [{ side, group, cause, ...(request && { request }), exampleId: id, exampleMessage: text, atUnixMs, ...leads }];
  });
  const byCause = Map.groupBy(candidates, ({ side, group, cause, request }) => JSON.stringify([side, group, cause, request]));
  return [...byCause.values()].flatMap((same) => same.toSorted((left, right) => preferenceOf(right) - preferenceOf(left)));
}
