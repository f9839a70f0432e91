// Faults on a pod and its node, from the agent's DaemonSet as quilt-swarm prints it, with our image and the manual's Role.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REGISTRY } from '../addresses.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { cpuThrottled, delayed, diskFilled, expectEffect, service, slowWrites, unaffected } from '../effects.ts';
import type { Case, Group, Lab } from '../lab.ts';
import { expectSoon } from '../probes.ts';
import { CHECKOUT } from '../program.ts';
import { ALLOW_ALL, addHost, applyFault, duringFault, faultCase, requestFault, stopRun } from '../swarm.ts';

const NODE_ROOT = '/proc/1/root';
const CGROUP = "/sys/fs/cgroup$(cut -d : -f 3 /proc/$(pgrep --oldest --full '^nginx.*/etc/nginx.conf')/cgroup)";
const DEPLOYMENT = `apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: shop }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers:
        - name: web
          image: ${REGISTRY}/web
          resources: { limits: { cpu: 500m, memory: 100Mi } }
          readinessProbe: { httpGet: { port: 80 }, periodSeconds: 3, timeoutSeconds: 3 }`;
const SCOUT_FILE = {
  processes: { web: { pod: { namespace: 'shop', labels: { app: 'web' } } } },
  allow: { ...ALLOW_ALL, paths: [NODE_ROOT] },
};

/** Returns a field of the newest pod. */
const podField = (lab: Lab, path: string): Promise<string> =>
  lab.kubectl(`get pods --namespace=shop --sort-by=.metadata.creationTimestamp --output=jsonpath={.items[-1].${path}}`);
const podAddress = (lab: Lab): Promise<string> => podField(lab, 'status.podIP');
const containerStatus = (lab: Lab, path: string): Promise<string> => podField(lab, `status.containerStatuses[0].${path}`);
const web = service(80, 'silent', podAddress);

async function waitForReadyPod(lab: Lab): Promise<void> {
  await expectEffect(lab, web, 'healthy');
  await expectSoon("the container's readiness", () => containerStatus(lab, 'ready'), 'true');
}

const replacement = (type: string): Case => ({
  name: type,
  async run(lab) {
    await waitForReadyPod(lab);
    const before = await podField(lab, 'metadata.name');
    await (await requestFault(lab, `${type}: web`)).exits(0);
    assert.notEqual(await podField(lab, 'metadata.name'), before);
    assert.equal(await web.observe(lab), web.healthy);
  },
});

const kill: Case = {
  name: 'kill',
  async run(lab) {
    const before = Number(await containerStatus(lab, 'restartCount'));
    await (await requestFault(lab, 'kill: web')).exits(0);
    await expectSoon("the kubelet's restart count", () => containerStatus(lab, 'restartCount'), String(before + 1));
    await waitForReadyPod(lab);
  },
};

const outOfMemory: Case = {
  name: 'out-of-memory',
  async run(lab) {
    await duringFault(lab, 'memory-leak: { size: 200MB, over: 2s, within: web }', () =>
      expectSoon("the container's last end", () => containerStatus(lab, 'lastState.terminated.reason'), 'OOMKilled'),
    );
    await waitForReadyPod(lab);
  },
};

const agentDeleted: Case = {
  name: 'agent-deleted',
  async run(lab) {
    await applyFault(lab, 'delay: { by: 200ms, within: web }');
    await expectEffect(lab, delayed(80, podAddress), 'broken');
    await lab.kubectl('delete daemonset quilt-swarm-agent --cascade=foreground --timeout=3m');
    await expectEffect(lab, delayed(80, podAddress), 'healthy');
  },
};

export const podsGroup: Group = {
  name: 'pods',
  needsImage: true,
  async setUp(lab) {
    await (await startCluster(lab)).createNamespace('shop');
    const role = /^apiVersion: rbac[^`]+/m.exec(readFileSync(join(CHECKOUT, 'docs/faults/containers.md'), 'utf8'))?.[0];
    const flags = ['--operator', await addHost(lab), '--allow', lab.write('scout.yaml', SCOUT_FILE), '--image', `${REGISTRY}/quilt-swarm`];
    const daemonSet = await lab.operator('agent', 'daemonset', ...flags).exits(0);
    await lab.kubectl('apply --filename=-', [DEPLOYMENT, role, daemonSet].join('\n---\n'));
    await lab.kubectl('create rolebinding scout --namespace=shop --role=quilt-swarm-scout --serviceaccount=default:quilt-swarm-agent');
    await lab.kubectl('rollout status daemonset/quilt-swarm-agent --timeout=8m');
    await lab.kubectl('rollout status deployment/web --namespace=shop --timeout=2m');
  },
  tearDown: (lab) => stopRun(lab).finally(() => stopCluster(lab)),
  cases: [
    faultCase('delay', 'delay: { by: 200ms, within: web }', delayed(80, podAddress), unaffected(delayed(80))),
    faultCase('pause', 'pause: web', web),
    // The agent's container has a /tmp of its own, on the node's root disk.
    faultCase('disk-full', `disk-full: ${NODE_ROOT}/tmp`, diskFilled('/tmp'), unaffected(diskFilled('/'))),
    faultCase('slow-disk', `slow-disk: { process: web, path: ${NODE_ROOT}/srv/data, rate: 500kB }`, slowWrites(CGROUP)),
    faultCase('cpu-hog', 'cpu-hog: { cores: 1, within: web }', cpuThrottled(CGROUP)),
    outOfMemory,
    replacement('evict-pod'),
    kill,
    replacement('delete-pod'),
    agentDeleted,
  ],
};
