// Scrapes one Prometheus exporter listed in `scout.yaml`. Each selector becomes one series, the sum of its matches, so
// an exporter cannot create additional series. Each sample starts the next scrape and reports the previous one, so a
// window never waits and the values are one second late. An unresponsive exporter is recorded as down, because that may
// be the effect of a fault.

import type { IncomingMessage } from 'node:http';
import { sum } from '../../../stats/numbers.ts';
import { increaseOf, type PrometheusSelection, type PrometheusSelector, selectSamples } from './exposition.ts';
import type { Meter, ReportMeterError } from './meter.ts';

export interface WatchedExporter {
  readonly url: string;
  /** Keyed by the value of the tag `metric`. */
  readonly series: Readonly<Record<string, PrometheusSelector>>;
  /** Scrape interval in milliseconds. */
  readonly every: number;
}

const SCRAPE_MS_MAX = 3_000;
const PAGE_MB_MAX = 8;

/**
 * Avoids `fetch` and a static import, which would load a second HTTP client into a process that must stay small.
 * Redirects are not followed.
 */
async function fetchPage(url: URL): Promise<string> {
  const { get } = url.protocol === 'https:' ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');
  const signal = AbortSignal.timeout(SCRAPE_MS_MAX);
  try {
    const headers = { accept: 'text/plain;version=0.0.4' };
    const response = await new Promise<IncomingMessage>((resolve, reject) => get(url, { signal, headers }, resolve).on('error', reject));
    let page = '';
    for await (const chunk of response.setEncoding('utf8')) {
      page += chunk;
      if (page.length > PAGE_MB_MAX * 1e6) throw new Error(`the response is larger than ${PAGE_MB_MAX} MB`);
    }
    if (response.statusCode !== 200) throw new Error(`returned status ${response.statusCode}`);
    return page;
  } catch (error) {
    throw signal.aborted ? new Error(`no response within ${SCRAPE_MS_MAX / 1000} s`) : error;
  }
}

export function exporterMeter(exporter: string, { url, series, every }: WatchedExporter, reportError: ReportMeterError): Meter {
  const selections = new Map<string, PrometheusSelection>();
  const increases = new Map<string, number>();
  const samplesPerScrape = Math.max(1, Math.round(every / 1000));
  let up = Number.NaN;
  let isScraping = false;
  let sampleCount = 0;

  const processPage = (page: string): void => {
    for (const [metric, selector] of Object.entries(series)) {
      const previous = selections.get(metric);
      const current = selectSamples(page, selector);
      if (current.samples.size === 0) reportError(`exporter ${exporter}: no samples match ${metric}`);
      // A counter that is missing from one scrape has not been reset.
      if (current.samples.size === 0 && previous?.isCounter === true) continue;
      if (current.isCounter && previous !== undefined) increases.set(metric, increaseOf(previous, current));
      selections.set(metric, current);
    }
  };

  const scrape = async (): Promise<void> => {
    isScraping = true;
    try {
      processPage(await fetchPage(new URL(url)));
      up = 1;
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      reportError(`exporter ${exporter}: ${message || code}`);
      up = 0;
    }
    isScraping = false;
  };

  return ({ level, count, runInBackground }) => {
    level('host_exporter_up', up, { exporter });
    for (const [metric, { isCounter, samples }] of up === 1 ? selections : []) {
      const value = sum([...samples.values()]);
      if (isCounter) count('host_exporter_count', increases.get(metric) ?? 0, { exporter, metric });
      else if (value < 0) reportError(`exporter ${exporter}: negative values of ${metric} are ignored`);
      else if (samples.size > 0) level('host_exporter_value', value, { exporter, metric });
    }
    increases.clear();
    if (sampleCount++ % samplesPerScrape === 0 && !isScraping) runInBackground(scrape());
  };
}
