// Tests the code that all metric sources share: source selection, limits on the data, and storage in the run folder.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { beginReading } from '../../../../../../node/results/measure/sources/shared/reading-builder.ts';
import {
  mergeWithSaved,
  type PulledReading,
  SAVED_READINGS_FILE,
} from '../../../../../../node/results/measure/sources/shared/saved-readings.ts';
import { chooseSources, entriesOfFile, entryOfFlag } from '../../../../../../node/results/measure/sources/shared/source-config.ts';
import { pulledSources, scratchFolder } from '../../../../../support/results/metric-source-harness.ts';

it.each([
  ['promethus=x', 'did you mean prometheus?'],
  ['prometheus', 'no address is given'],
  ['prometheus=prom.example:9090', 'must begin with http'],
  ['prometheus=http://me:hush@prom.example', 'pass secrets in environment variables'],
  ['http://me:hush@prom.example', 'use NAME=FROM'],
  ['sensu=http://sensu.example', 'SENSU_API_KEY is not set'],
  ['newrelic=hush', 'must be a number'],
])('--source %s is rejected without echoing secrets', (flag, expected) => {
  const printed = JSON.stringify(chooseSources([entryOfFlag(flag)], pulledSources, () => undefined));
  expect(printed).toContain(expected);
  expect(printed).not.toContain('hush');
});

it.each([
  ['', 'top level'],
  ['sources: [hush', 'not valid YAML at line 1'],
  ['sources: *hush', 'has no anchor (&name) above it at line 1'],
  ['sources: [{source: sensu, key: hush}]', 'Unrecognized key'],
  ['sources: [{source: sensu, timeout: soon}]', 'timeout: must be a duration'],
])('the file "%s" is rejected', (text, expected) => {
  const printed = JSON.stringify(entriesOfFile(text, 'sources.yaml'));
  expect(printed).toContain(expected);
  expect(printed).not.toContain('hush');
});

it('accepts the example file from the manual', () => {
  const manual = readFileSync(new URL('../../../../../../docs/results/monitoring-sources.md', import.meta.url), 'utf8');
  const entries = entriesOfFile(/```yaml\n(.*?)```/s.exec(manual)![1]!, 'sources.yaml');
  const chosen = entries.ok ? chooseSources(entries.value, pulledSources, (name) => (name.endsWith('KEY') ? 'set' : undefined)) : entries;
  expect(chosen).toMatchObject({ value: [{ timeoutMs: 120_000 }, { settings: { from: '1234567' } }, { clockAheadMs: -90_000 }] });
});

it('downsampling a long series keeps its spike, dip and gap', () => {
  const findings = beginReading('any', { fromMs: 0, toMs: 10_000_000 });
  const add = findings.addSeries({ name: 'load', tags: {}, unit: 'count' });
  for (let second = 0; second < 10_000; second++)
    if (second <= 5000 || second >= 6000) add(second * 1000, { 777: 99, 8888: -1 }[second] ?? 5);
  const { series, missing } = findings.end();
  const { atMs, values } = series[0]!;
  expect(values.length).toBeLessThan(400);
  expect([99, null, -1].map((value) => atMs[values.indexOf(value)])).toEqual([777_000, 5_500_000, 8_888_000]);
  expect(missing).toEqual([{ text: 'no samples of load', fromMs: 5_000_000, toMs: 6_000_000 }]);
});

it('keeps the highest of many series, and masks secrets in their tags', () => {
  const findings = beginReading('any', { fromMs: 0, toMs: 1000 }, ['hush']);
  for (let host = 1; host <= 50; host++) findings.addSeries({ name: 'load', tags: { url: `${host}?hush` }, unit: 'count' })(0, host);
  const { series, missing } = findings.end();
  expect(series.at(-1)?.tags).toEqual({ url: '39?[secret]' });
  expect(missing[0]?.text).toContain('12 of 50 series');
});

it('the run folder keeps data that the source no longer has', () => {
  const folder = scratchFolder();
  const pulled = (question: string, ...values: number[]): PulledReading => ({
    question,
    reading: { source: 'any', series: [{ name: 'load', tags: {}, unit: 'count', atMs: values, values }], markers: [], missing: [] },
  });
  const shown = (...fresh: PulledReading[]) => mergeWithSaved(folder, 'run', fresh)[0]?.series[0]?.values;
  expect([shown(pulled('a', 1, 2)), shown(), shown(pulled('a', 2)), shown(pulled('b'))]).toEqual(Array(4).fill([1, 2]));
  expect([shown(pulled('b', 3)), shown()]).toEqual([[3], [3]]);
  expect(mergeWithSaved(folder, 'another', [])).toMatchObject([{ source: SAVED_READINGS_FILE, series: [] }]);
  writeFileSync(join(folder, SAVED_READINGS_FILE), '{"sourcesVersion":1');
  expect(mergeWithSaved(folder, 'run', [])[0]?.missing[0]?.text).toContain('corrupt');
  expect(mergeWithSaved(join(folder, 'gone'), 'run', [pulled('a', 1)])[1]?.missing[0]?.text).toContain('could not be saved');
});
