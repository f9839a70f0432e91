// The prerequisites of tests against a real Kubernetes control plane (tools/lab/kubernetes). CI does not install its
// programs, so these tests are skipped there.

import { CONTROL_PLANE_PROGRAMS } from '../../../tools/lab/kubernetes/control-plane.ts';
import { needsNetworkHarness } from '../faults/network-harness.ts';
import { needFor, needsRoot, type Prerequisite } from '../prerequisites.ts';
import { declarePrograms } from '../program-gate.ts';

export function needsControlPlane(): Prerequisite {
  const missing = declarePrograms(...CONTROL_PLANE_PROGRAMS);
  return needFor(missing.length === 0 ? '' : `${missing.join(' and ')} not found; doctor --for-tests says how to install them`);
}

/** For pods that run. The mock kubelet creates mount, PID and network namespaces as root. */
export function needsCluster(): Prerequisite {
  const prerequisites = [needsControlPlane(), needsRoot(), needsNetworkHarness()];
  return prerequisites.find(({ isMissing }) => isMissing) ?? needFor('');
}
