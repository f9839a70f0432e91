// A strict parser for the Prometheus text format 0.0.4 and OpenMetrics, written independently from the specifications.
// It reports the errors that promtool would: order, types, names, escapes, duplicate series, decreasing buckets and
// inconsistent counts.

export interface ParsedSample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export interface ParsedExposition {
  readonly samples: readonly ParsedSample[];
  readonly types: ReadonlyMap<string, string>;
  readonly errors: readonly string[];
}

const NAME = '[a-zA-Z_:][a-zA-Z0-9_:]*';
const SAMPLE = new RegExp(`^(${NAME})(?:\\{(.*)\\})? (NaN|[+-]Inf|[-+0-9.eE]+)$`);
const LABEL = /^([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\\n]|\\["\\n])*)"(?:,|$)/;

function readLabels(text: string, reportError: (what: string) => void): Record<string, string> {
  const labels: Record<string, string> = {};
  for (let rest = text; rest !== '';) {
    const match = LABEL.exec(rest);
    if (match === null) {
      reportError(`invalid labels at ${rest}`);
      return labels;
    }
    const [whole, name = '', value = ''] = match;
    if (Object.hasOwn(labels, name)) reportError(`duplicate label ${name}`);
    labels[name] = value.replaceAll(/\\(.)/g, (_all, character) => (character === 'n' ? '\n' : character));
    rest = rest.slice(whole.length);
  }
  return labels;
}

const numberOf = (text: string): number =>
  text === '+Inf' ? Number.POSITIVE_INFINITY : text === '-Inf' ? Number.NEGATIVE_INFINITY : Number(text);

/** Whether a sample name belongs to the family, based on its suffix. */
function belongsToFamily(name: string, family: string, type: string, isOpenMetrics: boolean): boolean {
  if (type === 'histogram') return [`${family}_bucket`, `${family}_sum`, `${family}_count`].includes(name);
  if (type === 'counter' && isOpenMetrics) return name === `${family}_total`;
  return name === family;
}

export function readExposition(page: string, isOpenMetrics = false): ParsedExposition {
  const samples: ParsedSample[] = [];
  const types = new Map<string, string>();
  const violations: string[] = [];
  const seen = new Set<string>();
  let family = '';
  if (!page.endsWith('\n')) violations.push('the last line does not end');
  const lines = page.split('\n').slice(0, -1);
  if (isOpenMetrics && lines.pop() !== '# EOF') violations.push('no # EOF at the end');
  for (const [index, line] of lines.entries()) {
    const reportError = (what: string): void => void violations.push(`line ${index + 1}: ${what}: ${line.slice(0, 120)}`);
    const meta = new RegExp(`^# (HELP|TYPE|UNIT) (${NAME}) (.*)$`).exec(line);
    if (meta !== null) {
      const [, what = '', name = '', text = ''] = meta;
      if (what === 'TYPE') {
        if (types.has(name)) reportError('TYPE twice');
        if (!['counter', 'gauge', 'histogram'].includes(text)) reportError('unknown type');
        if (!isOpenMetrics && text === 'counter' && !name.endsWith('_total')) reportError('a counter whose name does not end in _total');
        types.set(name, text);
        family = name;
      } else if (what === 'HELP' && text === '') reportError('no help');
      else if (what === 'UNIT' && !(isOpenMetrics && name.endsWith(`_${text}`))) reportError('a unit that is not the last word');
      continue;
    }
    const match = SAMPLE.exec(line);
    if (match === null) {
      reportError('neither a comment nor a sample');
      continue;
    }
    const [, name = '', labelText = '', value = ''] = match;
    const type = types.get(family) ?? '';
    if (!belongsToFamily(name, family, type, isOpenMetrics)) reportError(`does not belong to ${family}`);
    const labels = readLabels(labelText, reportError);
    const key = `${name}${JSON.stringify(Object.entries(labels).sort())}`;
    if (seen.has(key)) reportError('a series twice');
    seen.add(key);
    const number = numberOf(value);
    if (type !== 'gauge' && !(number >= 0)) reportError('a count below zero');
    samples.push({ name, labels, value: number });
  }
  return { samples, types, errors: [...violations, ...histogramErrors(samples, types)] };
}

function histogramErrors(samples: readonly ParsedSample[], types: ReadonlyMap<string, string>): string[] {
  const violations: string[] = [];
  for (const [family, type] of types) {
    if (type !== 'histogram') continue;
    const keyOf = ({ le: _le, ...rest }: Readonly<Record<string, string>>): string => JSON.stringify(Object.entries(rest).sort());
    const counts = new Map(samples.filter(({ name }) => name === `${family}_count`).map(({ labels, value }) => [keyOf(labels), value]));
    const sums = new Set(samples.filter(({ name }) => name === `${family}_sum`).map(({ labels }) => keyOf(labels)));
    const last = new Map<string, ParsedSample>();
    for (const sample of samples.filter(({ name }) => name === `${family}_bucket`)) {
      const key = keyOf(sample.labels);
      const previous = last.get(key);
      if (sample.labels.le === undefined) violations.push(`${family}: a bucket without le`);
      if (previous !== undefined && !(numberOf(sample.labels.le ?? '') > numberOf(previous.labels.le ?? '')))
        violations.push(`${family}: le falls`);
      if (previous !== undefined && sample.value < previous.value) violations.push(`${family}: a bucket holds less than the one below`);
      last.set(key, sample);
    }
    for (const [key, sample] of last) {
      if (sample.labels.le !== '+Inf') violations.push(`${family}: no +Inf bucket`);
      if (sample.value !== counts.get(key)) violations.push(`${family}: +Inf is not the count`);
      if (!sums.has(key)) violations.push(`${family}: no sum`);
    }
    if (counts.size !== last.size) violations.push(`${family}: counts without buckets`);
  }
  return violations;
}
