// Tests the console's plan of a repeated launch. Listed SSH hosts need no credentials, and none is contacted.

import { expect, it } from 'vitest';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { planOnInstances } from '../../../../node/console/server/launches.ts';
import { makePlan } from '../../../../node/plan/plan.ts';
import { unwrap } from '../../../support/unwrap.ts';

async function planWith(...words: string[]) {
  const load = { endpoints: 10, shape: [{ step: '100%', for: '1m' }] };
  const viewers = { type: 'hls', load, behavior: { url: 'https://cdn.test/live.m3u8' } };
  const text = JSON.stringify({ name: 'repeated', groups: { viewers } });
  const { scenario } = unwrap(await readScenario({ text, file: 'repeated.yaml', folder: '.', variables: {} }));
  const machines = { on: ['ssh:lab.test'], mix: [], spotSharePercent: 0, host: null, maxCostUsd: null };
  const extra = { with: [], machinesMax: 10, seedOn: [], reserveAddresses: false, words };
  return planOnInstances({ scenario, plan: makePlan(scenario) }, machines, extra);
}

it('plans with the --assume flags of the recorded launch', async () => {
  const { placed } = await planWith('--assume', 'bitrate=7Mbit', '--assume=viewers.memory=2MB');
  expect(placed?.layout?.demands).toMatchObject([{ assumptions: { bitrate: 7e6, memory: 2e6 }, defaults: [] }]);
});

it.each([
  ['renamed.bitrate=7Mbit', "no group 'renamed'"],
  ['bitrate=***', 'For bitrate'],
])('reports --assume %s as a problem', async (value, message) => {
  expect((await planWith('--assume', value)).machines.problems).toMatchObject([{ message: expect.stringContaining(message) }]);
});
