// Draws the requests of a journey as a waterfall, like a browser's network panel. Each bar is divided into the phases of
// its request, and expands to the request, the response and their timings.

import type { Example } from '../../../stats/examples/example-types.ts';
import { type Exchange, exchangesOf } from '../../../stats/examples/har.ts';
import { formatBytes, formatMs } from '../../../stats/units.ts';
import { element, legend, percent, type ViewContent, type ViewElement } from './element.ts';
import { eventRow, messageText, statusOf, timeCell, toneOf } from './events.ts';

const PHASES = ['queued', 'lookup', 'connecting', 'tls', 'waiting', 'receiving'];

/** The longest pause that is drawn, as a fraction of the longest request. Think times would reduce every bar to a sliver. */
const PAUSE_FRACTION_MAX = 0.25;

type Bar = ReturnType<typeof barOf>;

function barOf(exchange: Exchange) {
  const { request, response, failure } = exchange;
  const endMs = (response ?? failure ?? request).atMs;
  const phases = PHASES.map((name) => ({ name, ms: response?.timingsMs?.[name] ?? 0 })).filter(({ ms }) => ms > 0);
  const phasesMs = phases.reduce((sum, { ms }) => sum + ms, 0);
  // A request is queued before it is sent, so its bar can begin before its event.
  const durationMs = Math.max(endMs - request.atMs, phasesMs);
  return { ...exchange, phases, fromMs: endMs - durationMs, durationMs };
}

/** Moves the first bar to zero, and shortens the pauses in which no request was open. */
function layOut(unplaced: readonly Bar[]): { bars: Bar[]; spanMs: number; isShortened: boolean } {
  const sorted = unplaced.toSorted((left, right) => left.fromMs - right.fromMs);
  const pauseMsMax = PAUSE_FRACTION_MAX * Math.max(...sorted.map(({ durationMs }) => durationMs));
  const originMs = sorted[0]?.fromMs ?? 0;
  let shiftMs = originMs;
  let spanMs = 0;
  const bars = sorted.map((bar) => {
    shiftMs = Math.max(shiftMs, bar.fromMs - spanMs - pauseMsMax);
    const fromMs = bar.fromMs - shiftMs;
    spanMs = Math.max(spanMs, fromMs + bar.durationMs);
    return { ...bar, fromMs };
  });
  return { bars, spanMs, isShortened: shiftMs > originMs };
}

function barRow({ request, response, failure, phases, fromMs, durationMs }: Bar, spanMs: number): ViewElement {
  const end = response ?? failure;
  const tone = failure !== undefined ? 'ex-bad' : response === undefined ? 'ex-dim' : toneOf(response);
  const segments = phases.map(({ name, ms }) =>
    element('i', { class: `ex-${name}`, style: `width:${percent(ms / durationMs)}`, title: `${name} ${formatMs(ms)}` }),
  );
  const position = `margin-left:${percent(fromMs / spanMs)};width:${percent(durationMs / spanMs)}`;
  const summary = element(
    'summary',
    'ex-row',
    timeCell(request.atMs),
    element('span', `ex-clip ${tone === 'ex-bad' ? tone : ''}`, request.summary.replace(/ \w+:\/\/[^/\s]+/, ' ')),
    element('span', tone, response === undefined ? (end ? 'none' : 'open') : statusOf(response)),
    element('span', 'ex-time ex-wide', response?.bodyBytes !== undefined && formatBytes(response.bodyBytes)),
    element('span', 'ex-time', end && formatMs(durationMs)),
    element('span', 'ex-track', element('span', { class: `ex-bar ${tone}`, style: position }, segments)),
  );
  const timings = phases.map(({ name, ms }) => element('span', '', element('i', `ex-${name}`), `${name} ${formatMs(ms)}`));
  return element('details', '', summary, element('p', 'ex-legend', timings), messageText(request), response && messageText(response));
}

export function waterfall(example: Example): ViewContent {
  const { bars, spanMs, isShortened } = layOut(exchangesOf(example).map(barOf));
  const rows = example.events.map((event) => {
    if (event.kind !== 'message') return eventRow(event);
    const bar = bars.find(({ request, response }) => event === request || event === response);
    if (bar !== undefined) return event === bar.request && barRow(bar, spanMs);
    const summary = element('summary', 'ex-row', timeCell(event.atMs), element('span', 'ex-event ex-clip', event.summary));
    return element('details', '', summary, messageText(event));
  });
  const ticks = isShortened ? ['waterfall, pauses shortened'] : ['0', formatMs(spanMs / 2), formatMs(spanMs)];
  const titles = { time: 'ex-time', request: '', status: '', size: 'ex-time ex-wide', duration: 'ex-time' };
  const head = element(
    'div',
    'ex-row ex-head',
    Object.entries(titles).map(([title, className]) => element('span', className, title)),
    element(
      'span',
      'ex-scale',
      ticks.map((tick) => element('span', '', tick)),
    ),
  );
  const seenPhases = PHASES.filter((phase) => bars.some(({ phases }) => phases.some(({ name }) => name === phase)));
  return [element('div', 'ex-waterfall', head, rows), legend(seenPhases)];
}
