// Fault `evict-pod`: evicts pods, as `kubectl drain` does, so that PodDisruptionBudgets apply. It lasts until their
// replacements are Ready.

import { podFaultType } from '../scout/containers/pod-faults.ts';

export const faultType = podFaultType('evict', 'evicts Kubernetes pods within their disruption budget, and waits for their replacements');
