// Fault `delete-pod`: deletes pods, as `kubectl delete pod` does. It lasts until their replacements are Ready.

import { podFaultType } from '../scout/containers/pod-faults.ts';

export const faultType = podFaultType('delete', 'deletes Kubernetes pods, and waits until their replacements are Ready');
