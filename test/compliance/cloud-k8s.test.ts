// Runs the cloud compliance suite for Kubernetes against a mock of its API, which grants only the documented Role, and
// tests the objects that a launch creates, the reasons why pods do not start, and port forwarding.

import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { CloudLaunchRequest } from '../../bootstrap/cloud.ts';
import { cloudType } from '../../bootstrap/clouds/k8s/index.ts';
import { CONTEXT, type FakeCluster, startFakeKubernetes } from '../support/clouds/kubernetes.ts';
import { until } from '../support/until.ts';
import { cloudCompliance } from './cloud.ts';

async function open(user?: object) {
  const mock = await startFakeKubernetes(user);
  const opened = await cloudType.create(mock.components);
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return { ...mock, cloud: opened.value };
}

cloudCompliance(cloudType, async () => {
  const { cloud, cluster, close } = await open();
  return {
    cloud,
    region: `${CONTEXT}/load`,
    machineType: 'c2',
    userData: '#!/bin/sh\n',
    count: async () => cluster.objects.pods.length,
    until: (predicate) => until('the pods are as expected', predicate),
    close,
  };
});

const request: CloudLaunchRequest = {
  runId: 'run1',
  orderId: 'k8s-0',
  expiresWallMs: 600_000,
  wallMsMax: 600_000,
  joinMsMax: 60_000,
  region: '.',
  zones: [],

  machineTypes: ['c4m3'],
  count: 2,
  image: null,
  userData: 'the-ticket',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
};

async function launched(settings: Partial<FakeCluster> = {}) {
  const mock = await open();
  onTestFinished(mock.close);
  Object.assign(mock.cluster, settings);
  return { ...mock, outcome: await mock.cloud.launch(request, new AbortController().signal) };
}

