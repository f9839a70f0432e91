// launch-k8s: launches six load pods in the Kubernetes lab (tools/lab/kubernetes), and measures the time from the command to
// the first request at the target. The baseline is the time in which the same cluster starts a plain Job of six pods.
// The lab pulls no image, and all pods share this machine's cores. It needs root, and the control plane's programs in PATH.
//
// It then kills the launcher of 20 launches of one load pod with SIGKILL, each at a seeded moment after one of the launch's
// milestones, so that every phase is hit whatever the machine's speed. A launch's deadline is at least ten minutes away.
// The benchmark therefore checks that each Job's deadline, grace period and time to live end before its run expires, and
// then advances only the deadline. A Job, pod or Secret that remains fails the benchmark.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { createRng } from '../../../node/base/rng.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { pollFor } from '../../lab/kubernetes/api.ts';
import { type Cluster, type Namespace, startCluster } from '../../lab/kubernetes/cluster.ts';
import { type HarnessProcess, kill, type SwarmHarness, sleep, until, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'time from launch to load with six pods on a real Kubernetes control plane, and what a killed launcher leaves';

const PODS = 6;
const KILLS = 20;
const CONCURRENCY = 4;
const DELAY_MS_MAX = 3_000;
const WAIT_MS_MAX = 180_000;
/** The pods' grace period and the Job's time to live, and a margin for the controllers. */
const REMOVAL_MS_MAX = 100_000;

interface Lab {
  readonly cluster: Cluster;
  readonly harness: SwarmHarness;
  readonly scenario: string;
}

const scenarioText = (address: string): string => `name: launch-k8s
targets: { api: 'http://${address}' }
groups:
  users:
    type: http
    load: { endpoints: ${PODS}, shape: [{ step: 100%, for: 5m }] }
    behavior: { baseUrl: '\${targets.api}', think: 1s, requests: [{ name: list, url: /api/meetings }] }
shards: { endpoints: 1 }
gracefulStop: 1s
`;

const launch = ({ harness, scenario }: Lab, { name, kubeconfig }: Namespace, pods: number): HarnessProcess =>
  harness.start(['launch', scenario, '--on', `k8s:lab/${name}:c1m1=${pods}`, '--yes', '--quiet'], {
    inside: ['env', `KUBECONFIG=${kubeconfig}`],
  });

const countOf = async (namespace: Namespace, resource: string, phase?: string): Promise<number> =>
  (await namespace.list(resource)).filter(({ status }) => phase === undefined || status.phase === phase).length;

async function plainJobS({ cluster }: Lab): Promise<number> {
  const namespace = await cluster.addNamespace('baseline');
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'idle', image: 'debian', command: ['sleep', 'infinity'] }] } };
  const startedAtMs = monotonicNowMs();
  await cluster.api.request('POST', namespace.pathOf('jobs'), { metadata: { name: 'idle' }, spec: { parallelism: PODS, template } });
  await pollFor('the plain Job', async () => (await countOf(namespace, 'pods', 'Running')) === PODS);
  return (monotonicNowMs() - startedAtMs) / 1000;
}

async function timeToLoadS(lab: Lab, target: Target): Promise<number> {
  const launcher = launch(lab, await lab.cluster.addNamespace('timed'), PODS);
  await until('the load starts', () => target.stats().requests.total > 0 || null, [launcher], WAIT_MS_MAX);
  const elapsedMs = monotonicNowMs() - launcher.startedAtMs;
  kill(launcher.pid, 'SIGINT');
  await launcher.ended;
  return elapsedMs / 1000;
}

/** The committee's Job is the first of two. */
const MILESTONES = [
  ['jobs', 1],
  ['pods', 1, 'Running'],
  ['jobs', 2],
  ['pods', 2, 'Running'],
] as const;

async function killLaunch(lab: Lab, trial: number, delayMs: number): Promise<Namespace> {
  const namespace = await lab.cluster.addNamespace(`killed-${trial}`);
  const [resource, count, phase] = MILESTONES[trial % MILESTONES.length] ?? MILESTONES[0];
  const launcher = launch(lab, namespace, 1);
  const isReached = async () => (await countOf(namespace, resource, phase)) >= count || null;
  await until(`${count} ${resource} exist`, isReached, [launcher], WAIT_MS_MAX);
  await sleep(delayMs);
  kill(launcher.pid);
  await launcher.ended;
  out(`killed ${Math.round(delayMs)} ms after ${resource} ${count}: ${(await namespace.objects()).length} objects existed`);
  const late = await namespace.advanceDeadlines(1);
  if (late.length > 0) throw new Error(`these Jobs would outlive their run: ${late.join(', ')}`);
  return namespace;
}

async function killLaunches(lab: Lab, { trials = KILLS, seed = 1, concurrency = CONCURRENCY }: BenchOptions): Promise<void> {
  const rng = createRng(seed);
  // Short delays are likelier, because the launcher's calls follow a milestone closely.
  const queue = Array.from({ length: trials }, () => rng.float() ** 2 * DELAY_MS_MAX).entries();
  const namespaces: Namespace[] = [];
  const work = async (): Promise<void> => {
    for (const [trial, delayMs] of queue) namespaces.push(await killLaunch(lab, trial, delayMs));
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  const listLeft = async (): Promise<string[]> => (await Promise.all(namespaces.map((each) => each.objects()))).flat();
  for (const untilMs = monotonicNowMs() + REMOVAL_MS_MAX; monotonicNowMs() < untilMs && (await listLeft()).length > 0; ) await sleep(2_000);
  const left = await listLeft();
  publish(`Objects left after the deadline, with the launcher killed at ${trials} moments`, amount(left.length));
  if (left.length > 0) throw new Error(`Kubernetes did not remove ${left.join(', ')}`);
}

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const cluster = await startCluster();
  const target = await startTarget({ sip: 'off' });
  try {
    const address = await cluster.expose(Number(new URL(target.url).port));
    return await withSwarmHarness(async (harness) => {
      const lab = { cluster, harness, scenario: harness.writeScenario(scenarioText(address)) };
      const baseline = await plainJobS(lab);
      const figure = await timeToLoadS(lab, target);
      publish('Time from the command to load', amount(figure, 's'), `A plain Job: ${amount(baseline, 's')}`);
      if (!options.quick) await killLaunches(lab, options);
      return { figure, unit: 's', baseline, reach: 20, better: 'lower' };
    });
  } finally {
    await Promise.all([target.stop(), cluster.stop()]);
  }
}
