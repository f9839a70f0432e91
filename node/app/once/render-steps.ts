// Formats `run --once` for a terminal: one line for each step, and the whole exchange only for the first failure.

import { createStyle, type Style } from '../../results/present/terminal/style.ts';
import { padRight, truncate } from '../../results/present/terminal/text.ts';
import { plural } from '../../stats/units.ts';
import type { LoggedEvent, PrintedEvent } from './events.ts';
import { createRenderer, eventLines } from './render.ts';
import { hasReceived, isFailure, type Step, StepCollector, statusOf } from './steps.ts';

const PLAIN = createStyle(false);
const NAME_WIDTH_MIN = 16;
const NAME_WIDTH_MAX = 48;
/** Fits a redirect, as in `302→200`. */
const STATUS_WIDTH = 7;
const TIME_WIDTH = 8;
const FOUND_WIDTH_MAX = 16;
const INDENT = '    ';

const indented = (line: string): string => INDENT + line;
const repeatsCheck = (event: PrintedEvent): boolean => event.kind === 'error' && event.cause.startsWith('check-failed:');

/** The line of a request already shows what became of it and of its connection. */
const isShown = (event: LoggedEvent): boolean =>
  event.kind !== 'endpoint' && !(event.kind === 'state' && (event.protocol === 'tls' || event.protocol === 'http'));

/** A request without a name reports no error of its own, so only its status suggests that it has failed. */
function mayHaveFailed({ request, response, name }: Step): boolean {
  return request !== null && name === null && (response === null || (statusOf(response) ?? 0) >= 400);
}

function findingsText({ events }: Step): string {
  const checks = events.filter((event) => event.kind === 'check');
  const passedCount = checks.filter(({ passed }) => passed).length;
  const captures = events
    .filter((event) => event.kind === 'capture')
    .map(({ name, found }) => (found === null ? `no ${name}` : `${name}=${truncate(found, FOUND_WIDTH_MAX)}`));
  const checksText = `${passedCount < checks.length ? `${passedCount} of ` : ''}${plural(checks.length, 'check')}`;
  return [...(checks.length > 0 ? [checksText] : []), ...captures].join(', ');
}

function requestText({ events, name, response }: Step, nameWidth: number): string {
  const messages = events.filter((event) => event.kind === 'message');
  const responses = messages.filter(({ direction }) => direction === 'received');
  const [first] = messages;
  const label = name ?? first?.summary.replace(/ \w+:\/\/[^/]+| HTTP\/\S+$/, ' ') ?? '';
  const statuses = [...(messages.length > 2 ? responses.slice(0, 1) : []), response].map((each) =>
    each === null ? '---' : statusOf(each),
  );
  const measuredMs = responses.reduce((sumMs, { timingsMs }) => sumMs + (timingsMs?.total ?? Number.NaN), 0);
  const durationMs = (response !== null && measuredMs) || (events.at(-1)?.atMs ?? 0) - (first?.atMs ?? 0);
  const time = events.length > 1 ? `${Math.round(durationMs)} ms` : '';
  return `${padRight(truncate(label, nameWidth), nameWidth)} ${statuses.join('→').padStart(STATUS_WIDTH)} ${time.padStart(TIME_WIDTH)}`;
}

/** Returns a function that renders the events of one turn of the event loop. */
export function createStepRenderer(style: Style, groupWidth: number, columns: number): (events: readonly LoggedEvent[]) => string[] {
  const renderEvent = createRenderer(style, groupWidth);
  const textWidth = columns - groupWidth - 4;
  const nameWidth = Math.max(NAME_WIDTH_MIN, Math.min(NAME_WIDTH_MAX, Math.floor(textWidth * 0.4)));
  const collectors = new Map<string | null, StepCollector>();
  /** By group, the step that best explains a failure that is reported without one. */
  const suspects = new Map<string | null, Step>();
  /** By group, the request of its first failure. */
  const failedRequests = new Map<string | null, string | undefined>();
  let hasShownDetails = false;

  const detailLines = (step: Step | undefined): string[] => {
    hasShownDetails = true;
    return (step?.events ?? []).flatMap((event) => eventLines(event, style)).map(indented);
  };

  const failureLines = (step: Step, { kind, group }: PrintedEvent): string[] => {
    const { events, request } = step;
    if (!failedRequests.has(group)) failedRequests.set(group, request?.summary);
    if (!hasShownDetails) return detailLines(kind === 'message' ? step : suspects.get(group));
    const reasons = events.slice(1).filter((event) => isFailure(event) && !repeatsCheck(event));
    const reasonLines = reasons.map((event) => truncate(eventLines(event, PLAIN).join(' '), columns - INDENT.length));
    return [...(request === null ? [] : [`> ${request.summary}`]), ...reasonLines].map(indented);
  };

  const noteSuspect = (step: Step, group: string | null): void => {
    const suspect = suspects.get(group);
    const hasBetterSuspect = suspect !== undefined && mayHaveFailed(suspect);
    if (mayHaveFailed(step) || (hasReceived(step) && !hasBetterSuspect)) suspects.set(group, step);
  };

  const stepLines = (step: Step): string[] => {
    const first = step.events[0] as PrintedEvent;
    const hasFailed = step.events.some(isFailure);
    const [firstLine = ''] = eventLines(first, PLAIN);
    const subject = step.request === null ? firstLine.replace(/^[✓✗] /, '') : requestText(step, nameWidth);
    const findings = first.kind === 'message' ? findingsText(step) : '';
    // Errors and a script's output are not shortened, because nothing else shows them.
    const isWhole = first.kind === 'state' || isFailure(first);
    const text = isWhole ? subject : truncate(`${subject}  ${findings}`.trimEnd(), textWidth);
    const isJudged = first.kind === 'check' || (step.response !== null && !mayHaveFailed(step));
    const sign = hasFailed ? style.bad('✗') : isJudged ? style.good('✓') : ' ';
    const line = `${sign} ${style.name((first.group ?? '').padEnd(groupWidth))}  ${text}`;
    if (hasFailed) return [line, ...failureLines(step, first)];
    noteSuspect(step, first.group);
    return [line];
  };

  const closingLines = (event: PrintedEvent): string[] => {
    if (event.kind === 'result') {
      const request = failedRequests.get(event.group);
      return [...renderEvent(event), ...(request === undefined ? [] : [indented(`> ${request}`)])];
    }
    if (event.kind !== 'verdict' || event.passed || hasShownDetails) return renderEvent(event);
    // Setup, provisioning and teardown report their failure only in the verdict.
    const suspect = [...suspects.values()].find(mayHaveFailed);
    return [...(suspect === undefined ? [] : ['', ...detailLines(suspect)]), ...renderEvent(event)];
  };

  return (events) => {
    const lines: string[] = [];
    const addSteps = (take: (collector: StepCollector) => Step[]): void => {
      for (const collector of collectors.values()) lines.push(...take(collector).flatMap(stepLines));
    };
    for (const event of events.filter(isShown)) {
      if (event.kind === 'request-end' || (event.group !== null && event.kind !== 'result')) {
        const collector = collectors.getOrInsertComputed(event.group, () => new StepCollector());
        collector.add(event);
        continue;
      }
      addSteps((collector) => collector.takeFinished());
      if (event.kind === 'result') addSteps((collector) => collector.takeUnanswered());
      lines.push(...closingLines(event));
    }
    addSteps((collector) => collector.takeFinished());
    return lines;
  };
}
