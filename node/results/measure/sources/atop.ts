// Metric source `atop`: reads atop's raw logs. Their layout depends on the atop version, so atop converts them to its
// parsable output (atop(1), PARSEABLE OUTPUT), which is read here. A file with that output is also accepted, for hosts
// with another version. Each sample covers the preceding interval; the one after RESET covers the time since boot and
// is skipped.

import { execFile } from 'node:child_process';
import { open, readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { formatDuration } from '../../../base/duration.ts';
import type { MetricUnit, Tags } from '../../../stats/stats-types.ts';
import type { TimeSpan } from '../signals/deviations.ts';
import type { PullContext, PulledSource, SourceContext } from './metric.ts';

const LABELS = 'CPU,CPL,MEM,DSK,NET';
const RAW_MAGIC = 0xfeedbeef;
const TEXT_MIB_MAX = 64;
/** The sample that covers the end of a run is written up to one interval later, which is ten minutes by default. */
const TRAILING_SAMPLE_MS = 16 * 60_000;
const SAMPLES_MIN = 3;

type AtopValue = readonly [name: string, unit: MetricUnit, value: number, tags?: Tags];

function valuesOf(label: string, fields: readonly string[], seconds: number): AtopValue[] {
  const numbers = fields.map(Number);
  const [device = ''] = fields;
  switch (label) {
    case 'CPU': {
      const [, , system = 0, user = 0, nice = 0, idle = 0, wait = 0, irq = 0, softIrq = 0, steal = 0] = numbers;
      const busy = system + user + nice + irq + softIrq;
      const total = busy + idle + wait + steal;
      return [
        ['host_cpu', 'percent', busy / total],
        ['host_cpu_steal', 'percent', steal / total],
      ];
    }
    case 'CPL': {
      const [, load = 0] = numbers;
      return [['host_load', 'count', load]];
    }
    case 'MEM': {
      const [, total = 0, free = 0, cache = 0, buffers = 0, , , reclaimable = 0, , shared = 0] = numbers;
      return [['host_memory', 'percent', 1 - (free + cache + buffers + reclaimable - shared) / total]];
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
  // Text after the last line feed is a truncated line.
  for (const line of text.split(/\r?\n/).slice(0, -1)) {
    if (line === 'RESET' || line === 'SEP') isSinceBoot = line === 'RESET';
    const [label = '', host = '', epoch, , , interval, ...fields] = line.split(' ');
    const seconds = Number(interval);
    const fromMs = Math.max(span.fromMs, (Number(epoch) - seconds) * 1000);
    const toMs = Math.min(span.toMs, Number(epoch) * 1000);
    if (isSinceBoot || !(fromMs < toMs)) continue;
    intervalMsMax = Math.max(intervalMsMax, seconds * 1000);
    for (const [name, unit, value, tags] of valuesOf(label, fields, seconds))
      findings.addSeries({ name, unit, tags: { host, ...tags } })((fromMs + toMs) / 2, value);
  }
  if (intervalMsMax * SAMPLES_MIN > span.toMs - span.fromMs)
    findings.reportGap(
      `its samples are averages over ${formatDuration(intervalMsMax)}, which is too coarse for this run: record with atop -w FILE 1`,
    );
}

async function isRawLog(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => null);
  if (!stats?.isFile()) throw new Error('the file does not exist');
  const file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(256)).finally(() => file.close());
  if (buffer.readUInt32LE() === RAW_MAGIC) return true;
  if (!/^(RESET|SEP|\w{3} \S+ \d+ \d{4}\/)/.test(buffer.toString()))
    throw new Error('the file is neither an atop raw log nor the output of atop -P');
  if (stats.size > TEXT_MIB_MAX * 2 ** 20)
    throw new Error(`the file is larger than ${TEXT_MIB_MAX} MiB: limit the time range with -b and -e`);
  return false;
}

/** YYYYMMDDhhmm */
const minuteOf = (atMs: number): string => new Date(atMs).toISOString().replace(/\D/g, '').slice(0, 12);

/** Returns the output even if atop fails, because a log that was copied while it was being written ends in a partial sample. */
function replay({ settings, env, signal }: SourceContext, { fromMs, toMs }: TimeSpan): Promise<{ text: string; failure: Error | null }> {
  const args = ['-r', resolve(settings.from), '-P', LABELS, '-b', minuteOf(fromMs), '-e', minuteOf(toMs + TRAILING_SAMPLE_MS)];
  const options = { env: { PATH: env('PATH'), TZ: 'UTC' }, signal, killSignal: 'SIGKILL', maxBuffer: TEXT_MIB_MAX * 2 ** 20 } as const;
  return new Promise((done) => {
    execFile('atop', args, options, (error, text, stderr) => {
      if (error === null) return done({ text, failure: null });
      const reason =
        error.code === 'ENOENT' ? 'atop is not installed on this machine' : `atop failed (${stderr.trim().slice(0, 160) || error.code})`;
      done({ text, failure: new Error(`${reason}: run atop -r LOG -P ${LABELS} on the log's host, and pass a file with its output`) });
    });
  });
}

/** A time before any log, so that atop reads only the header, which shows whether it supports the file. */
const LONG_AGO_MS = Date.UTC(2001, 0);

export const metricSource: PulledSource = {
  kind: 'pulled',
  name: 'atop',
  details:
    'Reads CPU, steal time, load, memory, disks and interfaces from a log, which needs a compatible atop on the ' +
    'reporting machine. Otherwise, pass the output of `atop -r LOG -P CPU,CPL,MEM,DSK,NET`, concatenated for several ' +
    'hosts. atop samples every ten minutes by default, so start `atop -w LOG 1` for a run.',
  example: 'atop_20260131',
  secrets: [],
  supportedKeys: [],
  validate: ({ settings }) => (settings.from.includes('://') ? ['this source reads a local file: copy the log to this machine'] : []),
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
