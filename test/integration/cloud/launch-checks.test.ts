// Tests that a request which a policy or a quota forbids is refused with a remedy before anything is created, and that a
// check which lacks permission is skipped with a note.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import type { RunInstancesInput, SendToEc2 } from '../../../bootstrap/clouds/aws/api-types.ts';
import { cloudType as aws, createAwsCloud } from '../../../bootstrap/clouds/aws/index.ts';
import { toGceError } from '../../../bootstrap/clouds/gce/errors.ts';
import type { PolicyRule } from '../../../bootstrap/clouds/gce/policies.ts';
import { CALLS, PERMISSIONS } from '../../../bootstrap/clouds/k8s/api.ts';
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

describe("AWS's free plan", () => {
  async function open() {
    const fake = await startFakeEc2();
    onTestFinished(fake.close);
    const client = minimalEc2Client({ url: fake.url, region: LAB_REGION, keyId: KEY_ID });
    // The message is that of RunInstances, as public bug reports quote it.
    const message =
      "The specified instance type is not eligible for Free Tier. For a list of Free Tier instance types, run 'describe-instance-types'";
    const refusal = Object.assign(new Error(message), { name: 'InvalidParameterCombination' });
    const isPaidType = (input: Partial<RunInstancesInput>) => input.InstanceType === LAB_TYPE;
    const send: SendToEc2 = (action, input) => (isPaidType(input as object) ? Promise.reject(refusal) : client(action, input));
    return createAwsCloud({ ...componentsOf(fake), sendTo: () => send });
  }

  it('names a type that it allows, in the dry run and in the launch', async () => {
    const [cloud, request] = [await open(), gceLaunchRequest({ region: LAB_REGION, machineTypes: [LAB_TYPE] })];
    expect(await cloud.validate(request)).toMatchObject(refusalWith('c7i-flex.large'));
    expect((await cloud.launch(request, neverAborted)).errors).toMatchObject(refusalWith('c7i-flex.large'));
  });

  it('falls back to a type that it allows', async () => {
    const [cloud, request] = [await open(), gceLaunchRequest({ region: LAB_REGION, machineTypes: [LAB_TYPE, 't3.micro'], count: 1 })];
    expect(await cloud.validate(request)).toEqual([]);
    expect(await cloud.launch(request, neverAborted)).toMatchObject({ instances: [{ machineType: 't3.micro' }], errors: [] });
  });
});