describe('a launch in Kubernetes', () => {
  it('creates a Job that expires in time, and then a Secret that the Job owns', async () => {
    const { cluster } = await launched();
    const { jobs, secrets } = cluster.objects;
    expect(cluster.created).toEqual(['jobs', 'secrets']);
    expect(secrets).toMatchObject([
      { metadata: { ownerReferences: [{ uid: jobs[0]?.metadata.uid }] }, stringData: { 'boot.sh': 'the-ticket' } },
    ]);
    const size = { cpu: '4', memory: '3Gi' };
    const spec = { automountServiceAccountToken: false, containers: [{ resources: { requests: size, limits: size } }] };
    expect(jobs).toMatchObject([
      { spec: { completionMode: 'Indexed', activeDeadlineSeconds: 500, ttlSecondsAfterFinished: 60, template: { spec } } },
    ]);
    expect(JSON.stringify(jobs)).not.toMatch(/the-ticket|suspend/);
  });

  const pending = (status: object) => ({ podStatus: { phase: 'Pending', ...status } });
  const failed = (terminated: object) => ({
    podStatus: { phase: 'Failed', containerStatuses: [{ state: { terminated: { exitCode: 1, ...terminated } } }] },
  });
  it.each([
    ['pods "a" is forbidden: exceeded quota: q', (message: string) => ({ failedCreate: message }), 'quota', 'raise the quota', 5],
    ['admission webhook "gate" denied the request', (message: string) => ({ failedCreate: message }), 'invalid', 'the cluster admits', 5],
    [
      'Back-off pulling image "nope"',
      (message: string) => pending({ containerStatuses: [{ state: { waiting: { reason: 'ImagePullBackOff', message } } }] }),
      'not-found',
      'imagePullSecrets',
      20,
    ],
    [
      '0/3 nodes are available: 3 Insufficient cpu.',
      (message: string) => pending({ conditions: [{ type: 'PodScheduled', status: 'False', message }] }),
      'capacity',
      'autoscaler',
      45,
    ],
    [
      'ContainerCreating',
      (reason: string) => pending({ containerStatuses: [{ state: { waiting: { reason } } }] }),
      'vendor',
      '--join-within',
      45,
    ],
    ['python3: not found', (message: string) => failed({ message }), 'vendor', 'the image needs', 0],
    ['OOMKilled', (reason: string) => failed({ reason }), 'vendor', 'more memory', 0],
  ])('reports "%s" with a remedy, and leaves nothing', async (words, settingsOf, cause, remedy, afterS) => {
    const { cloud, cluster, outcome } = await launched(settingsOf(words));
    expect(outcome).toMatchObject({
      instances: [],
      errors: [{ cause, message: expect.stringContaining(words), hint: expect.stringContaining(remedy) }],
    });
    expect(cluster.nowMs).toBeGreaterThanOrEqual(afterS * 1000);
    expect(cluster.nowMs).toBeLessThan((afterS + 5) * 1000);
    const ids = ['quilt-run1-k8s-0-0', 'quilt-run1-k8s-0-1'];
    expect((await cloud.terminate({ region: '.', runId: 'run1' }, ids, cluster.nowMs)).errors).toEqual([]);
    expect(cluster.objects).toMatchObject({ jobs: [], pods: [], secrets: [] });
  });

  it('says at once that pods cannot be scheduled, and continues when a node is added', async () => {
    const { cluster, components, progress, close } = await startFakeKubernetes();
    onTestFinished(close);
    cluster.podStatus = { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', message: 'Insufficient cpu' }] };
    const sleep = async (): Promise<void> => void Object.assign(cluster.podStatus ?? {}, { phase: 'Running' });
    const opened = await cloudType.create({ ...components, sleep });
    const outcome = opened.ok && (await opened.value.launch(request, new AbortController().signal));
    expect(outcome).toMatchObject({ instances: [{ state: 'running' }, { state: 'running' }], errors: [] });
    expect(progress).toEqual(['k8s .: 2 of 2 pods cannot be scheduled: Insufficient cpu (waiting up to 45 s for this to change)']);
  });

  it('keeps waiting after one refusal while the pods of a large Job are being created', async () => {
    const { cluster, components, close } = await startFakeKubernetes();
    onTestFinished(close);
    cluster.failedCreate = 'Operation cannot be fulfilled on resourcequotas "q": the object has been modified';
    const { jobs, pods } = cluster.objects;
    async function sleep(): Promise<void> {
      cluster.nowMs += 1000;
      const { name = '', labels = {} } = jobs[0]?.metadata ?? {};
      const annotations = { 'batch.kubernetes.io/job-completion-index': String(pods.length) };
      pods.push({ metadata: { name, uid: 'pod', labels: { ...labels, 'job-name': name }, annotations }, status: { phase: 'Running' } });
    }
    const opened = await cloudType.create({ ...components, sleep });
    const outcome = opened.ok && (await opened.value.launch({ ...request, count: 10 }, new AbortController().signal));
    expect(outcome).toMatchObject({ instances: { length: 10 }, errors: [] });
  });

  async function withPodSpec(text: string) {
    const { cluster, components, close } = await startFakeKubernetes();
    onTestFinished(close);
    const opened = await cloudType.create({ ...components, environment: (name) => (name === 'QUILT_K8S_POD_SPEC' ? text : undefined) });
    if (!opened.ok) throw new Error('the provider did not open');
    return { cluster, cloud: opened.value };
  }

  it.each(['amd64', 'arm64'] as const)('selects nodes by arch=%s', async (arch) => {
    const { cluster, cloud } = await withPodSpec('{}');
    await cloud.launch({ ...request, arch }, new AbortController().signal);
    expect(cluster.objects.jobs).toMatchObject([{ spec: { template: { spec: { nodeSelector: { 'kubernetes.io/arch': arch } } } } }]);
  });

  it('adds the fields of QUILT_K8S_POD_SPEC to its own', async () => {
    const { cluster, cloud } = await withPodSpec('{"nodeSelector":{"pool":"load"},"tolerations":[{"key":"load"}]}');
    await cloud.launch(request, new AbortController().signal);
    const spec = { nodeSelector: { pool: 'load', 'kubernetes.io/os': 'linux' }, tolerations: [{ key: 'load' }], restartPolicy: 'Never' };
    expect(cluster.objects.jobs).toMatchObject([{ spec: { template: { spec } } }]);
  });

  it.each([
    ['pool=load', 'not valid JSON'],
    ['[]', 'not an object'],
    ['{"securityContext":{"runAsUser":0}}', 'securityContext.runAsUser is set by the launch'],
    ['{"containers":[]}', 'containers is set by the launch'],
  ])('refuses QUILT_K8S_POD_SPEC=%s', async (text, words) => {
    const { cloud } = await withPodSpec(text);
    expect(await cloud.validate(request)).toMatchObject([{ cause: 'invalid', message: expect.stringContaining(words) }]);
  });

  async function withTemplate(content: string | Buffer) {
    const { cluster, components, close } = await startFakeKubernetes();
    const folder = mkdtempSync(join(tmpdir(), 'quilt-template-'));
    onTestFinished(close);
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const path = join(folder, 'pod.yaml');
    writeFileSync(path, content);
    const opened = await cloudType.create({ ...components, environment: (name) => ({ QUILT_K8S_POD_TEMPLATE: path })[name] });
    if (!opened.ok) throw new Error('the provider did not open');
    return { cluster, cloud: opened.value };
  }

  it.each(['utf8', 'utf16le'] as const)("applies the manual's pod template, saved as %s", async (encoding) => {
    const manual = readFileSync(new URL('../../docs/operate/kubernetes.md', import.meta.url), 'utf8');
    const { cluster, cloud } = await withTemplate(Buffer.from(`\ufeff${/^metadata:[^`]+/m.exec(manual)}`, encoding));
    await cloud.launch({ ...request, dataGB: 25 }, new AbortController().signal);
    const claim = { storageClassName: 'standard', accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '26G' } } };
    const spec = {
      securityContext: { runAsUser: 1000, runAsNonRoot: true },
      containers: [{ name: 'node', volumeMounts: { length: 4 } }],
      volumes: [{ name: 'boot' }, { ephemeral: { volumeClaimTemplate: { spec: claim } } }, { name: 'tmp' }, { name: 'certificates' }],
    };
    const metadata = { labels: { team: 'media', 'quilt-run': 'run1' } };
    expect(cluster.objects.jobs).toMatchObject([{ spec: { template: { metadata, spec } } }]);
    expect(JSON.stringify(cluster.objects.jobs)).not.toMatch(/karpenter|ephemeral-storage/);
  });

  it('requests storage for a small run too', async () => {
    const { cluster, cloud } = await withTemplate('{ apiVersion: v1, kind: Pod }');
    await cloud.launch(request, new AbortController().signal);
    expect(JSON.stringify(cluster.objects.jobs)).toContain('"ephemeral-storage":"1G"');
  });

  it('reports the end of a node whose sidecar keeps the pod running', async () => {
    const { cluster, cloud } = await withTemplate('metadata: { labels: { sidecar.istio.io/inject: "true" } }');
    const { instances } = await cloud.launch({ ...request, count: 1 }, new AbortController().signal);
    const containerStatuses = [{ name: 'istio-proxy' }, { name: 'node', state: { terminated: { reason: 'OOMKilled', exitCode: 137 } } }];
    Object.assign(cluster.objects.pods[0]!, { status: { phase: 'Running', containerStatuses } });
    const reasons = await cloud.terminationReasons!(request.region, [instances[0]!.id]);
    expect(reasons.ok && [...reasons.value.values()]).toEqual([expect.stringContaining('OOMKilled')]);
  });

  it.each([
    ['labels: { a: b }', 'belongs under metadata or spec'],
    ['kind: Deployment', 'describes a Deployment'],
    ['spec: {}\nspec: {}', 'pod.yaml:2'],
    ['metadata: { labels: { quilt-run: null } }', 'metadata.labels.quilt-run is set by the launch'],
    ['spec: { containers: [{ name: node, command: [sleep] }] }', 'spec.containers.node.command is set by the launch'],
    ['spec: { containers: [{ name: proxy }] }', 'move a sidecar to initContainers'],
    ['spec: { volumes: [{ emptyDir: {} }] }', 'each item of volumes needs a name'],
    ['spec: { volumes: [{ name: work, hostPath: { path: /data } }] }', 'pods cannot share it'],
  ])('refuses the pod template %s', async (text, words) => {
    const { cloud } = await withTemplate(text);
    expect(await cloud.validate(request)).toMatchObject([{ cause: 'invalid', message: expect.stringContaining(words) }]);
  });

  it('starts a credential plugin once for concurrent calls', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quilt-plugin-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const script = `echo started >>"$0"; echo '{ "status": { "token": "secret-token" } }'`;
    const { cloud, close } = await open({ exec: { command: 'sh', args: ['-c', script, join(folder, 'log')] } });
    onTestFinished(close);
    expect(await cloud.validate(request)).toEqual([]);
    expect(readFileSync(join(folder, 'log'), 'utf8')).toBe('started\n');
  });

  it('names a missing permission, namespace or context before it creates anything', async () => {
    const { cloud, cluster, close } = await open();
    onTestFinished(close);
    const messagesOf = async (overrides: Partial<CloudLaunchRequest>) =>
      (await cloud.validate({ ...request, ...overrides })).map(({ message }) => message);
    cluster.granted = cluster.granted.filter(({ verb }) => verb !== 'get');
    expect(await messagesOf({})).toEqual([]);
    expect(await messagesOf({ bundlePort: 4002 })).toEqual([expect.stringContaining('cannot get resource "pods/portforward"')]);
    expect(await cloud.check('.')).toMatchObject([{ isOk: true }, { name: 'permissions', isOk: false }]);
    expect(await messagesOf({ region: 'other' })).toEqual(['k8s other: namespaces "other" not found']);
    expect(await messagesOf({ region: 'prod/load' })).toEqual([expect.stringContaining("has no context 'prod'")]);
    expect(cluster.created).toEqual([]);
  });

  it('forwards a port of a pod, and keeps the reason for a refusal', async () => {
    const { cloud, outcome } = await launched();
    const dial = async (port: number) => {
      const tunnel = await cloud.tunnel?.(outcome.instances[0]!, port);
      if (!tunnel?.ok || tunnel.value === null) throw new Error('no tunnel');
      return { socket: connect(tunnel.value.port, '127.0.0.1'), lastError: tunnel.value.lastError };
    };
    const { socket } = await dial(7);
    socket.write('x');
    expect(String(await once(socket, 'data'))).toBe('x');
    socket.destroy();
    const refused = await dial(8);
    await once(refused.socket.resume(), 'close');
    expect(refused.lastError()).toBe('connection refused');
  });
});
