// The recorder of an endpoint plug-in. It accepts only what the plug-in declared, and only real measurements: a histogram
// would count NaN or a negative time as 0 ms, which passes every threshold.

import type { MetricDeclaration, MetricKind, Recorder, Tags } from '../../api/plugin.ts';

const IGNORED = { record() {}, add() {}, set() {} };

function declarationProblem(metric: MetricDeclaration | undefined, kind: MetricKind, name: string, tags: Tags = {}): string | null {
  if (metric === undefined) return `${name} is not declared in metrics`;
  if (metric.kind !== kind) return `${name} is declared as a ${metric.kind}, not as a ${kind}`;
  for (const [tag, value] of Object.entries(tags)) {
    if (!metric.tags?.includes(tag)) return `the tag ${tag} of ${name} is not declared`;
    if (typeof value !== 'string') return `the tag ${tag} of ${name} must be a string, not ${String(value)}`;
  }
  return null;
}

/** A wrong call goes to `reject` instead of throwing, because a plug-in would catch the exception and blame the target. */
export function checkedRecorder(recorder: Recorder, metrics: readonly MetricDeclaration[], reject: (error: Error) => void): Recorder {
  const declared = new Map(metrics.map((metric) => [metric.name, metric]));
  const isDeclared = (kind: MetricKind, name: string, tags: Tags | undefined): boolean => {
    const problem = declarationProblem(declared.get(name), kind, name, tags);
    if (problem !== null) reject(new TypeError(problem));
    return problem === null;
  };
  const checked = (name: string, isSigned: boolean, record: (value: number) => void) => (value: number) =>
    Number.isFinite(value) && (isSigned || value >= 0)
      ? record(value)
      : reject(new TypeError(`${name} needs a number${isSigned ? '' : ' that is not negative'}, not ${String(value)}`));
  return {
    trend: (name, tags) =>
      isDeclared('trend', name, tags) ? { record: checked(name, false, recorder.trend(name, tags).record) } : IGNORED,
    counter: (name, tags) =>
      isDeclared('counter', name, tags) ? { add: checked(name, false, recorder.counter(name, tags).add) } : IGNORED,
    rate(name, tags) {
      if (!isDeclared('rate', name, tags)) return IGNORED;
      const { add } = recorder.rate(name, tags);
      return {
        add: (isTrue) =>
          typeof isTrue === 'boolean' ? add(isTrue) : reject(new TypeError(`${name} needs true or false, not ${String(isTrue)}`)),
      };
    },
    gauge(name, tags) {
      if (!isDeclared('gauge', name, tags)) return IGNORED;
      const { set, add } = recorder.gauge(name, tags);
      return { set: checked(name, true, set), add: checked(name, true, add) };
    },
  };
}
