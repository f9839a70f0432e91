// Tests the sizing of instances by CPU, memory and bandwidth: the demand of a scenario and its assumptions, what instances sustain,
// the choice of --mix, the warning of --on, and that none of these estimates gets a launch rejected.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { instanceSizeOf } from '../../../../bootstrap/instance-size.ts';
import { INSTANCES_MAX, parseLaunchRequest } from '../../../../bootstrap/launch-request.ts';
import { bundledPriceTables } from '../../../../bootstrap/prices/table.ts';
import { groupDemandsOf, type LaunchedPlan } from '../../../../node/app/launch/demand.ts';
import { formatOnFlags } from '../../../../node/app/launch/instance-mix.ts';
import { ratioOf } from '../../../../node/app/launch/utilization.ts';
import { demandLines } from '../../../../node/app/launch/utilization-lines.ts';
import { assumeOption, withAssumptions } from '../../../../node/app/options/assume-option.ts';
import { placeOnInstances } from '../../../../node/app/plan/placed-plan.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { makePlan } from '../../../../node/plan/plan.ts';
import { unwrap } from '../../../support/unwrap.ts';

const viewers = (endpoints: number, keys: object = {}): object => ({
  type: 'hls',
  load: { endpoints, shape: [{ step: '100%', for: '1h' }] },
  behavior: { url: 'https://video.test/master.m3u8' },
  ...keys,
});

const folder = mkdtempSync(join(tmpdir(), 'quilt-demand-'));
afterAll(() => rmSync(folder, { recursive: true }));
const FILES = { 'big.bin': Buffer.alloc(5e6), 'small.bin': 'x', 'photos.csv': 'photo\nsmall.bin\nbig.bin\n' };
for (const [name, content] of Object.entries(FILES)) writeFileSync(join(folder, name), content);
/** A run of a URL holds the file of --data-binary only in memory. */
const built = new Map([['in-memory.bin', FILES['big.bin']]]);

async function planOf(groups: object, sections: object = {}): Promise<LaunchedPlan> {
  const text = JSON.stringify({ name: 'sized', groups, ...sections });
  const { scenario } = unwrap(await readScenario({ text, file: 'sized.yaml', folder, variables: {}, built }));
  return { scenario, plan: makePlan(scenario) };
}

const audience = await planOf({ audience: viewers(10_000) });

async function place(planned: LaunchedPlan, flags: Partial<Parameters<typeof placeOnInstances>[1]>) {
  const placed = unwrap(await placeOnInstances(planned, { on: [], mix: [], spotPercent: 0, machinesMax: INSTANCES_MAX, ...flags }));
  return { ...placed.layout!, on: formatOnFlags(placed.machines), cost: placed.cost! };
}

const assumeFlags = (...texts: string[]) => ({ assume: texts.reduce((earlier, text) => assumeOption().parseArg!(text, earlier), []) });

