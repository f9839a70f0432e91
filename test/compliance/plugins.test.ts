// Puts the example plug-ins through the public compliance suites, checks that each suite fails a plug-in that breaks its
// rule, and that the manual shows the current examples.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { monotonicNowMs } from '../../node/adapters/clock.ts';
import type { EndpointContext } from '../../node/api/plugin.ts';
import {
  type ComplianceCase,
  endpointCompliance,
  faultCompliance,
  metricSourceCompliance,
  outputCompliance,
} from '../../node/library/compliance.ts';
import { cleanUp, suites } from '../../scenarios/plugins/compliance-cases.ts';
import { output } from '../../scenarios/plugins/graphite.ts';
import { metricSource } from '../../scenarios/plugins/graphite-source.ts';
import { faultType } from '../../scenarios/plugins/maintenance.ts';
import { endpointType } from '../../scenarios/plugins/tcp-connect.ts';

afterAll(cleanUp);

describe.each(Object.entries(suites))('the example %s', (_, cases) => {
  for (const { name, run } of cases) it(name, run);
});

const runCase = (cases: readonly ComplianceCase[], start: string): Promise<void> => cases.find(({ name }) => name.startsWith(start))!.run();

describe('a suite fails', () => {
  const sample = { behavior: (port: number) => ({ target: `127.0.0.1:${port}`, every: '20ms' }), expectedMetric: 'tcp_connect_duration' };

  it.each<[string, Partial<typeof endpointType>, string]>([
    ['sends nothing', { prepare: (group) => endpointType.prepare({ ...group, admitTarget() {} }) }, 'must call admitTarget'],
    ['works', { metrics: [] }, 'tcp_connect_duration is not declared'],
    ['works', { clientFaults: ['cut'] }, 'need cut()'],
  ])('an endpoint type in the case "%s" (%#)', (name, changes, message) =>
    expect(runCase(endpointCompliance({ ...endpointType, ...changes }, sample), name)).rejects.toThrow(message),
  );

  /** Returns the example with these members of its context replaced. */
  const withContext = (changes: (context: EndpointContext) => Partial<EndpointContext>): Partial<typeof endpointType> => ({
    async prepare(group) {
      const factory = await endpointType.prepare(group);
      return { ...factory, create: (context) => factory.create({ ...context, ...changes(context) }) };
    },
  });
  const UNREPORTED = { attempt() {}, set() {}, close() {} };

  it.each<[string, Parameters<typeof withContext>[0], string]>([
    ['works', () => ({ expect: () => UNREPORTED }), 'never called context.expect()'],
    ['measures', () => ({ dueMs: monotonicNowMs() + 100 }), 'after context.dueMs, but its first tcp_connect_duration was'],
  ])('an endpoint that misuses its context in the case "%s" (%#)', (name, changes, message) =>
    expect(runCase(endpointCompliance({ ...endpointType, ...withContext(changes) }, sample), name)).rejects.toThrow(message),
  );

  it('a fault whose undo does nothing', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quilt-fault-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const changes: typeof faultType.changes = async (...args) =>
      (await faultType.changes(...args)).map((change) => ({ ...change, undo: [{ run: ['true'] }] }));
    await expect(runCase(faultCompliance({ ...faultType, changes }, { applyWith: { folder } }), 'makes')).rejects.toThrow('after the undo');
  });

  it('an output that rejects a run without a summary', async () => {
    const start = async () => ({ write: async () => {}, finish: () => Promise.reject(new Error('no summary')) });
    const cases = outputCompliance({ ...output, start }, { argument: '', verify() {} });
    await expect(runCase(cases, 'finishes')).rejects.toThrow('no summary');
  });

  it('a metric source that takes milliseconds for seconds', async () => {
    const cases = metricSourceCompliance(metricSource, { respond: (_, sampleMs) => [{ target: 'a', datapoints: [[1, sampleMs]] }] });
    await expect(runCase(cases, 'reports its data')).rejects.toThrow('no data for the time range');
  });
});

it('the listings in docs/write/plugins.md match the examples', () => {
  const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
  const listings = [...read('docs/write/plugins.md').matchAll(/<!-- example: (\S+) -->\n```ts\n([\s\S]*?)```/g)];
  expect(listings).toHaveLength(1);
  for (const [, path = '', listing] of listings) expect(listing).toBe(read(path));
});
