// Tests how threshold limits on percent metrics are interpreted, and the notes that `validate` prints for those without
// a `%`.

import { describe, expect, it } from 'vitest';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { evaluateThresholds } from '../../../node/results/judge/threshold-eval.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { NO_FILES } from '../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { createStatistics } from '../../../node/stats/stats.ts';
import { makeWindow } from '../../support/results/windows.ts';

const types = await loadEndpointTypes();
const load = { endpoints: 1, shape: [{ step: 1, for: '5s' }] };
const groups = {
  phones: { type: 'sip', load, behavior: { server: 'sip:127.0.0.1:5060', call: 'sip:echo@127.0.0.1' } },
  probe: {
    type: 'exec',
    load,
    behavior: { command: ['true'], targets: ['127.0.0.1:9'], metrics: { used: { kind: 'trend', unit: 'percent' } } },
  },
};

function scenarioWith(metric: string, expression: string) {
  const text = JSON.stringify({ name: 'limits', groups, thresholds: { [metric]: expression } });
  const parsed = parseScenario(text, 'limits.yaml', {
    endpointTypes: [...types.values()],
    files: { ...NO_FILES, commandExists: () => true },
  });
  if (!parsed.ok) throw new Error(renderProblems(parsed.problems));
  return parsed.value;
}

describe('a limit on a percent metric', () => {
  it.each([
    ['sip_rtp_bitrate', 'max<1.2', 1, 'pass'],
    ['sip_rtp_bitrate', 'max<1.2', 1.3, 'fail'],
    ['sip_rtp_bitrate', 'max<120%', 1, 'pass'],
    ['sip_rtp_bitrate', 'max<120', 1, 'pass'],
    ['sip_rtp_bitrate', 'max<120', 1.3, 'fail'],
    ['sip_rtp_bitrate', 'min>5', 1, 'pass'],
    ['sip_rtp_bitrate', 'min>90', 0.8, 'fail'],
    ['sip_rtp_loss', 'max<1.5', 0.01, 'pass'],
    ['sip_rtp_loss', 'max<1.5', 0.02, 'fail'],
    ['sip_rtp_loss', 'count>2', 0.02, 'fail'],
    ['used', 'min>20', 5, 'fail'],
    ['used', 'min>20', 50, 'pass'],
    ['used', 'max<80', 0.5, 'pass'],
    ['used', 'max<80', 2.7, 'fail'],
    ['used', 'avg<=80', 50, 'fail'],
    ['used', 'min>20', 0.5, 'pass'],
    ['used', 'max<80', 0.9, 'fail'],
    ['used', 'max<80%', 50, 'fail'],
  ])('%s: %s with the value %s is a %s', (metric, expression, value, state) => {
    const scenario = scenarioWith(metric, expression);
    const metrics = scenario.groups.flatMap(({ type, behavior }) => [
      ...(types.get(type)?.metrics ?? []),
      ...(types.get(type)?.metricsOf?.(behavior) ?? []),
    ]);
    const statistics = createStatistics();
    statistics.trend(metric, { group: 'any' }).record(value);
    const aggregate = createAggregate({ isWinner: () => true });
    addWindowToAggregate(aggregate, 'a', { ...makeWindow({ number: 1 }), series: statistics.snapshot().series });
    expect(evaluateThresholds(aggregate, scenario.thresholds, { elapsedMs: 1000, metrics })).toMatchObject([{ state }]);
  });

  it.each([
    ['sip_rtp_bitrate', 'max<1.2', ['read as 120%']],
    ['sip_rtp_lost', 'rate<5', ['read as 5%']],
    ['used', 'min>20', ['read as 20%, but as the plain number 20 if']],
    ['sip_rtp_bitrate', 'max<120%', []],
    ['sip_rtp_lost', 'rate<0.05', []],
  ])('%s: %s gets the notes %j', (metric, expression, notes) => {
    const { notes: found } = scenarioWith(metric, expression);
    expect(found.map(({ message }) => message)).toEqual(notes.map((note) => expect.stringContaining(note)));
  });
});