describe('the demand', () => {
  it('of viewers is their stream with its headers, and the acknowledgments', () => {
    const [demand] = groupDemandsOf(audience);
    // A full segment carries 1,448 of 1,514 bytes, and every second one gets an acknowledgment of 66 bytes.
    expect(demand!.receivedBps / (1e10 * (1514 / 1448))).toBeCloseTo(1, 1);
    expect(demand!.sentBps / (1e10 * (33 / 1448))).toBeCloseTo(1.1, 1);
    expect(demand).toMatchObject({ assumptions: { bitrate: 1e6 }, defaults: ['bitrate', 'memory'] });
  });

  it("takes a group's flag before the general flag, and that before the scenario, without changing the plan hash", async () => {
    const planned = await planOf({ a: viewers(1, { assume: { bitrate: '2Mbit', memory: '1MB' } }), b: viewers(1) });
    const assumed = unwrap(withAssumptions(planned, assumeFlags('b.bitrate=4Mbit', 'bitrate=3Mbit')));
    expect(groupDemandsOf(assumed).map(({ assumptions }) => assumptions)).toMatchObject([{ bitrate: 3e6, memory: 1e6 }, { bitrate: 4e6 }]);
    expect(makePlan(assumed.scenario).hash).toBe((await planOf({ a: viewers(1), b: viewers(1) })).plan.hash);
  });

  it('rejects an unknown group, name or unit', () => {
    expect(withAssumptions(audience, assumeFlags('audiense.sent=1Mbit'))).toMatchObject({ problems: [{ code: 'QUILT_ASSUME' }] });
    expect(() => assumeFlags('speed=1Mbit')).toThrow('one of bitrate');
    expect(() => assumeFlags('bitrate=3')).toThrow('such as 800kbit');
  });

  it('of arrivals follows their rate, however long they may stay', async () => {
    const arrivals = (stay: string) => ({
      type: 'http',
      load: { rate: 100, shape: [{ step: '100%', for: '1m' }] },
      stay,
      assume: { response: '1MB' },
      behavior: { repeat: 1, requests: [{ url: 'http://shop.test/' }] },
    });
    for (const { receivedBps } of groupDemandsOf(await planOf({ short: arrivals('5s'), long: arrivals('10m') })))
      expect(receivedBps / (100 * 8e6 * (1514 / 1448))).toBeCloseTo(1, 1);
  });

  const tenMinutes = (level: object): object => ({ ...level, shape: [{ step: '100%', for: '10m' }] });
  const WIRE_FACTOR = 1514 / 1448;

  it.each([
    [{ file: './big.bin' }, 4e9],
    [{ file: './in-memory.bin' }, 4e9],
    [{ file: './${data.photo}' }, 4e9],
    [{ multipart: { a: { file: './${data.photo}' }, b: ['text', { file: './big.bin' }] } }, 8e9],
  ])('of 100 users who upload %j every second is %d bit/s', async (body, bps) => {
    const behavior = { think: '1s', requests: [{ method: 'PUT', url: 'http://shop.test/', ...body }] };
    const users = { type: 'http', load: tenMinutes({ endpoints: 100 }), data: 'photos', behavior };
    const [demand] = groupDemandsOf(await planOf({ users }, { data: { photos: { file: 'photos.csv', per: 'iteration' } } }));
    expect(demand!.sentBps / (bps * WIRE_FACTOR)).toBeCloseTo(1, 2);
  });

  it.each([
    ['the same URL', ['/room'], {}, 400_000],
    ['the same path, and not another', ['/room?host', '/other'], {}, 400_000],
    ['the only other URL', ['/publish'], {}, 400_000],
    ['two hosts', ['/room', '/room'], {}, 800_000],
    ['a host with stated receivers', ['/room'], { receivers: 10_000 }, 200_000],
  ])('of a broadcast has the messages of %s', async (_, paths, assume, messagesPerS) => {
    const socket = (endpoints: number, behavior: object) => ({ type: 'websocket', load: tenMinutes({ endpoints }), behavior });
    const delivery = { when: { json: '$.id' }, id: '$.id', sentAt: '$.at', broadcast: true };
    const send = { rate: 20, size: 1000, json: { id: '${message.id}', at: '${message.sentAtMs}', pad: '${message.padding}' } };
    const hosts = paths.map((path, index) => [`host${index}`, socket(1, { url: `ws://chat.test${path}`, send })]);
    const listeners = { ...socket(20_000, { url: 'ws://chat.test/room', delivery }), assume };
    const [demand] = groupDemandsOf(await planOf({ listeners, ...Object.fromEntries(hosts) }));
    expect(demand!.receivedBps / (messagesPerS * 8 * (1000 + 2 + 66))).toBeCloseTo(1, 2);
  });

  it.each([
    [{ rate: 200 }, {}, 1, 1],
    [{ rate: 200 }, {}, 1000, 1000],
    [{ rate: 200 }, {}, 1e6, 120_000],
    [{ rate: 200 }, { stay: '10s' }, 1000, 1000],
    [{ endpoints: 100 }, {}, 1000, 1000],
  ])('of %j %j with %d iterations has the same peak as without, and sends %d requests', async (level, keys, iterations, requests) => {
    const users = (total: object) => ({
      type: 'http',
      load: tenMinutes(level),
      behavior: { ...total, requests: [{ url: 'http://shop.test/', file: './big.bin' }] },
      ...keys,
    });
    const planned = await planOf({ limited: users({ iterations }), unlimited: users({}) });
    const [limited, unlimited] = groupDemandsOf(planned);
    expect([limited!.sentBps, limited!.receivedBps]).toEqual([unlimited!.sentBps, unlimited!.receivedBps]);
    const sentBytes = (limited!.meanSentBps! * planned.plan.durationMs) / 8000;
    expect(sentBytes / (requests * 5e6 * WIRE_FACTOR)).toBeCloseTo(1, 1);
  });

  it.each([
    ['response=1MB', 'no group uses the stated value of response'],
    ['bitrate=999999Gbit', 'bitrate=1000000Gbit (stated)'],
    ['bitrate=4.5Mbit', 'bitrate=4.5Mbit (stated), memory=100kB'],
  ])('with --assume %s prints "%s"', (flag, text) => {
    const demands = groupDemandsOf(unwrap(withAssumptions(audience, assumeFlags(flag))));
    expect(demandLines(demands)).toContainEqual(expect.stringContaining(text));
  });
});

