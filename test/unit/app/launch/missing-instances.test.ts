// Tests the diagnosis for launched instances that do not join, and the commands that show their console output.

import { afterEach, expect, it, vi } from 'vitest';
import type { BundleServer } from '../../../../bootstrap/bundle/server.ts';
import type { Instance } from '../../../../bootstrap/cloud.ts';
import type { FleetPart } from '../../../../bootstrap/fleet-record.ts';
import {
  consoleCommands,
  diagnoseMissingInstances,
  type JoinProgress,
  watchInstanceJoins,
} from '../../../../node/app/launch/missing-instances.ts';
import { watchHostAddress } from '../../../../node/app/launch/return-path.ts';
import type { NodeProcess } from '../../../../node/runtime/node-contract.ts';

const bundle = { served: 0, blocks: 0, bytes: 0, refused: 0, asked: 0, fetched: 0 };
const progress: JoinProgress = { wanted: 3, joined: 0, bundle, host: 'load.example.org', bundlePort: 4002, meshPort: 4001 };

it.each<[string, Partial<JoinProgress>, string | null]>([
  [
    'no instance requested the program',
    {},
    'none of 3 instances has downloaded the program: check that TCP port 4002 is open at load.example.org',
  ],
  [
    'a single instance',
    { wanted: 1 },
    'none of 1 instance has downloaded the program: check that TCP port 4002 is open at load.example.org',
  ],
  ['downloads have started, but none is complete', { bundle: { ...bundle, asked: 9 } }, 'none of 3 instances has the whole program yet'],
  [
    'instances have the program but do not join',
    { bundle: { ...bundle, asked: 90, fetched: 2 } },
    '2 of 3 instances downloaded the program, but none joined: check that TCP port 4001 is open at load.example.org',
  ],
  ['some joined', { joined: 1, bundle: { ...bundle, asked: 90, fetched: 5 } }, '1 of 3 instances joined, and 3 downloaded the program'],
  ['all joined', { joined: 3 }, null],
])('%s', (_title, overrides, expected) => {
  const diagnosis = diagnoseMissingInstances({ ...progress, ...overrides });
  if (expected === null) expect(diagnosis).toBeNull();
  else expect(diagnosis).toContain(expected);
});

it("suggests one instance per provider, with the provider's own tool", () => {
  const machine = { region: 'eu-central-1', zone: null };
  expect(
    consoleCommands([
      { ...machine, cloud: 'aws', id: 'i-1' },
      { ...machine, cloud: 'aws', id: 'i-2' },
      { ...machine, cloud: 'gce', id: 'europe-west1-b/quilt-r1-0', zone: 'europe-west1-b' },
      { ...machine, cloud: 'ssh', id: 'host' },
      { ...machine, cloud: 'openstack', id: '7f' },
    ]),
  ).toEqual([
    'aws ec2 get-console-output --latest --output text --region eu-central-1 --instance-id i-1',
    'gcloud compute instances get-serial-port-output quilt-r1-0 --zone europe-west1-b',
    'openstack console log show 7f',
  ]);
});

afterEach(() => vi.useRealTimers());

it('reports while the instances still exist and again at the end, but not after an early abort', () => {
  vi.useFakeTimers();
  const status = { phase: 'forming', node: 'seed', nodes: [{ node: 'seed', state: 'candidate' }] };
  const createWatcher = () =>
    watchInstanceJoins({
      node: { status: () => status } as unknown as NodeProcess,
      server: { port: 4002, counters: () => bundle } as unknown as BundleServer,
      parts: [{ cloud: 'openstack', request: { orderId: 'openstack-0' } }] as unknown as readonly FleetPart[],
      instances: [{ id: '7f', orderId: 'openstack-0' }] as unknown as readonly Instance[],
      host: 'h',
      meshPort: 4001,
    });
  const lines = ['none of 1 instance has downloaded the program: check that TCP port 4002 is open at h', '  openstack console log show 7f'];
  const printed: string[] = [];
  const completed = createWatcher();
  completed.watch((text) => printed.push(text));
  vi.advanceTimersByTime(200_000);
  expect(printed).toEqual([]);
  vi.advanceTimersByTime(100_000);
  expect(printed).toEqual(lines);
  completed.end('forming', 1);
  expect(completed.lines()).toEqual(lines);
  const aborted = createWatcher();
  aborted.watch((text) => printed.push(text));
  aborted.end('forming', 1);
  vi.advanceTimersByTime(600_000);
  expect([aborted.lines(), printed.length]).toEqual([[], 2]);
});

it.each([
  { title: 'says at once that this machine has lost the address', host: '10.8.0.2', phase: 'forming', warnings: 1 },
  { title: 'does so for an IPv6 address too', host: '[fd00::2]', phase: 'forming', warnings: 1 },
  { title: 'ignores an address that was never its own, as behind NAT', host: '203.0.113.9', phase: 'forming', warnings: 0 },
  { title: 'ignores a new address once the run has formed', host: '10.8.0.2', phase: 'running', warnings: 0 },
])('$title', ({ host, phase, warnings }) => {
  vi.useFakeTimers();
  let addresses = ['10.8.0.2', 'fd00::2'];
  const hasLostHost = watchHostAddress(host, (address) => addresses.includes(address));
  const watcher = watchInstanceJoins({
    node: { status: () => ({ phase, node: 'seed', nodes: [] }) } as unknown as NodeProcess,
    server: { port: 4002, counters: () => bundle } as unknown as BundleServer,
    parts: [],
    instances: [{ id: '7f' }] as unknown as readonly Instance[],
    host,
    meshPort: 4001,
    hasLostHost,
  });
  const printed: string[] = [];
  watcher.watch((text) => printed.push(text));
  vi.advanceTimersByTime(20_000);
  expect(printed).toEqual([]);
  addresses = ['10.8.0.3'];
  const expected = Array(warnings).fill(expect.stringContaining(`this machine no longer has the address ${host}`));
  vi.advanceTimersByTime(5000);
  expect(printed).toEqual(expected);
  vi.advanceTimersByTime(60_000);
  expect(printed).toEqual(expected);
  watcher.end('forming', 0);
  if (warnings > 0) expect(watcher.lines()).toEqual(expected);
});
