// Deletes and evicts pods through a real control plane, as a user with the Role of the manual. The cluster has no
// nodes, so the test itself reports pods as Ready.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { checkWorkloads } from '../../../node/app/doctor/scout.ts';
import { openHostFaultExecutor } from '../../../node/app/faults/host-faults.ts';
import { isReady, type Pod } from '../../../node/faults/scout/containers/kubernetes-api.ts';
import { type ControlPlane, startControlPlane } from '../../../tools/lab/kubernetes/control-plane.ts';
import { needsControlPlane } from '../../support/clouds/kubernetes-lab.ts';
import { faultOf, inject, PEER_CONTEXT, scoutFileOf } from '../../support/faults/fault-harness.ts';
import { until } from '../../support/until.ts';

const need = needsControlPlane();
const manual = readFileSync(new URL('../../../docs/faults/containers.md', import.meta.url), 'utf8');
const { rules } = parse(/^kind: Role\n[^`]+/m.exec(manual)?.[0] ?? '');
const PODS = '/api/v1/namespaces/shop/pods';
const BUDGETS = '/apis/policy/v1/namespaces/shop/poddisruptionbudgets';
const labels = { app: 'api' };
const file = scoutFileOf({
  processes: { api: { pod: { namespace: 'shop', labels } } },
  allow: { faults: 'all', processes: 'all', maxPods: 2 },
});

describe.skipIf(need.isMissing)(need.title('faults on pods'), { timeout: 120_000 }, () => {
  let plane: ControlPlane;
  let scoutConfig: string;
  const pods = async (): Promise<Pod[]> => (await plane.api.request<{ items: Pod[] }>('GET', PODS)).items;

  async function makeReady(): Promise<void> {
    await until('the Deployment has three pods', async () => (await pods()).length === 3);
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    for (const { metadata } of await pods()) await plane.api.request('PATCH', `${PODS}/${metadata.name}/status`, { status });
  }
  const untilBudgetAllows = (count: number) =>
    until(`the budget allows ${count}`, async () => {
      const { status } = await plane.api.request<{ status: { disruptionsAllowed: number } }>('GET', `${BUDGETS}/api`);
      return status.disruptionsAllowed === count;
    });
  function executorFor(kubeconfig: string) {
    vi.stubEnv('KUBECONFIG', kubeconfig);
    const executor = openHostFaultExecutor(file, join(plane.folder, 'journal'));
    onTestFinished(() => executor.close());
    return executor;
  }

  beforeAll(async () => {
    plane = await startControlPlane();
    await plane.createNamespace('shop');
    scoutConfig = await plane.createUser('shop', 'scout', rules);
    const [metadata, selector] = [{ name: 'api' }, { matchLabels: labels }];
    const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'api' }] } };
    await plane.api.request('POST', '/apis/apps/v1/namespaces/shop/deployments', { metadata, spec: { replicas: 3, selector, template } });
    await plane.api.request('POST', BUDGETS, { metadata, spec: { minAvailable: 2, selector } });
    await makeReady();
  }, 180_000);
  afterAll(async () => {
    vi.unstubAllEnvs();
    await plane.stop();
  }, 60_000);

  it('reports a missing permission before anything is deleted', async () => {
    const executor = executorFor(await plane.createUser('shop', 'viewer', rules.slice(0, 1)));
    expect(await executor.preflight(faultOf('delete-pod', 'api', 0), PEER_CONTEXT)).toMatch(/cannot delete resource "pods".*grant/);
    expect((await checkWorkloads(file))[0]?.lacks).toContain('delete-pod needs the permission to delete pods');
  });

  it('changes nothing in the preflight check', async () => {
    await untilBudgetAllows(1);
    const executor = executorFor(scoutConfig);
    for (const type of ['delete-pod', 'evict-pod']) expect(await executor.preflight(faultOf(type, 'api', 0), PEER_CONTEXT)).toBeNull();
    expect((await pods()).map(isReady)).toEqual([true, true, true]);
    expect((await checkWorkloads(file))[0]?.lacks).toBeNull();
  });

  it('evicts as many pods as the budget allows, and is over when the replacement is Ready', async () => {
    const executor = executorFor(scoutConfig);
    const refusal = "Cannot evict pod as it would violate the pod's disruption budget";
    const { first, last } = inject(executor, faultOf('evict-pod', { pod: 'api', count: 2 }, 0));
    expect(await first).toMatchObject({ is: 'applied' });
    expect(await executor.preflight(faultOf('evict-pod', 'api', 0), PEER_CONTEXT)).toContain(refusal);
    await makeReady();
    expect(await last).toMatchObject({ is: 'healed', why: expect.stringContaining(refusal), hits: { unit: 'pods', count: 1 } });
  });

  it('is stuck if the replacements do not become Ready', async () => {
    const options = { pod: 'api', count: 2, gracePeriod: '0s', readyWithin: '1s' };
    expect(await inject(executorFor(scoutConfig), faultOf('delete-pod', options, 0)).last).toEqual({
      is: 'stuck',
      why: expect.stringContaining('only 1 of 3 pods are Ready'),
      commands: [expect.stringContaining('kubectl --context lab -n shop describe pods -l')],
    });
  });
});
