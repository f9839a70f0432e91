// Tests that every refusal which rests on a prediction names --ignore-checks, and that the flag turns it into one warning.

import { expect, it, onTestFinished } from 'vitest';
import type { CloudComponents, CloudLaunchRequest, CloudType } from '../../../bootstrap/cloud.ts';
import { cloudType as aws } from '../../../bootstrap/clouds/aws/index.ts';
import { cloudType as gce } from '../../../bootstrap/clouds/gce/index.ts';
import { cloudType as kubernetes } from '../../../bootstrap/clouds/k8s/index.ts';
import { cloudType as local } from '../../../bootstrap/clouds/local/index.ts';
import { startFakeEc2 } from '../../support/clouds/ec2.ts';
import { componentsOf as ec2ComponentsOf, LAB_REGION, LAB_TYPE } from '../../support/clouds/ec2-harness.ts';
import { startFakeGoogle } from '../../support/clouds/gce.ts';
import { gceLaunchRequest } from '../../support/clouds/gce-harness.ts';
import { startFakeKubernetes } from '../../support/clouds/kubernetes.ts';
import { startFakeOpenStack } from '../../support/clouds/openstack.ts';
import { componentsOf, openStackLaunchRequest, typeOfKind } from '../../support/clouds/openstack-harness.ts';

type Changes = Partial<CloudLaunchRequest>;
type Setup = () => Promise<[CloudType, CloudComponents, CloudLaunchRequest]>;

const SUBNET = 'subnet-0000000a';
const GROUP = 'sg-0000000a';
const COMMITTEE = { bundlePort: 4002 };
const PRIVATE = { address: 'none', joinsAt: 'internet' } as const;

const onAws =
  (changes: Changes, variables = {}): Setup =>
  async () => {
    const fake = await startFakeEc2();
    onTestFinished(fake.close);
    const { subnets, groups, limits } = fake.region(LAB_REGION);
    limits.spotCores = 2;
    subnets.set(SUBNET, { vpc: 'vpc-2', zone: `${LAB_REGION}a` });
    groups.set(GROUP, { id: GROUP, name: 'closed', vpc: 'vpc-2', tags: new Map(), createdMs: 0, permissions: [] });
    const request = gceLaunchRequest({ region: LAB_REGION, machineTypes: [LAB_TYPE], ...changes });
    return [aws, ec2ComponentsOf(fake, { QUILT_AWS_SUBNET: SUBNET, ...variables }), request];
  };

const onGce =
  (changes: Changes, policies = {}): Setup =>
  async () => {
    const google = await startFakeGoogle();
    onTestFinished(() => google.close());
    Object.assign(google.project, { policies, routers: [] });
    return [gce, google.components, gceLaunchRequest(changes)];
  };

const onOpenStack =
  (changes: Changes): Setup =>
  async () => {
    const fake = await startFakeOpenStack('v3');
    onTestFinished(() => fake.close());
    return [typeOfKind('v3'), componentsOf(fake), openStackLaunchRequest('v3', changes)];
  };

const inKubernetes: Setup = async () => {
  const mock = await startFakeKubernetes();
  onTestFinished(mock.close);
  mock.cluster.objects.resourcequotas.push({ metadata: { name: 'small', uid: 'q' }, spec: { hard: { pods: '2' } } });
  return [kubernetes, mock.components, gceLaunchRequest({ region: '.', machineTypes: ['c2m4'] })];
};

const onThisComputer: Setup = async () => [
  local,
  { environment: () => import.meta.dirname, wallNowMs: () => 0, sleep: async () => {}, random: () => 0 },
  gceLaunchRequest({ machineTypes: ['c1'], dataGB: 1e9 }),
];

async function open(setup: Setup) {
  const [type, components, request] = await setup();
  const notes: string[] = [];
  const opened = await type.create({ ...components, onProgress: (note) => notes.push(note) });
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return { cloud: opened.value, request, warnings: () => notes.filter((note) => note.startsWith('warning: ')) };
}

it.each<[string, Setup]>([
  ['the vCPU quota has room for 1', onAws({ markets: ['spot'] })],
  ['6 Elastic IP addresses are needed', onAws({ address: 'reserved', count: 6 })],
  ['the launch needs 300 addresses', onAws({ count: 300 })],
  ['subnet-0000000a has no route', onAws(PRIVATE)],
  ['the committee needs TCP port', onAws({ ...COMMITTEE, firewalls: [GROUP] })],
  ['has a root volume of 16 GB', onAws({ dataGB: 13 }, { QUILT_AWS_LAUNCH_TEMPLATE: 'small-root' })],
  ['of the quota STATIC_ADDRESSES', onGce({ address: 'reserved', count: 9 })],
  ['network default has no route', onGce(PRIVATE)],
  ['forbids public addresses', onGce({}, { 'compute.vmExternalIpAccess': [{ denyAll: true }] })],
  ['21 more instances are needed', onOpenStack({ count: 21 })],
  ['has a disk of 20 GB', onOpenStack({ dataGB: 17 })],
  ['the quota small allows 2', inKubernetes],
  ['GB free, but this run needs', onThisComputer],
])('"%s" can be overridden', async (text, setup) => {
  const { cloud, request, warnings } = await open(setup);
  const refusal = { message: expect.stringContaining(text), hint: expect.stringContaining('--ignore-checks') };
  expect([await cloud.validate(request), warnings()]).toMatchObject([[refusal], []]);
  expect([await cloud.validate({ ...request, ignoresChecks: true }), warnings()]).toEqual([[], [expect.stringContaining(text)]]);
});

it('the checks after an ignored one still run', async () => {
  const { cloud, request } = await open(onAws({ ...PRIVATE, machineTypes: ['c99.large'], ignoresChecks: true }));
  expect(await cloud.validate(request)).toMatchObject([{ message: expect.stringContaining("no instance type 'c99.large'") }]);
});
