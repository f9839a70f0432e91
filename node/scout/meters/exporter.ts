// One Prometheus exporter of `scout.yaml`. Each selector becomes one series, the sum of what it selects, so an exporter
// cannot make series by itself. A look starts the next scrape and tells of the last one: a window never waits, and the
// figures are a second late. An exporter that does not answer is data, since it may be just what a fault broke.

import type { IncomingMessage } from 'node:http';
import { increaseOf, type Selection, type Selector, select } from './exposition.ts';
import { type Complain, type Meter, sumOf } from './meter.ts';

export interface WatchedExporter {
  readonly url: string;
  /** By the value of the tag `metric`. */
  readonly series: Readonly<Record<string, Selector>>;
  /** In ms. */
  readonly every: number;
}

const ANSWER_MS_MAX = 3_000;
const PAGE_MB_MAX = 8;

/** `fetch`, or an import, would bring a second client into a process that has to stay small. Redirects are not followed. */
async function pageAt(url: URL): Promise<string> {
  const { get } = url.protocol === 'https:' ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');
  const signal = AbortSignal.timeout(ANSWER_MS_MAX);
  try {
    const headers = { accept: 'text/plain;version=0.0.4' };
    const answer = await new Promise<IncomingMessage>((resolve, reject) => get(url, { signal, headers }, resolve).on('error', reject));
    let page = '';
    for await (const part of answer.setEncoding('utf8')) {
      page += part;
      if (page.length > PAGE_MB_MAX * 1e6) throw new Error(`its page is larger than ${PAGE_MB_MAX} MB`);
    }
    if (answer.statusCode !== 200) throw new Error(`it answers with status ${answer.statusCode}`);
    return page;
  } catch (error) {
    throw signal.aborted ? new Error(`no answer within ${ANSWER_MS_MAX / 1000} s`) : error;
  }
}

export function exporterMeter(exporter: string, { url, series, every }: WatchedExporter, complain: Complain): Meter {
  const selections = new Map<string, Selection>();
  const increases = new Map<string, number>();
  const everyLooks = Math.max(1, Math.round(every / 1000));
  let up = Number.NaN;
  let isScraping = false;
  let looks = 0;

  const take = (page: string): void => {
    for (const [metric, selector] of Object.entries(series)) {
      const before = selections.get(metric);
      const now = select(page, selector);
      if (now.samples.size === 0) complain(`exporter ${exporter}: its page has nothing for ${metric}`);
      // A counter that is missing from one page has not begun again.
      if (now.samples.size === 0 && before?.isCounter === true) continue;
      if (now.isCounter && before !== undefined) increases.set(metric, increaseOf(before, now));
      selections.set(metric, now);
    }
  };

  const scrape = async (): Promise<void> => {
    isScraping = true;
    try {
      take(await pageAt(new URL(url)));
      up = 1;
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      complain(`exporter ${exporter}: ${message || code}`);
      up = 0;
    }
    isScraping = false;
  };

  return ({ level, count, meanwhile }) => {
    level('host_exporter_up', up, { exporter });
    for (const [metric, { isCounter, samples }] of up === 1 ? selections : []) {
      const value = sumOf([...samples.values()]);
      if (isCounter) count('host_exporter_count', increases.get(metric) ?? 0, { exporter, metric });
      else if (value < 0) complain(`exporter ${exporter}: values of ${metric} below zero are left out`);
      else if (samples.size > 0) level('host_exporter_value', value, { exporter, metric });
    }
    increases.clear();
    if (looks++ % everyLooks === 0 && !isScraping) meanwhile(scrape());
  };
}
