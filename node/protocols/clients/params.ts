// The values that a user passes when it starts a client session, which the client's options use as ${params.NAME}.

import { namesIn } from '../../plan/substitute.ts';

export const PARAMS_PREFIX = 'params.';

function templateNamesIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return namesIn(value);
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(templateNamesIn) : [];
}

/** Returns the names of the parameters that options use at any depth. */
export const paramsIn = (options: unknown): string[] =>
  [...new Set(templateNamesIn(options))].flatMap((name) => (name.startsWith(PARAMS_PREFIX) ? name.slice(PARAMS_PREFIX.length) : []));
