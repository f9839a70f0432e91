// atop's raw logs. Their layout changes with atop's version, so atop reads them itself, and this reads its parsable
// output (atop(1), PARSEABLE OUTPUT). That output is taken as a file too, for hosts with another version. A sample
// tells of the interval before it; the one after RESET tells of all the time since boot, and is left out.

import { execFile } from 'node:child_process';
import { open, readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { formatDuration } from '../base/duration.ts';
import type { MetricUnit, Tags } from '../report/stats-types.ts';
import type { PullContext, PulledSource, SourceContext, Span } from './metric.ts';

const LABELS = 'CPU,CPL,MEM,DSK,NET';
const RAW_MAGIC = 0xfeedbeef;
const TEXT_MIB_MAX = 64;
/** The sample that covers a run's end comes up to an interval later: ten minutes, as atop is installed. */
const LATER_MS = 16 * 60_000;
const SAMPLES_MIN = 3;

type Figure = readonly [name: string, unit: MetricUnit, value: number, tags?: Tags];

function figuresOf(label: string, fields: readonly string[], seconds: number): Figure[] {
  const numbers = fields.map(Number);
  const [device = ''] = fields;
  switch (label) {
    case 'CPU': {
      const [, , system = 0, user = 0, nice = 0, idle = 0, wait = 0, irq = 0, softIrq = 0, steal = 0] = numbers;
      const busy = system + user + nice + irq + softIrq;
      const all = busy + idle + wait + steal;
      return [
        ['host_cpu', 'percent', busy / all],
        ['host_cpu_steal', 'percent', steal / all],
      ];
    }
    case 'CPL': {
      const [, load = 0] = numbers;
      return [['host_load', 'count', load]];
    }
    case 'MEM': {
      const [, all = 0, free = 0, cache = 0, buffers = 0, , , reclaimable = 0, , shared = 0] = numbers;
      return [['host_memory', 'percent', 1 - (free + cache + buffers + reclaimable - shared) / all]];
    }
    case 'DSK': {
      const [, busyMs = 0] = numbers;
      return [['host_disk_busy', 'percent', Math.min(1, busyMs / 1000 / seconds), { disk: device }]];
    }
    case 'NET': {
      if (device === 'upper' || device === 'lo') return [];
      const [, , bytesIn = 0, , bytesOut = 0] = numbers;
      const tags = { interface: device };
      return [
        ['host_net_in', 'bps', (8 * bytesIn) / seconds, tags],
        ['host_net_out', 'bps', (8 * bytesOut) / seconds, tags],
      ];
    }
    default:
      return [];
  }
}

function readSamples(text: string, { span, findings }: PullContext): void {
  let isSinceBoot = false;
  let intervalMsMax = 0;
  // What follows the last line feed was cut off.
  for (const line of text.split(/\r?\n/).slice(0, -1)) {
    if (line === 'RESET' || line === 'SEP') isSinceBoot = line === 'RESET';
    const [label = '', host = '', epoch, , , interval, ...fields] = line.split(' ');
    const seconds = Number(interval);
    const fromMs = Math.max(span.fromMs, (Number(epoch) - seconds) * 1000);
    const toMs = Math.min(span.toMs, Number(epoch) * 1000);
    if (isSinceBoot || !(fromMs < toMs)) continue;
    intervalMsMax = Math.max(intervalMsMax, seconds * 1000);
    for (const [name, unit, value, tags] of figuresOf(label, fields, seconds))
      findings.line({ name, unit, tags: { host, ...tags } })((fromMs + toMs) / 2, value);
  }
  if (intervalMsMax * SAMPLES_MIN > span.toMs - span.fromMs)
    findings.lack(`its samples are means over ${formatDuration(intervalMsMax)}, too long for this run: record with atop -w FILE 1`);
}

async function isRawLog(path: string): Promise<boolean> {
  const state = await stat(path).catch(() => null);
  if (!state?.isFile()) throw new Error('there is no such file');
  const file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(256)).finally(() => file.close());
  if (buffer.readUInt32LE() === RAW_MAGIC) return true;
  if (!/^(RESET|SEP|\w{3} \S+ \d+ \d{4}\/)/.test(buffer.toString()))
    throw new Error('it is neither a raw log of atop nor what atop -P prints');
  if (state.size > TEXT_MIB_MAX * 2 ** 20) throw new Error(`it is larger than ${TEXT_MIB_MAX} MiB: print less, with -b and -e`);
  return false;
}

/** YYYYMMDDhhmm */
const minuteOf = (atMs: number): string => new Date(atMs).toISOString().replace(/\D/g, '').slice(0, 12);

/** What atop printed before it failed is worth having: a log that is copied while it grows ends in half a sample. */
function replay({ settings, variable, signal }: SourceContext, { fromMs, toMs }: Span): Promise<{ text: string; failure: Error | null }> {
  const args = ['-r', resolve(settings.from), '-P', LABELS, '-b', minuteOf(fromMs), '-e', minuteOf(toMs + LATER_MS)];
  const options = { env: { PATH: variable('PATH'), TZ: 'UTC' }, signal, killSignal: 'SIGKILL', maxBuffer: TEXT_MIB_MAX * 2 ** 20 } as const;
  return new Promise((done) => {
    execFile('atop', args, options, (error, text, said) => {
      if (error === null) return done({ text, failure: null });
      const reason = error.code === 'ENOENT' ? 'atop is not installed here' : `atop failed (${said.trim().slice(0, 160) || error.code})`;
      done({ text, failure: new Error(`${reason}: name a file with what atop -r LOG -P ${LABELS} prints on its host`) });
    });
  });
}

/** Before any log: atop reads the header, which tells whether it can read the rest, and no more. */
const LONG_AGO_MS = Date.UTC(2001, 0);

export const metricSource: PulledSource = {
  kind: 'pulled',
  name: 'atop',
  example: 'atop_20260131',
  secrets: [],
  takes: [],
  complaints: ({ settings }) => (settings.from.includes('://') ? ['it reads a file: copy the log here'] : []),
  async check(context) {
    if (await isRawLog(context.settings.from)) {
      const { failure } = await replay(context, { fromMs: LONG_AGO_MS, toMs: LONG_AGO_MS });
      if (failure !== null) throw failure;
    }
    return Number.NaN;
  },
  async pull(context) {
    const path = context.settings.from;
    if (!(await isRawLog(path))) return readSamples(await readFile(path, 'utf8'), context);
    const { text, failure } = await replay(context, context.span);
    readSamples(text, context);
    if (failure !== null) throw failure;
  },
};
