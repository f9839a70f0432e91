// Tests messages that new users see first: thresholds before there is load, a service that resets connections because
// it expects TLS or rejects them because it expects Socket.IO, and a body without a method.

import { expect, it } from 'vitest';
import { errorFieldsOf } from '../../../../node/app/report/upgrade.ts';
import { diagnoseError } from '../../../../node/results/explain/errors/diagnosis.ts';
import { dashboardView } from '../../../../node/results/present/live/dashboard-view.ts';
import type { ThresholdResult } from '../../../../node/results/schemas/summary-types.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';
import { sampleAggregate, sampleDashboardFacts } from '../../../support/results/sample-run.ts';

it('no threshold is shown as failed while the swarm forms', () => {
  const counted = { selector: 'http_reqs', expression: 'rate>10', unit: 'count', observed: 0, limit: 10, abortOnFail: false } as const;
  const thresholds: ThresholdResult[] = [{ ...counted, state: 'fail' }];
  const thresholdProblemsOf = (phase: 'forming' | 'claiming' | 'running') =>
    dashboardView(sampleAggregate(2), sampleDashboardFacts({ phase, thresholds })).troubles.filter(({ text }) =>
      text.startsWith('threshold'),
    );
  expect([thresholdProblemsOf('forming'), thresholdProblemsOf('claiming')]).toEqual([[], []]);
  expect(thresholdProblemsOf('running')).toHaveLength(1);
});

it('a service that resets every connection gets a hint about TLS', () => {
  expect(diagnoseError({ cause: 'reset', fields: { address: 'shop:443' } }).unresponsiveHint).toContain('https://');
});

it('a rejected WebSocket handshake gets a hint about Socket.IO', () => {
  const { text, hint } = diagnoseError({ cause: 'status-400', fields: { stage: 'upgrade' } });
  expect([text, hint]).toEqual([
    'the WebSocket handshake returned 400',
    expect.stringMatching(/`protocol: socket\.io`.*\/socket\.io\/\?EIO=4&transport=websocket/),
  ]);
  expect(diagnoseError({ cause: 'status-400' }).text).toBe('status 400');
});

it.each([
  ['status-404', 'offer answered 404 404 page not found', '/NAME/whep'],
  ['dtls-closed', '', 'when the publisher leaves'],
  ['restart-refused', '', 'ice.restartEvery'],
  ['meeting-unheard', '', "the bridge's CPU use"],
])('%s from a media server has a hint', (cause, example, expectedHint) => {
  expect(diagnoseError({ cause, fields: errorFieldsOf(cause, example) }).hint).toContain(expectedHint);
});

it('a request with a body and no method is sent as a GET, with a warning', async () => {
  const text = `name: a
groups:
  people:
    type: http
    load: { endpoints: 1, shape: [{ step: 1, for: 1s }] }
    behavior:
      baseUrl: http://127.0.0.1:1
      before: [{ url: /login, json: {} }]
      requests:
        - { url: /search, method: GET, json: {} }
        - requests:
            - { url: /order, json: {} }
`;
  const parsed = parseScenario(text, 'a.yaml', { endpointTypes: [...(await loadEndpointTypes()).values()] });
  if (!parsed.ok) throw new Error(parsed.problems[0]?.message);
  expect(parsed.value.groups[0]?.behavior).toMatchObject({ requests: [{ method: 'GET' }, { requests: [{ method: 'GET' }] }] });
  expect(parsed.value.notes).toMatchObject([
    {
      line: 12,
      key: 'groups.people.behavior.requests[1].requests[0]',
      message: 'has a body but no method, so it is sent as a GET',
      hint: expect.stringContaining('method: POST'),
    },
  ]);
});

it('a think time without a unit gets the same hint as any other duration', async () => {
  const behavior = "{ think: 1, requests: [{ url: 'http://127.0.0.1:1/' }] }";
  const text = `name: a\ngroups: { g: { type: http, load: { endpoints: 1, shape: [{ step: 100%, for: 1s }] }, behavior: ${behavior} } }`;
  expect(parseScenario(text, 'a.yaml', { endpointTypes: [...(await loadEndpointTypes()).values()] })).toMatchObject({
    problems: [{ key: 'groups.g.behavior.think', message: 'must be a duration, not 1', hint: 'add a unit: 1s' }],
  });
});
