// Selects samples from a page in the Prometheus text format (0.0.4 or OpenMetrics). Selectors use PromQL syntax, with =
// and != only. A page can have thousands of lines, so only those with the requested metric name are parsed.

export interface PrometheusSelector {
  readonly name: string;
  /** Values stay escaped, as they appear in a page. */
  readonly matchers: readonly { readonly label: string; readonly isEqual: boolean; readonly value: string }[];
}

export interface PrometheusSelection {
  readonly isCounter: boolean;
  /** Keyed by the label text as written. NaN and infinite values are omitted. */
  readonly samples: ReadonlyMap<string, number>;
}

const MATCHER = /(\w+) *(!?=) *"((?:[^"\\]|\\.)*)"/g;
const SELECTOR = new RegExp(`^([a-zA-Z_:][\\w:]*)(?:\\{ *(?:${MATCHER.source}[ ,]*)*\\})?$`);

const parseMatchers = (text: string): PrometheusSelector['matchers'] =>
  [...text.matchAll(MATCHER)].map(([, label = '', operator, value = '']) => ({ label, isEqual: operator === '=', value }));

/** Returns null if the text is not a valid selector. */
export function parsePrometheusSelector(text: string): PrometheusSelector | null {
  const name = SELECTOR.exec(text)?.[1];
  return name === undefined ? null : { name, matchers: parseMatchers(text) };
}

function isSelected(labels: string, { matchers }: PrometheusSelector): boolean {
  const values = new Map(matchers.length === 0 ? [] : parseMatchers(labels).map(({ label, value }) => [label, value]));
  return matchers.every(({ label, isEqual, value }) => ((values.get(label) ?? '') === value) === isEqual);
}

/** Without a TYPE line, as for the components of histograms and summaries, the name's suffix decides. */
function isCounter(page: string, name: string): boolean {
  const type = new RegExp(`^# TYPE ${name} (counter|gauge)`, 'm').exec(page)?.[1];
  return type === undefined ? /_(total|count|sum|bucket)$/.test(name) : type === 'counter';
}

export function selectSamples(page: string, selector: PrometheusSelector): PrometheusSelection {
  const samplePattern = new RegExp(String.raw`^${selector.name}(\{(?:[^"}\n]|"(?:[^"\\\n]|\\.)*")*\})?[ \t]+(\S+)`, 'gm');
  const samples = new Map<string, number>();
  for (const [, labels = '', value] of page.matchAll(samplePattern))
    if (Number.isFinite(Number(value)) && isSelected(labels, selector)) samples.set(labels, Number(value));
  return { isCounter: isCounter(page, selector.name), samples };
}

/** As in Prometheus, a counter that decreased is assumed to have restarted from zero, and so is a new one. */
export function increaseOf(previous: PrometheusSelection, current: PrometheusSelection): number {
  let increase = 0;
  for (const [labels, value] of current.samples) {
    const last = previous.samples.get(labels) ?? 0;
    increase += value >= last ? value - last : value;
  }
  return increase;
}
