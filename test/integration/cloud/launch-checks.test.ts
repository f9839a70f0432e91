// Tests that a request which a policy or a quota forbids is refused with a remedy before anything is created, and that a
// check which lacks permission is skipped with a note.

import { describe, expect, it, onTestFinished } from 'vitest';
import type { CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import type { RunInstancesInput, SendToEc2 } from '../../../bootstrap/clouds/aws/api-types.ts';
import { createAwsCloud } from '../../../bootstrap/clouds/aws/index.ts';
import { toGceError } from '../../../bootstrap/clouds/gce/errors.ts';
import type { PolicyRule } from '../../../bootstrap/clouds/gce/policies.ts';
import { PERMISSIONS } from '../../../bootstrap/clouds/k8s/api.ts';
import { cloudType as kubernetes } from '../../../bootstrap/clouds/k8s/index.ts';
import { KEY_ID, startFakeEc2 } from '../../support/clouds/ec2.ts';
import { minimalEc2Client } from '../../support/clouds/ec2-client.ts';
import { componentsOf, LAB_REGION, LAB_TYPE } from '../../support/clouds/ec2-harness.ts';
import { startFakeGoogle } from '../../support/clouds/gce.ts';
import { gceLaunchRequest, neverAborted, openGce } from '../../support/clouds/gce-harness.ts';
import { startFakeKubernetes } from '../../support/clouds/kubernetes.ts';

type Changes = Partial<CloudLaunchRequest>;
const refusalWith = (remedy: string) => [{ hint: expect.stringContaining(remedy) }];

describe('on AWS', () => {
  type Denial = (action: string, input: Partial<RunInstancesInput>) => unknown;
  async function validateUnder(denies: Denial, changes: Changes) {
    const fake = await startFakeEc2();
    onTestFinished(fake.close);
    const client = minimalEc2Client({ url: fake.url, region: LAB_REGION, keyId: KEY_ID });
    const denial = Object.assign(new Error('with an explicit deny in a service control policy'), { name: 'UnauthorizedOperation' });
    const send: SendToEc2 = (action, input) => (denies(action, input as object) ? Promise.reject(denial) : client(action, input));
    const notes: string[] = [];
    const cloud = createAwsCloud({ ...componentsOf(fake), sendTo: () => send, onProgress: (note) => notes.push(note) });
    const errors = await cloud.validate(gceLaunchRequest({ region: LAB_REGION, machineTypes: [LAB_TYPE], ...changes }));
    expect(fake.region(LAB_REGION).leftovers()).toEqual([]);
    return { errors, notes };
  }

  it.each<[string, Denial, Changes, string]>([
    ['public addresses', (_, input) => input.NetworkInterfaces?.[0]?.AssociatePublicIpAddress, {}, ',address=none'],
    ['spot instances', (_, input) => input.InstanceMarketOptions, { markets: ['spot'] }, 'omit @spot'],
    ['large volumes', (_, input) => input.BlockDeviceMappings, { dataGB: 100 }, 'explicitly denies'],
    ['new security groups', (action) => action === 'CreateSecurityGroup', {}, ',firewall='],
    ['Elastic IP addresses', (action) => action === 'AllocateAddress', { address: 'reserved' }, 'without reserved addresses'],
  ])('a policy against %s is found', async (_title, denies, changes, remedy) => {
    expect((await validateUnder(denies, changes)).errors).toMatchObject(refusalWith(remedy));
  });

  it('a forbidden fallback only gets a note', async () => {
    const { errors, notes } = await validateUnder((_, input) => input.InstanceType === 'c7i.xlarge', {
      machineTypes: [LAB_TYPE, 'c7i.xlarge'],
    });
    expect(errors).toEqual([]);
    expect(notes).toContainEqual(expect.stringContaining('forbids the fallback to c7i.xlarge'));
  });
});

describe('on GCE', () => {
  const image = 'projects/lab-123456/global/images/own';
  async function openUnder(policies: Record<string, PolicyRule[]> | null) {
    const google = await startFakeGoogle();
    onTestFinished(() => google.close());
    google.project.policies = policies;
    const notes: string[] = [];
    const cloud = await openGce({ ...google, components: { ...google.components, onProgress: (note) => notes.push(note) } });
    return { validate: (changes: Changes = {}) => cloud.validate(gceLaunchRequest(changes)), notes, project: google.project };
  }

  it.each<[string, PolicyRule, Changes, string, Changes]>([
    ['vmExternalIpAccess', { denyAll: true }, {}, ',address=none', { address: 'none' }],
    ['vmExternalIpAccess', { values: { allowedValues: ['projects/p/zones/z/instances/vpn'] } }, {}, ',address=none', { address: 'none' }],
    ['requireShieldedVm', { enforce: true }, { image }, ',secure-boot', { image, hasSecureBoot: true }],
    ['trustedImageProjects', { values: { allowedValues: ['is:projects/lab-123456'] } }, {}, ',image=', { image }],
    ['trustedImageProjects', { values: { deniedValues: ['projects/ubuntu-os-cloud'] } }, {}, ',image=', { image }],
  ])('%s with %j is found, and its remedy works', async (constraint, rule, forbidden, remedy, remedied) => {
    const { validate } = await openUnder({ [`compute.${constraint}`]: [rule] });
    expect(await validate(forbidden)).toMatchObject(refusalWith(remedy));
    expect(await validate(remedied)).toEqual([]);
  });

  it('policies that may allow the request do not stop it', async () => {
    const { validate, notes } = await openUnder({
      'compute.vmExternalIpAccess': [{ allowAll: true }],
      'compute.requireShieldedVm': [{ enforce: false }],
      'compute.trustedImageProjects': [{ values: { allowedValues: ['under:folders/1'] } }],
    });
    expect([await validate({ image }), notes]).toEqual([[], []]);
  });

  it('unreadable policies and a missing permission get one note each', async () => {
    const { validate, notes, project } = await openUnder(null);
    project.missingPermissions.add('compute.instances.delete');
    expect([await validate(), await validate()]).toEqual([[], []]);
    expect(notes.sort()).toEqual([
      expect.stringContaining('policies were not checked'),
      expect.stringContaining('lack compute.instances.delete'),
    ]);
  });

  it('a policy that shows only in the launch gets its remedy too', () => {
    const message = 'Constraint constraints/compute.vmExternalIpAccess violated for project 1.';
    expect(toGceError('create', { status: 412, reason: 'conditionNotMet', message }).hint).toContain(',address=none');
  });
});

describe('in Kubernetes', () => {
  const request = gceLaunchRequest({ region: '.', machineTypes: ['c2m4'], count: 2 });
  async function open() {
    const mock = await startFakeKubernetes();
    onTestFinished(mock.close);
    const opened = await kubernetes.create(mock.components);
    if (!opened.ok) throw new Error('the provider did not open');
    return { ...mock, cloud: opened.value };
  }

  it('a policy for pods is found, but a quota that may be released is left to the launch', async () => {
    const { cloud, cluster } = await open();
    cluster.failedCreate = 'admission webhook "gate" denied the request';
    expect(await cloud.validate(request)).toMatchObject(refusalWith('the cluster admits'));
    cluster.failedCreate = 'pods "a" is forbidden: exceeded quota: q';
    expect([await cloud.validate(request), cluster.created]).toEqual([[], []]);
  });

  it.each([{ pods: '2' }, { 'limits.cpu': '4500m' }, { 'requests.memory': '8Gi' }])('requests share the quota %j', async (hard) => {
    const { cloud, cluster } = await open();
    cluster.objects.resourcequotas.push({ metadata: { name: 'small', uid: 'q' }, spec: { hard } });
    expect(await cloud.validate(request)).toEqual([]);
    expect(await cloud.validate(request, [request])).toMatchObject(refusalWith('raise the quota'));
    expect(await cloud.validate({ ...request, count: 9, mayBePartial: true })).toEqual([]);
  });

  it('the Role of release 0.3 launches with notes, and only the current one reads logs', async () => {
    const { cloud, cluster, progress } = await open();
    const currentRole = cluster.granted;
    cluster.granted = PERMISSIONS;
    expect([await cloud.validate(request), await cloud.validate(request)]).toEqual([[], []]);
    expect(progress).toEqual(Array(2).fill(expect.stringContaining('were not checked')));
    const [instance] = (await cloud.launch(request, neverAborted)).instances;
    expect(await cloud.bootLog?.(instance!)).toMatchObject({ problems: refusalWith('--permissions') });
    cluster.granted = currentRole;
    expect(await cloud.bootLog?.(instance!)).toEqual({ ok: true, value: `the log of ${instance?.id}-x` });
  });
});