describe('the vCPU quota of AWS', () => {
  const requestWith = (changes: Changes) => gceLaunchRequest({ region: LAB_REGION, machineTypes: [LAB_TYPE], ...changes });
  async function open(unsetVariable?: string) {
    const fake = await startFakeEc2();
    onTestFinished(fake.close);
    Object.assign(fake.region(LAB_REGION).limits, { cores: 5, spotCores: 8 });
    const notes: string[] = [];
    const components = componentsOf(fake);
    const environment = (name: string) => (name === unsetVariable ? undefined : components.environment(name));
    const opened = await aws.create({ ...components, environment, onProgress: (note) => notes.push(note) });
    if (!opened.ok) throw new Error('the provider did not open');
    return { fake, notes, cloud: opened.value };
  }

  it.each<[Changes, Changes[], number]>([
    [{}, [], 2],
    [{ machineTypes: ['c7i.xlarge'] }, [], 1],
    [{ machineTypes: ['c7i.xlarge', LAB_TYPE] }, [], 2],
    [{ markets: ['spot'] }, [{ count: 1 }], 4],
    [{ markets: ['spot', 'on-demand'] }, [{ count: 1 }, { region: 'us-east-1' }], 5],
  ])('admits %j after %j up to %i instances, and refuses more only if all are spot', async (changes, earlier, room) => {
    const { cloud, notes } = await open();
    const validate = (count: number) => cloud.validate(requestWith({ ...changes, count }), earlier.map(requestWith));
    const warnings = () => notes.filter((note) => note.startsWith('warning: '));
    expect([await validate(room), warnings()]).toEqual([[], []]);
    const isAllSpot = changes.markets?.join() === 'spot';
    const expected = isAllSpot ? [refusalWith('raise the EC2 quota L-'), []] : [[], [expect.stringContaining('raise the EC2 quota L-')]];
    expect([await validate(room + 1), warnings()]).toMatchObject(expected);
  });

  it("counts other running instances, and the run's own committee only once", async () => {
    const { cloud, fake, notes } = await open();
    const committee = requestWith({ count: 1 });
    await cloud.launch(committee, neverAborted);
    fake.advance(120_000);
    expect(await cloud.validate(requestWith({ count: 1 }), [committee])).toEqual([]);
    await cloud.validate(requestWith({ runId: 'other', count: 2 }));
    expect(notes.filter((note) => note.includes('quota'))).toEqual([
      expect.stringContaining('room for 1 of 2 instances (on-demand: 5 allowed, 2 in use, 4 needed by the launch)'),
    ]);
  });

  it('only gets a note with --min-nodes or without the permission', async () => {
    const { cloud, fake, notes } = await open();
    expect(await cloud.validate(requestWith({ count: 9, markets: ['spot'], mayBePartial: true }))).toEqual([]);
    fake.denied.add('servicequotas:GetServiceQuota');
    expect(await cloud.validate(requestWith({ count: 9 }))).toEqual([]);
    expect(notes.filter((note) => note.includes('quota'))).toEqual([
      expect.stringContaining('room for 4 of 9'),
      expect.stringContaining('GetServiceQuota is not allowed'),
    ]);
  });

  it('shares with STS the endpoint that a profile sets', async () => {
    const { cloud, fake } = await open('AWS_ENDPOINT_URL_EC2');
    const folder = mkdtempSync(join(tmpdir(), 'quilt-aws-config-'));
    writeFileSync(join(folder, 'config'), `[profile lab]\nendpoint_url = ${fake.url}\n`);
    vi.stubEnv('AWS_CONFIG_FILE', join(folder, 'config')).stubEnv('AWS_PROFILE', 'lab').stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    // The request is intercepted, so that a regression cannot reach AWS.
    const fetched = vi.spyOn(globalThis, 'fetch').mockResolvedValue(new Response('', { status: 400 }));
    onTestFinished(() => {
      fetched.mockRestore();
      vi.unstubAllEnvs();
      rmSync(folder, { recursive: true });
    });
    await cloud.account?.(LAB_REGION);
    expect(fetched.mock.calls.map(([url]) => String(url))).toEqual([`${fake.url}/`]);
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
  async function open(podTemplate?: Record<string, unknown>) {
    const mock = await startFakeKubernetes();
    onTestFinished(mock.close);
    const withTemplate = podTemplate && {
      environment: (name: string) => (name === 'QUILT_K8S_POD_TEMPLATE' ? 'pod.yaml' : undefined),
      readPodTemplate: () => podTemplate,
    };
    const opened = await kubernetes.create({ ...mock.components, ...withTemplate });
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

  const quotaOf = (hard: object, used = {}) => ({ metadata: { name: 'small', uid: 'q' }, spec: { hard }, status: { used } });
  const storage = (quantity: string) => ({ 'requests.ephemeral-storage': quantity });

  it.each([
    ['a limit range', 2, []],
    ['a quota', 99, [quotaOf(storage('5Gi'))]],
    ['a partly used quota', 99, [quotaOf(storage('7G'), storage('2G'))]],
  ])('%s for local storage refuses a large run, and a medium one requests none', async (_title, storageGBMax, quotas) => {
    const { cloud, cluster, progress } = await open();
    cluster.storageGBMax = storageGBMax;
    cluster.objects.resourcequotas.push(...quotas);
    const medium = { ...request, dataGB: 2 };
    expect([await cloud.validate(medium), progress]).toEqual([[], [expect.stringContaining('could be evicted')]]);
    expect((await cloud.launch(medium, neverAborted)).errors).toEqual([]);
    expect(JSON.stringify(cluster.objects.jobs)).not.toContain('ephemeral-storage');
    expect(await cloud.validate({ ...request, dataGB: 3 })).toMatchObject(refusalWith('an ephemeral volume'));
  });

  it.each([true, false])('a medium run requests storage if the Role can verify that it is admitted: %s', async (canVerify) => {
    const { cloud, cluster } = await open();
    if (!canVerify) cluster.granted = PERMISSIONS;
    expect(await cloud.validate({ ...request, dataGB: 2 })).toEqual([]);
    await cloud.launch({ ...request, dataGB: 2 }, neverAborted);
    expect(JSON.stringify(cluster.objects.jobs).includes('"ephemeral-storage":"3G"')).toBe(canVerify);
  });

  it.each([{ 'requests.storage': '2G' }, { persistentvolumeclaims: '2' }, { 'ssd.storageclass.storage.k8s.io/requests.storage': '2Gi' }])(
    'ephemeral volumes count against the quota %j',
    async (hard) => {
      const work = { name: 'work', ephemeral: { volumeClaimTemplate: { spec: { storageClassName: 'ssd' } } } };
      const { cloud, cluster } = await open({ spec: { volumes: [work] } });
      cluster.objects.resourcequotas.push(quotaOf({ ...hard, ...storage('0') }));
      expect(await cloud.validate(request)).toEqual([]);
      expect(await cloud.validate(request, [request])).toMatchObject(refusalWith('raise the quota'));
    },
  );

  it('only a committee needs the permission to forward ports', async () => {
    const { cloud, cluster } = await open();
    cluster.granted = Object.values(CALLS);
    expect(await cloud.validate(request)).toEqual([]);
    const errors = await cloud.validate({ ...request, bundlePort: 4002 }, [request]);
    expect(errors).toMatchObject([{ cause: 'permission', message: expect.stringContaining('pods/portforward') }]);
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
