// Tidies a list of imported requests: headers that all of them share are moved to the behavior, identical consecutive
// requests become one with `repeat`, and a list that exceeds the schema's limit is split.

/** A request of the generated scenario. */
export type ImportedStep = Record<string, unknown>;

/** Maximum requests per list. A longer journey is split into nested lists. */
const STEPS_MAX = 200;

/** Serializes steps or their parts for a comparison or a search. JSON has no bigint, so that becomes a string. */
export const stepText = (part: unknown): string => JSON.stringify(part, (_, value) => (typeof value === 'bigint' ? String(value) : value));

/** Removes the headers that all steps share and returns them, or undefined if there are none. */
export function takeCommonHeaders(steps: readonly ImportedStep[]): Readonly<Record<string, string>> | undefined {
  const headersOf = (step: ImportedStep): Record<string, string> => (step.headers ?? {}) as Record<string, string>;
  const [first, ...others] = steps;
  if (first === undefined || others.length === 0) return undefined;
  const common = Object.entries(headersOf(first)).filter(([name, value]) => others.every((step) => headersOf(step)[name] === value));
  for (const step of steps) {
    const specific = Object.entries(headersOf(step)).filter(([name]) => !common.some(([other]) => other === name));
    if (specific.length === 0) delete step.headers;
    else step.headers = Object.fromEntries(specific);
  }
  return common.length === 0 ? undefined : Object.fromEntries(common);
}

/** Merges identical consecutive requests, as produced by polling. */
function mergeRepeats(steps: readonly ImportedStep[]): ImportedStep[] {
  const counted: { readonly step: ImportedStep; readonly text: string; count: number }[] = [];
  for (const step of steps) {
    const text = stepText(step);
    const last = counted.at(-1);
    if (last?.text === text) last.count += 1;
    else counted.push({ step, text, count: 1 });
  }
  return counted.map(({ step, count }) => (count === 1 ? step : { ...step, repeat: count }));
}

export const waitsForServer = (step: ImportedStep): boolean =>
  'until' in step || 'ack' in step || (Array.isArray(step.steps) && step.steps.some(waitsForServer));

/** `key` is the scenario key of a nested list. */
export function splitSteps(steps: readonly ImportedStep[], key: 'requests' | 'steps'): readonly ImportedStep[] {
  if (steps.length <= STEPS_MAX) return steps;
  return Array.from({ length: Math.ceil(steps.length / STEPS_MAX) }, (_, index) => ({
    [key]: steps.slice(index * STEPS_MAX, (index + 1) * STEPS_MAX),
  }));
}

export const compactSteps = (steps: readonly ImportedStep[]): readonly ImportedStep[] => splitSteps(mergeRepeats(steps), 'requests');
