// Deletes or evicts pods, and waits until Kubernetes has replaced them. The signal log lets any healer continue that wait.

import { messageOf } from '../../../base/errors.ts';
import { shellJoin } from '../../../base/shell-quote.ts';
import type { ServiceRuntime } from '../services.ts';
import { isReady, listPods, openCluster, type Pod, removePod } from './kubernetes-api.ts';
import { labelSelectorOf } from './selectors.ts';
import type { TargetPods } from './targets.ts';

const POLL_MS = 500;

/** Loads the client ahead of the fault's time. Pods that a disruption budget protects are left, unless it protects all. */
export async function preparePodRemoval(
  pods: TargetPods,
  { clock, containers, signalLog: log }: ServiceRuntime,
): Promise<() => Promise<void>> {
  const cluster = await openCluster(containers, pods.context ?? undefined);
  return async () => {
    const removed: Pod['metadata'][] = [];
    let refusal: string | undefined;
    log.tryRecord({ stopByMs: clock.nowMs() + pods.readyWithinMs });
    // Concurrent evictions conflict when they update the budget.
    for (const pod of pods.all) {
      try {
        await removePod(cluster, pod, pods);
        removed.push(pod);
      } catch (error) {
        refusal ??= `${pod.name}: ${messageOf(error)}`;
      }
    }
    if (removed.length === 0) {
      log.tryRecord({ stopByMs: 0 });
      throw new Error(refusal);
    }
    const what = `${pods.name} (${removed.map(({ name }) => name).join(', ')})`;
    if (refusal !== undefined)
      log.tryRecord({
        partial: { what, why: `it left ${pods.all.length - removed.length} of ${pods.all.length} pods, such as ${refusal}` },
      });
    log.tryRecord({ workloads: removed.map(({ uid }) => uid), stopByMs: clock.nowMs() + pods.readyWithinMs });
  };
}

export async function awaitReplacements(pods: TargetPods, { clock, containers, signalLog: log }: ServiceRuntime): Promise<void> {
  const { stopByMs, reportedBy = process.pid } = log.state;
  // A failure is reported once. The workload may be scaled down afterwards, which must not block this host forever.
  if (stopByMs === 0 || reportedBy !== process.pid) return;
  const cluster = await openCluster(containers, pods.context ?? undefined);
  for (;;) {
    const failure = await listPods(cluster, pods.selector).then((all) => {
      const { length } = all.filter((pod) => isReady(pod) && !log.state.workloads?.includes(pod.metadata.uid));
      return length >= pods.readyCount ? null : `only ${length} of ${pods.readyCount} pods are Ready after ${pods.readyWithinMs / 1000} s`;
    }, messageOf);
    if (failure === null) return;
    if (clock.nowMs() >= stopByMs) {
      log.tryRecord({ reportedBy });
      throw new Error(failure);
    }
    await clock.until(clock.nowMs() + POLL_MS);
  }
}

export const describePodsCommand = ({ context, selector: { namespace, name, labels } }: TargetPods): string =>
  shellJoin(
    ...['kubectl', ...(context === null ? [] : ['--context', context]), '-n', namespace, 'describe', 'pods'],
    ...(name === undefined ? ['-l', labelSelectorOf(labels)] : [name]),
  );
