// Finds in the text of a script what k6 does not report: its metrics, the variables that it reads, and the error statuses
// that its checks expect.

import { comparedStatusesIn } from '../../protocols/http/status-comparisons.ts';
import type { MetricDeclaration, MetricKind } from '../../stats/stats-types.ts';
import { customMetric } from './metrics.ts';

export interface VariableUse {
  readonly names: readonly string[];
  /** The script also uses `__ENV` as a whole or with a computed name, so `names` may be incomplete. */
  readonly isIndirect: boolean;
}

const COMMENT = /^[ \t]*\/\*[\s\S]*?\*\/|(?:^|[ \t])\/\/.*/gm;
const DIRECT_READ = /\b__ENV\s*(?:\??\.\s*(?!hasOwnProperty)(\w+)|(?:\?\.)?\[\s*['"`](\w+)['"`]\s*\])/g;
const DESTRUCTURING = /\{([^{}]*)\}\s*=\s*__ENV\b(?!\s*[.[?])/g;
/** `getEnv('NAME')`, `env.NAME` and `'NAME' in __ENV`. */
const INDIRECT_READ = /(?:env|Env|ENV)\w*(?:[([]\s*['"`]|\.)([A-Z][A-Z\d_]*)\b|['"](\w+)['"]\s+in\s+__ENV/g;
/** A named condition, as in `gone: (r) => r.status === 404`, up to the comma or brace that ends it. */
const CONDITION = /:\s*(?:\([^()]*\)\s*=>|\w+\s*=>|function\s*\w*\([^()]*\))((?:\[[^\]]*\]|[^,}[])*)/g;
const STATUS_ASSERTION = /\bexpect\([\w.]*\bstatus\b[^()]*\)\.(?:to\.(?:be\.)?(?:equal|eql?)|toBe|toEqual)\((\d+)/g;

export const codeOf = (source: string): string => source.replace(COMMENT, '');
const capturesOf = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].flatMap((match) => match.slice(1).filter(Boolean));

/** Finds the metrics with a literal name. Any other is recorded too, but reports do not know its unit. */
export function metricsIn(sources: readonly string[]): MetricDeclaration[] {
  const pattern = /\bnew\s+(?:\w+\.)?(Trend|Counter|Rate|Gauge)\(\s*['"`](\w+)['"`]\s*(,\s*(?:true|!0))?\s*[,)]/g;
  return sources
    .flatMap((source) => [...source.matchAll(pattern)])
    .map(([, type = '', name = '', isTime]) => customMetric(name, type.toLowerCase() as MetricKind, isTime ? 'time' : 'default'));
}

export function variablesIn(sources: readonly string[]): VariableUse {
  const code = sources
    .filter((source) => /env/i.test(source))
    .map(codeOf)
    .join('\n');
  const destructured = capturesOf(code, DESTRUCTURING).flatMap((list) => capturesOf(list, /(?:^|,)\s*(\w+)/g));
  const isIndirect = /\b__ENV\b/.test(code.replace(DESTRUCTURING, '').replace(DIRECT_READ, ''));
  const names = [...capturesOf(code, DIRECT_READ), ...destructured, ...(isIndirect ? capturesOf(code, INDIRECT_READ) : [])];
  return { names: [...new Set(names)].sort(), isIndirect };
}

/** Returns the statuses from 400 up that a check or an assertion compares a response with. */
export function checkedStatusesIn(sources: readonly string[]): number[] {
  const code = sources
    .filter((source) => /\b(check|expect)\b/.test(source))
    .map(codeOf)
    .join('\n');
  const tested = capturesOf(code, CONDITION).flatMap((condition) => (/\bif\b|!\(/.test(condition) ? [] : comparedStatusesIn(condition)));
  const statuses = [...tested, ...capturesOf(code, STATUS_ASSERTION).map(Number)];
  return [...new Set(statuses)].filter((status) => status >= 400 && status < 600).sort();
}
