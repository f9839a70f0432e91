// Describes a loaded script to the parser: its exported `options` and the metrics of its top level. The compiler runs
// `describeScript` in a child process, and reports what it throws as a problem of the script.

import type { CompiledModule } from '../../api/user-code.ts';
import { BUILTIN_METRICS } from '../../stats/metrics/builtin-metrics.ts';
import { METRIC_UNITS, type MetricDeclaration } from '../../stats/stats-types.ts';

export interface ScriptDescription {
  readonly options?: Readonly<Record<string, unknown>>;
  readonly metrics: readonly MetricDeclaration[];
}

export const descriptionOf = ({ description }: CompiledModule): ScriptDescription => description as ScriptDescription;

const METRICS_MAX = 200;
const TAGS_MAX = 8;
const HELP_LENGTH_MAX = 200;

function metricProblem({ name, unit, help, tags }: MetricDeclaration, taken: ReadonlySet<string>): string | null {
  if (typeof name !== 'string' || !/^[a-z][a-z0-9_]{1,63}$/.test(name)) return 'its name must be snake_case of 2 to 64 characters';
  if (taken.has(name)) return 'another metric has this name';
  if (!METRIC_UNITS.includes(unit)) return `its unit must be one of ms, bytes, count, percent and bps, not ${unit}`;
  if (typeof help !== 'string' || help.length > HELP_LENGTH_MAX) return `its help must be text of at most ${HELP_LENGTH_MAX} characters`;
  const areTagsValid = Array.isArray(tags) && tags.length <= TAGS_MAX && tags.every((tag) => /^(?!group$)[a-z_]\w{0,31}$/i.test(tag));
  return areTagsValid ? null : `its tags must be a list of at most ${TAGS_MAX} names other than group, such as ['model']`;
}

/** `reserved` are the metrics of the endpoint type. */
export function describeScript(
  module: Record<string, unknown>,
  declared: readonly MetricDeclaration[],
  reserved: readonly MetricDeclaration[],
): ScriptDescription {
  if (typeof module.default !== 'function')
    throw new TypeError('it must export its iteration: export default async function (user) { ... }');
  for (const name of ['setup', 'teardown'])
    if (module[name] !== undefined && typeof module[name] !== 'function') throw new TypeError(`its export ${name} must be a function`);
  const { options } = module;
  if (options !== undefined && (typeof options !== 'object' || options === null || Array.isArray(options)))
    throw new TypeError('its export options must be an object');
  if (declared.length > METRICS_MAX) throw new RangeError(`it declares more than ${METRICS_MAX} metrics; use tags instead`);
  const taken = new Set([...BUILTIN_METRICS, ...reserved].map(({ name }) => name));
  for (const metric of declared) {
    const problem = metricProblem(metric, taken);
    if (problem !== null) throw new TypeError(`the metric ${metric.name} is invalid: ${problem}`);
    taken.add(metric.name);
  }
  const metrics = declared.map((metric): MetricDeclaration => {
    return metric.kind !== 'rate' && metric.unit === 'percent' ? { ...metric, percentScale: 'unknown' } : metric;
  });
  return { ...(options && { options: options as Record<string, unknown> }), metrics };
}
