// The prerequisites of tests against a real Kubernetes control plane (tools/lab/kubernetes).

import { CONTROL_PLANE_PROGRAMS } from '../../../tools/lab/kubernetes/control-plane.ts';
import { needsNetworkHarness } from '../faults/network-harness.ts';
import { needs, needsAll, needsRoot, type Prerequisite } from '../prerequisites.ts';

export const needsControlPlane = (): Prerequisite => needs(...CONTROL_PLANE_PROGRAMS);

/** For pods that run. The mock kubelet creates mount, PID and network namespaces as root. */
export const needsCluster = (): Prerequisite => needsAll(needsControlPlane(), needsRoot(), needsNetworkHarness());
