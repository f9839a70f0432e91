// Tests the number of iterations and the time limit of arrivals whose group has no `stay`.

import { expect, it } from 'vitest';
import { endpointType as http } from '../../../node/endpoints/http/index.ts';
import { endpointType as websocket } from '../../../node/endpoints/websocket/index.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';

const url = 'http://a/';
const request = { url };

function parse(behavior: object, group: object = {}) {
  const users = { type: 'http', load: { rate: 5, start: '100%', shape: [{ hold: '2s' }] }, behavior, ...group };
  return parseScenario(JSON.stringify({ name: 'a', groups: { users } }), 'a.yaml', { endpointTypes: [http, websocket] });
}

it.each([
  [{}, 1, 31],
  [{ repeat: 3, think: '4s' }, 3, 45],
  [{ iterations: 5 }, 'until leave', 31],
  [{ repeat: 2, every: '1m', timeout: '2m' }, 2, 240],
  [{ before: [request], think: { uniform: ['1s', '9s'] } }, 1, 41],
  [{ requests: [{ choose: [{ weight: 99, requests: [request] }, { requests: [{ url, think: '9s', repeat: 6 }] }] }] }, 1, 90],
  [{ requests: [{ url, stream: { duration: '1m' } }] }, 1, 91],
])('gives %j the repeat %s and a limit of %i s', (behavior, repeat, seconds) => {
  const groups = [{ behavior: { repeat }, stay: { distribution: 'fixed', ms: seconds * 1000 } }];
  expect(parse({ requests: [request], ...behavior })).toMatchObject({ value: { groups } });
});

it('still repeats the journey for the length of a stay', () => {
  const groups = [{ behavior: { repeat: 'until leave' }, stay: { ms: 3000 } }];
  expect(parse({ requests: [request] }, { stay: '3s' })).toMatchObject({ value: { groups } });
});

it.each([
  [{ requests: [request], repeat: 'until leave' }, 'http'],
  [{ requests: [{ url, captures: { job: '$.state' }, until: '${captured.job}' }] }, 'http'],
  [{ url: 'ws://a/' }, 'websocket'],
])('needs a stay for %j, which does not end by itself', (behavior, type) => {
  expect(parse(behavior, { type })).toMatchObject({ problems: [{ message: 'needs a session duration' }] });
});