describe('an instance', () => {
  it.each([
    ['aws:us-east-2:c6i.xlarge=1', 4, 8, 1.562, 1.562, []],
    ['aws:us-east-1:c7i.4xlarge=1', 16, 32, 5, 5, []],
    ['aws:us-east-1:c7i.4xlarge,t3.medium=1', 2, 4, 0.256, 0.256, []],
    ['aws:us-east-1:r7a.2xlarge=1', 8, 64, 1.56, 1.56, ['bandwidth']],
    ['aws:us-east-1:t3a.micro=1', 2, 1, 0.064, 0.064, ['bandwidth']],
    ['gce:us-east1:e2-small=1', 2, 2, 1, 1, []],
    ['gce:us-east1:e2-standard-8=1', 8, 32, 7, 16, []],
    ['gce:us-east1:n2-custom-32-16384=1', 32, 16, 7, 30, ['bandwidth']],
    ['rackspace:sjc3:gp.0.4.12=1', 4, 12, 1, 1, ['bandwidth']],
    ['openstack:one:odd=1', 3, 6, 1, 1, ['cores', 'memory', 'bandwidth']],
    ['k8s:load:c4m3=1', 4, 3, 1, 1, ['bandwidth']],
    ['ssh:a,b,cores=8,memory=4GiB,bandwidth=10Gbit', 8, 4, 10, 10, []],
  ])('of %s sustains %d cores, %d GiB, %d Gbit/s out and %d in, and assumes %j', (on, cores, gib, sent, received, assumed) => {
    const request = unwrap(parseLaunchRequest(on));
    const size = instanceSizeOf(bundledPriceTables().get(request.cloud), request, 3);
    expect(size).toEqual({ cores, memoryBytes: gib * 2 ** 30, sentBps: sent * 1e9, receivedBps: received * 1e9, assumed });
    expect(unwrap(parseLaunchRequest(formatOnFlags([request]).slice('--on '.length)))).toEqual(request);
  });
});

describe('--on', () => {
  it.each([
    ['inbound bandwidth', {}],
    ['outbound bandwidth', { received: '1kbit', sent: '1Mbit' }],
    ['memory', { bitrate: '10kbit', memory: '1MB' }],
  ])('warns of too little %s', async (name, assume) => {
    const { warnings } = await place(await planOf({ audience: viewers(10_000, { assume }) }), { on: ['aws:us-east-1:c6i.xlarge=1'] });
    expect(warnings).toEqual([expect.stringContaining(`too small in ${name}: one aws c6i.xlarge`)]);
  });

  it('judges each instance by its share, although the total suffices', async () => {
    const { warnings } = await place(audience, { on: ['aws:us-east-1:c7i-flex.large=8', 'gce:us-east1:e2-standard-8=2'] });
    expect(warnings).toEqual([expect.stringContaining('inbound bandwidth: one aws c7i-flex.large')]);
  });
});

it('refuses a conference whose certain traffic exceeds --max-cost', async () => {
  const behavior = { whip: { url: 'https://sfu.test/whip' }, publish: 'camera-720p-simulcast' };
  const planned = await planOf({ members: viewers(1000, { type: 'webrtc', behavior }) });
  const { cost } = await place(planned, { on: ['aws:us-east-1:c7i.4xlarge=4'], maxCost: 25 });
  expect(cost.limitProblems).toMatchObject([{ code: 'QUILT_COST_OVER' }]);
});

describe('--mix', () => {
  it.each([['aws:us-east-1'], ['aws:us-east-2'], ['gce:europe-west4'], ['aws:eu-west-1', 'gce:us-central1']])(
    'chooses instances in %s that can receive the load',
    async (...mix) => {
      const { fit, warnings } = await place(audience, { mix });
      expect([fit.utilizations[0]!.resource, warnings]).toEqual(['receivedBps', []]);
      expect(ratioOf(fit.utilizations[0]!)).toBeLessThanOrEqual(0.8);
      expect(ratioOf(fit.utilizations[0]!)).toBeGreaterThan(0.6);
    },
  );

  it('gives a constrained group enough bandwidth in its own region', async () => {
    const planned = await planOf({ near: viewers(4000, { constraints: { region: 'eu-west-1' } }), anywhere: viewers(4000) });
    const { fit } = await place(planned, { mix: ['aws:eu-west-1', 'gce:us-central1'] });
    expect(ratioOf(fit.utilizations[0]!)).toBeLessThanOrEqual(0.8);
  });

  it.each([{ machinesMax: 1 }, { maxCost: 1 }])('falls back to the instances for the CPU, with a warning, under %o', async (flags) => {
    const { on, warnings, cost } = await place(audience, { mix: ['aws:us-east-1'], ...flags });
    expect([on, cost.limitProblems]).toEqual([expect.stringMatching(/^--on aws:us-east-1:c\w+\.xlarge=1$/), []]);
    expect(warnings).toEqual([expect.stringContaining('--mix chose by CPU alone')]);
  });
});
