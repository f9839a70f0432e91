// Tests what lets `launch --on ssh:HOST,HOST` work without other settings, and the names of nodes.

import { expect, it } from 'vitest';
import { createSshCloud } from '../../../../bootstrap/clouds/ssh/index.ts';
import { inventoryFor } from '../../../../bootstrap/clouds/ssh/inventory.ts';
import { parseCloudRegion, parseLaunchRequest } from '../../../../bootstrap/launch-request.ts';
import { defaultNodeName } from '../../../../node/app/compose/default-name.ts';
import { formatOnFlags } from '../../../../node/app/launch/instance-mix.ts';
import { toOrphanCandidate } from '../../../../node/app/launch/orphaned-runs.ts';
import { endedEvent, formatReapEvent } from '../../../../node/app/launch/reap-events.ts';
import { detectHost } from '../../../../node/app/launch/return-path.ts';
import { unconfirmedTeardown } from '../../../../node/app/launch/teardown.ts';
import { unwrap } from '../../../support/unwrap.ts';

const TEXT = 'ssh:lab1,load@lab2:2222,[2001:db8::1]';
const request = unwrap(parseLaunchRequest(TEXT));
const { region } = request;
const inventory = unwrap(inventoryFor([region], undefined));

it('finds listed hosts by their region alone', () => {
  expect(request.count).toBe(3);
  expect(inventory.get(region)).toMatchObject([
    { name: 'lab1', user: null, port: null },
    { name: 'lab2:2222', host: 'lab2', user: 'load', port: 2222, folder: '.quilt/hosts/lab2_2222' },
    { host: '2001:db8::1' },
  ]);
  expect(formatOnFlags([request])).toBe(`--on ${TEXT}`);
  expect(parseCloudRegion(`ssh:${region}`)).toEqual({ cloud: 'ssh', region });
  expect(inventoryFor([region, 'group'], undefined).ok).toBe(false);
});

it('names listed hosts in messages as the user wrote them, and keeps the region in the JSON of reap', () => {
  const places = [{ cloud: 'ssh', region }];
  const hosts = TEXT.replace('ssh:', 'ssh ');
  expect(unconfirmedTeardown({ runId: 'r1', expiresWallMs: 0, places })[0]?.message).toContain(`did not wait for ${hosts}`);
  const ended = endedEvent({ ...toOrphanCandidate('r1', undefined), places });
  expect(formatReapEvent(ended)).toBe(`run r1: nothing is left in ${hosts}`);
  expect(ended).toMatchObject({ places: [`ssh ${region}`] });
});

it.each(['ssh:', 'ssh:a,', 'ssh:a,load@a', 'ssh:-v', 'ssh:a b', 'ssh:a:70000', 'ssh:lab:host'])('rejects --on %s', (text) => {
  expect(parseLaunchRequest(text)).toMatchObject({ problems: [{ hint: expect.stringContaining('ssh:GROUP:host=3') }] });
});

it.each([
  ['127.0.0.1', { value: { urlHost: '127.0.0.1' } }],
  ['203.0.113.7', { problems: [{ code: 'QUILT_LAUNCH_HOST', message: expect.stringContaining('203.0.113.7') }] }],
])('takes %s as --host only if it is an address of this computer', async (address, expected) => {
  const cloud = createSshCloud(inventory, async () => ({ lines: [`client ${address}`], error: null }));
  expect(await detectHost({ cloudOf: () => cloud }, [request])).toMatchObject(expected);
});

it.each([
  ['lab1.example.com', 'lab1-yTKPmb'],
  ['10.0.0.5', '10.0.0.5-yTKPmb'],
  ['', 'yTKPmb'],
])('names a node of the host %j', (hostname, name) => {
  expect(defaultNodeName(hostname, '12D3KooWyTKPmb')).toBe(name);
});
