// Tests the `call_*` metric aliases, which let one threshold cover both `sip` and `h323`.

import { expect, it } from 'vitest';
import { endpointType as h323 } from '../../../node/endpoints/h323/index.ts';
import { endpointType as sip } from '../../../node/endpoints/sip/index.ts';
import { evaluateThresholds } from '../../../node/results/judge/threshold-eval.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { metricsNamed } from '../../../node/stats/call-metric-aliases.ts';
import { createStatistics } from '../../../node/stats/stats.ts';
import { makeWindow } from '../../support/results/windows.ts';

const metrics = [...sip.metrics, ...h323.metrics];

function parse(thresholds: Readonly<Record<string, string>>): ReturnType<typeof parseScenario> {
  const load = { endpoints: 1, shape: [{ ramp: '100%', over: '1s' }, { hold: '5s' }] };
  const group = (type: string): object => ({ type, load, behavior: { server: `${type}:127.0.0.1`, call: `${type}:echo@127.0.0.1` } });
  const scenario = { name: 'mixed', groups: { phones: group('sip'), rooms: group('h323') }, thresholds };
  return parseScenario(JSON.stringify(scenario), 'mixed.yaml', { endpointTypes: [sip, h323] });
}

it('merges the samples of both', () => {
  const parsed = parse({ call_mos: 'avg>3.5', 'call_mos{group:phones}': 'avg>3.5', call_failed: 'rate<1%', call_failures: 'count==0' });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const statistics = createStatistics();
  statistics.trend('sip_mos', { group: 'phones' }).record(4);
  statistics.trend('h323_mos', { group: 'rooms' }).record(2);
  statistics.rate('sip_call_failed', { group: 'phones' }).add(false, 3);
  statistics.rate('h323_call_failed', { group: 'rooms' }).add(true);
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'a', { ...makeWindow({ number: 1 }), series: statistics.snapshot().series });
  expect(evaluateThresholds(aggregate, parsed.value.thresholds, { elapsedMs: 1000, metrics })).toMatchObject([
    { observed: 3, unit: 'mos', state: 'fail' },
    { observed: 4, state: 'pass' },
    { observed: 0.25, state: 'fail' },
    { observed: 0, state: 'pass' },
  ]);
});

it('suggests an alias for a misspelled name', () => {
  expect(parse({ call_setpu: 'max<1s' })).toMatchObject({ problems: [{ hint: 'did you mean call_setup?' }] });
});

it('prefers a custom metric with the same name as an alias', () => {
  const custom = { name: 'calls', kind: 'gauge', unit: 'count', help: '' } as const;
  expect(metricsNamed('calls', [...metrics, custom])).toEqual([custom]);
});
