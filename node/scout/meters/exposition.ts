// Picks samples out of a page in Prometheus' text format (0.0.4, and OpenMetrics). A selector is written as in PromQL,
// with = and != only. Pure; a page has thousands of lines, and only those of the wanted name are taken apart.

export interface Selector {
  readonly name: string;
  /** Values stay escaped, as they stand in a page. */
  readonly matchers: readonly { readonly label: string; readonly isEqual: boolean; readonly value: string }[];
}

export interface Selection {
  readonly isCounter: boolean;
  /** By their labels as written. Without NaN and infinities. */
  readonly samples: ReadonlyMap<string, number>;
}

const MATCHER = /(\w+) *(!?=) *"((?:[^"\\]|\\.)*)"/g;
const SELECTOR = new RegExp(`^([a-zA-Z_:][\\w:]*)(?:\\{ *(?:${MATCHER.source}[ ,]*)*\\})?$`);

const matchersIn = (text: string): Selector['matchers'] =>
  [...text.matchAll(MATCHER)].map(([, label = '', operator, value = '']) => ({ label, isEqual: operator === '=', value }));

/** Null when it is none. */
export function parseSelector(text: string): Selector | null {
  const name = SELECTOR.exec(text)?.[1];
  return name === undefined ? null : { name, matchers: matchersIn(text) };
}

function isSelected(labels: string, { matchers }: Selector): boolean {
  const values = new Map(matchers.length === 0 ? [] : matchersIn(labels).map(({ label, value }) => [label, value]));
  return matchers.every(({ label, isEqual, value }) => ((values.get(label) ?? '') === value) === isEqual);
}

/** Without a type of its own, its name decides: so it is with the parts of histograms and summaries. */
function isCounter(page: string, name: string): boolean {
  const type = new RegExp(`^# TYPE ${name} (counter|gauge)`, 'm').exec(page)?.[1];
  return type === undefined ? /_(total|count|sum|bucket)$/.test(name) : type === 'counter';
}

export function select(page: string, selector: Selector): Selection {
  const sample = new RegExp(String.raw`^${selector.name}(\{(?:[^"}\n]|"(?:[^"\\\n]|\\.)*")*\})?[ \t]+(\S+)`, 'gm');
  const samples = new Map<string, number>();
  for (const [, labels = '', value] of page.matchAll(sample))
    if (Number.isFinite(Number(value)) && isSelected(labels, selector)) samples.set(labels, Number(value));
  return { isCounter: isCounter(page, selector.name), samples };
}

/** As Prometheus has it: a counter that fell began again at zero. So did one that is new. */
export function increaseOf(before: Selection, now: Selection): number {
  let increase = 0;
  for (const [labels, value] of now.samples) {
    const last = before.samples.get(labels) ?? 0;
    increase += value >= last ? value - last : value;
  }
  return increase;
}
