// Makes the guest the only node of a Kubernetes cluster. The control plane runs beside it, at native speed.

import { readFileSync } from 'node:fs';
import { API_SERVICE_ADDRESS, type ControlPlane, startControlPlane } from '../kubernetes/control-plane.ts';
import type { Lab } from './lab.ts';
import { expectSoon } from './probes.ts';

let running: ControlPlane | undefined;

export async function startCluster(lab: Lab): Promise<ControlPlane> {
  running = await startControlPlane(API_SERVICE_ADDRESS, 443);
  lab.environment.KUBECONFIG = running.kubeconfig;
  await lab.guest('cat >/etc/kubernetes/ca.crt', running.ca);
  await lab.guest('cat >/etc/kubernetes/kubeconfig', readFileSync(running.kubeconfig));
  // Docker sets this policy to DROP, which would cut off the pods.
  await lab.guest('iptables --policy FORWARD ACCEPT; systemctl restart kubelet');
  for (const state of ['create', 'condition=Ready']) await lab.kubectl(`wait node/guest --for=${state} --timeout=3m`);
  return running;
}

export async function stopCluster(lab: Lab): Promise<void> {
  try {
    await lab.kubectl('delete daemonsets,deployments,jobs --all --all-namespaces');
    await expectSoon("the node's list of containers", () => lab.guest('ls /run/containerd/runc/k8s.io'), '');
  } finally {
    await lab.guest('systemctl stop kubelet containerd');
    await running?.stop();
  }
}
