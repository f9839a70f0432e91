// Redirects `console.log` and its siblings while a script is loaded. Thousands of users may log in every iteration, so
// lines are limited and masked. The first ones also travel with the metrics, so that the summary shows them wherever the
// nodes are. Direct writes to standard output and standard error are only masked.

import { format } from 'node:util';
import type { GroupContext } from '../../api/endpoint.ts';
import { redactWrites } from '../../base/programs/redacted-stream.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { TokenBucket } from '../../base/token-bucket.ts';
import { SCRIPT_METRIC } from '../../stats/metrics/journey-metrics.ts';

const LINES_PER_S = 10;
const LINES_BURST = 100;
const LINE_LENGTH_MAX = 2000;
/** Each of these lines is a series. */
const SUMMARY_LINES_MAX = 3;
const SUMMARY_LINE_LENGTH_MAX = 100;
const METHODS = ['log', 'info', 'debug', 'dir', 'warn', 'error'] as const;

type LineWriter = (...values: unknown[]) => void;

function createWriter({ clock, recorder, redactor, trace, log }: GroupContext<unknown>): LineWriter {
  const bucket = new TokenBucket(LINES_PER_S, LINES_BURST, clock.nowMs());
  const otherLines = recorder.counter(SCRIPT_METRIC.logLines);
  const summaryLines = new Set<string>();
  let dropped = 0;
  return (...values) => {
    if (!bucket.hasTokens(clock.nowMs())) {
      if (dropped++ === 0) trace?.({ kind: 'state', protocol: 'script', text: 'the script logs too fast, so lines are dropped' });
      return otherLines.add(1);
    }
    bucket.spend(1);
    const raw = format(...values).slice(0, 2 * LINE_LENGTH_MAX);
    const text = (redactor?.text(raw) ?? raw).slice(0, LINE_LENGTH_MAX);
    trace?.({ kind: 'state', protocol: 'script', text });
    log?.(dropped === 0 ? text : `${text} (${dropped} earlier lines were dropped)`);
    dropped = 0;
    const line = sanitizeLine(text.replace(/\s+/g, ' ')).slice(0, SUMMARY_LINE_LENGTH_MAX).toWellFormed();
    if (summaryLines.size < SUMMARY_LINES_MAX) summaryLines.add(line);
    (summaryLines.has(line) ? recorder.counter(SCRIPT_METRIC.logLines, { line }) : otherLines).add(1);
  };
}

/** The console is global, so the first group of the process writes the lines of all. */
const writers: LineWriter[] = [];
let originals: Partial<Console> = {};
const streamRestorers: (() => void)[] = [];

/** Returns the function that ends the redirection. */
export function captureConsole(context: GroupContext<unknown>): () => void {
  const writer = createWriter(context);
  if (writers.push(writer) === 1) {
    originals = Object.fromEntries(METHODS.map((method) => [method, console[method]]));
    for (const method of METHODS) console[method] = (...values: unknown[]) => writers[0]?.(...values);
    const { redactor } = context;
    if (redactor) streamRestorers.push(redactWrites(process.stdout, redactor.text), redactWrites(process.stderr, redactor.text));
  }
  return () => {
    if (writers.includes(writer)) writers.splice(writers.indexOf(writer), 1);
    if (writers.length > 0) return;
    Object.assign(console, originals);
    for (const restore of streamRestorers.splice(0)) restore();
  };
}
