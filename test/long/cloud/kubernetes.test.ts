// Tests `launch --on k8s` and `reap` end to end, against a real control plane and as a user with exactly the documented
// Role. The pods run the built program on mock kubelets (tools/lab/kubernetes).

import { chmodSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { pollFor } from '../../../tools/lab/kubernetes/api.ts';
import { type Cluster, documentedRules, LAUNCHER, type Namespace, startCluster } from '../../../tools/lab/kubernetes/cluster.ts';
import type { Mount } from '../../../tools/lab/kubernetes/pod-spec.ts';
import { rootPath } from '../../../tools/lab/swarm-harness.ts';
import { needsCluster } from '../../support/clouds/kubernetes-lab.ts';
import { instanceCompileCache, thinRuntimeEnvironment, thinRuntimeFolder } from '../../support/clouds/thin-runtime.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, type StartedCommand, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

const lab = needsCluster();
const TIMEOUT_MS = 300_000;

let cluster: Cluster;
let harness: SwarmHarness;
let url: string;
const thinRuntime = thinRuntimeEnvironment();

/** Returns what the thin runtime needs in a container: this machine's Node, and a compile cache that the pod's user can write. */
function thinRuntimeMounts(): Mount[] {
  const nodeFolder = dirname(process.execPath);
  const cache = mkdtempSync(join(harness.folder, 'compiled-'));
  chmodSync(cache, 0o777);
  return [
    { source: nodeFolder, target: nodeFolder, isReadOnly: true },
    { source: cache, target: instanceCompileCache(), isReadOnly: false },
  ];
}

function start({ kubeconfig }: Namespace, ...args: string[]): StartedCommand {
  harness.environment.KUBECONFIG = kubeconfig;
  return harness.start(...args);
}

function launch(namespace: Namespace, pods: string, holdS: number, ...flags: string[]): StartedCommand {
  const scenario = harness.scenario(namespace.name, { holdS, url });
  return start(namespace, 'launch', scenario, '--on', `k8s:lab/${namespace.name}:${pods}`, '--yes', '--json', ...flags);
}

async function passingSummary(launcher: StartedCommand): Promise<Summary> {
  expectPassed(await launcher.ended, launcher.out(), launcher.err());
  return JSON.parse(launcher.out());
}

/** Waits for several seconds' worth of requests, so that the ramp is over. */
async function untilLoad(launcher: StartedCommand): Promise<void> {
  const before = harness.target.stats().requests.total;
  const hasLoad = async (): Promise<boolean> => {
    expect(launcher.child.exitCode, launcher.err()).toBeNull();
    return harness.target.stats().requests.total > before + 150;
  };
  await pollFor('the load', hasLoad, TIMEOUT_MS);
}

const loadPodsOf = async (namespace: Namespace) =>
  (await namespace.list('pods')).filter(({ metadata }) => metadata.labels['app.kubernetes.io/component'] === 'load');

/** The garbage collector removes a Secret shortly after its Job. */
const untilEmpty = (namespace: Namespace): Promise<boolean> =>
  pollFor(`the namespace ${namespace.name} to be empty`, async () => (await namespace.objects()).length === 0);

async function expectNothingLeft(namespace: Namespace): Promise<void> {
  expect(await namespace.list('jobs')).toEqual([]);
  await untilEmpty(namespace);
}

/** Kills the launcher of a long run once its pods run. */
async function abandonLaunch(name: string): Promise<Namespace> {
  const namespace = await cluster.addNamespace(name);
  const launcher = launch(namespace, 'c1m1=1', 280);
  await untilLoad(launcher);
  launcher.child.kill('SIGKILL');
  await launcher.ended;
  expect((await namespace.objects()).map((each) => dirname(each))).toEqual(['jobs', 'jobs', 'pods', 'pods', 'secrets', 'secrets']);
  return namespace;
}

describe.skipIf(lab.isMissing)(lab.title('a launch on Kubernetes'), { timeout: TIMEOUT_MS }, () => {
  beforeAll(async () => {
    harness = await createSwarmHarness();
    cluster = await startCluster(thinRuntimeMounts());
    url = `http://${await cluster.expose(Number(new URL(harness.target.url).port))}`;
  }, TIMEOUT_MS);
  beforeEach(() => void Object.assign(harness.environment, thinRuntime));
  afterAll(async () => {
    await cluster?.stop();
    await harness?.close();
  });

  it('spreads its pods, hands over the shards of an evicted one, and passes', async () => {
    const namespace = await cluster.addNamespace('evicted');
    // This limit range refuses the usual request for local storage.
    const limits = [{ type: 'Container', max: { 'ephemeral-storage': '900M' } }];
    await cluster.api.request('POST', namespace.pathOf('limitranges'), { metadata: { name: 'small' }, spec: { limits } });
    const template = join(harness.folder, 'pod.yaml');
    writeFileSync(template, 'metadata: { labels: { team: media } }\nspec: { containers: [{ name: node, env: [{ name: A, value: b }] }] }');
    harness.environment.QUILT_K8S_POD_TEMPLATE = template;
    const launcher = launch(namespace, 'c1m1=3', 40, '--on-node-loss', 'fail');
    delete harness.environment.QUILT_K8S_POD_TEMPLATE;
    await untilLoad(launcher);
    const pods = await loadPodsOf(namespace);
    expect(new Set(pods.map(({ spec }) => spec.nodeName)).size).toBe(3);
    expect(pods.map(({ metadata }) => metadata.labels.team)).toEqual(['media', 'media', 'media']);
    const name = pods[0]?.metadata.name;
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    await cluster.api.request('POST', `${namespace.pathOf('pods')}/${name}/eviction`, eviction);
    const summary = await passingSummary(launcher);
    expect(summary.run.end).toBe('completed');
    expect(summary.nodes.filter(({ state }) => state === 'left')).toHaveLength(1);
    expect(summary.events.map(({ text }) => text)).toContainEqual(
      expect.stringMatching(/is leaving and releases \d shards?: it is being terminated/),
    );
    expect(summary.integrity.gaps).toEqual([]);
    await expectNothingLeft(namespace);
  });

  it('passes from inside a pod, with its service account', async () => {
    const namespace = await cluster.addNamespace('inside');
    const folders = [rootPath, thinRuntimeFolder(), harness.dist, harness.folder];
    const program = [process.execPath, join(harness.dist, 'quilt-swarm.mjs')];
    const container = {
      name: 'launcher',
      image: 'quilt-swarm',
      command: [...program, 'launch', harness.scenario('inside', { holdS: 3, url }), '--on', 'k8s:inside:c1m1=1', '--yes', '--json'],
      workingDir: '/work',
      env: [{ name: 'NODE_OPTIONS', value: thinRuntime.NODE_OPTIONS }],
      volumeMounts: folders.map((mountPath, index) => ({ name: `folder-${index}`, mountPath })),
    };
    const volumes = folders.map((path, index) => ({ name: `folder-${index}`, hostPath: { path } }));
    const spec = { restartPolicy: 'Never', serviceAccountName: LAUNCHER, containers: [container], volumes };
    await cluster.api.request('POST', namespace.pathOf('pods'), { metadata: { name: 'launcher' }, spec });
    const path = `${namespace.pathOf('pods')}/launcher`;
    type Status = { status: { containerStatuses?: { state: { terminated?: { exitCode: number } } }[] } };
    const ended = async () => (await cluster.api.request<Status>('GET', path)).status.containerStatuses?.[0]?.state.terminated;
    const { exitCode } = await pollFor('the launcher to exit', ended, TIMEOUT_MS);
    const log = await cluster.api.request<string>('GET', `${path}/log`);
    expectPassed(exitCode, /^\{.*/m.exec(log)?.[0] ?? '', log);
    await cluster.api.request('DELETE', path);
    await expectNothingLeft(namespace);
  });

  it('is removed by Kubernetes at its deadline after the launcher was killed', async () => {
    const namespace = await abandonLaunch('deadline');
    expect(await namespace.advanceDeadlines(1)).toEqual([]);
    await untilEmpty(namespace);
  });

  it('gives its report to reap, which then removes it, after the launcher was killed', async () => {
    // These pods receive the real runtime.
    delete harness.environment.NODE_OPTIONS;
    const namespace = await abandonLaunch('reaped');
    const runId = (await namespace.list('jobs'))[0]?.metadata.labels['quilt-run'] ?? '';
    const reaper = start(namespace, 'reap', runId);
    expect(await reaper.ended, reaper.out() + reaper.err()).toBe(EXIT.pass);
    expect(reaper.out()).toContain('its results were fetched');
    await expectNothingLeft(namespace);
  });

  async function expectRefusal(namespace: Namespace, launcher: StartedCommand, code: number, ...words: string[]): Promise<void> {
    expect(await launcher.ended, launcher.err()).toBe(code);
    for (const each of words) expect(launcher.err()).toContain(each);
    await expectNothingLeft(namespace);
  }

  it.concurrent('names a missing permission', async () => {
    const rules = documentedRules().filter(({ resources }) => !resources.includes('secrets'));
    const namespace = await cluster.addNamespace('forbidden', rules);
    const launcher = launch(namespace, 'c1m1=1', 3);
    await expectRefusal(namespace, launcher, EXIT.badConfiguration, 'cannot create resource "secrets"', '--permissions');
  });

  it.concurrent('reports a quota that admits only some of the pods', async () => {
    const rules = documentedRules().filter(({ resources }) => !resources.includes('resourcequotas'));
    const namespace = await cluster.addNamespace('quota', rules);
    await cluster.api.request('POST', namespace.pathOf('resourcequotas'), { metadata: { name: 'small' }, spec: { hard: { pods: 2 } } });
    const launcher = launch(namespace, 'c1m1=3', 3);
    await expectRefusal(
      namespace,
      launcher,
      EXIT.capacityNeverReached,
      'the quotas were not checked',
      'exceeded quota: small',
      'raise the quota',
    );
  });

  it.concurrent('refuses pods that a limit range or a quota forbids, before it creates a Job', async () => {
    const namespace = await cluster.addNamespace('limited');
    const limits = [{ type: 'Container', max: { cpu: 2 } }];
    await cluster.api.request('POST', namespace.pathOf('limitranges'), { metadata: { name: 'small' }, spec: { limits } });
    await cluster.api.request('POST', namespace.pathOf('resourcequotas'), { metadata: { name: 'small' }, spec: { hard: { pods: 2 } } });
    const launcher = launch(namespace, 'c4m1=3', 3);
    await expectRefusal(namespace, launcher, EXIT.badConfiguration, 'maximum cpu usage per Container is 2', 'the quota small allows 2');
  });

  it.concurrent('reports an image that cannot be pulled', async () => {
    const namespace = await cluster.addNamespace('image');
    const launcher = launch(namespace, 'c1m1=1', 3, '--image', 'registry.invalid/load:1', '--join-within', '20s');
    await expectRefusal(namespace, launcher, EXIT.capacityNeverReached, 'ErrImagePull', 'registry.invalid/load:1', 'imagePullSecrets');
  });

  it.concurrent('reports pods that cannot be scheduled', async () => {
    const namespace = await cluster.addNamespace('unschedulable');
    const launcher = launch(namespace, 'c2m512=1', 3, '--join-within', '20s');
    await expectRefusal(namespace, launcher, EXIT.capacityNeverReached, '3 Insufficient memory', 'fewer or smaller pods');
  });
});
