// What `delete-pod` and `evict-pod` share: their options, and the choice of the pods. They act through the Kubernetes
// API alone, so the scout can be on any machine.

import * as z from 'zod';
import { assert } from '../../../base/assert.ts';
import { formatDuration } from '../../../base/duration.ts';
import { ok } from '../../../base/errors.ts';
import { hashString } from '../../../base/rng.ts';
import { durationSchema, nameSchema, percentageSchema } from '../../../plan/option-schemas.ts';
import { plural } from '../../../stats/units.ts';
import type { HostChange, HostFaultType } from '../../fault.ts';
import type { ScoutFile } from '../scout-file.ts';
import { type ContainerAccess, isReady, listPods, openCluster, type Pod, type PodRemoval, removePod } from './kubernetes-api.ts';
import { selectorText } from './selectors.ts';
import { namesText, requireAllowedCount, withoutScout, workloadOfPod } from './workloads.ts';

const fields = z.strictObject({
  pod: nameSchema.meta({ description: 'An entry of processes in scout.yaml that selects pods.' }),
  count: z
    .union([
      z.int().min(1),
      z.literal('all'),
      percentageSchema.refine((share) => share > 0, 'more than 0%').transform((share) => ({ share })),
    ])
    .default(1)
    .describe(
      "How many pods are affected. A percentage is rounded up. The run's seed chooses the " +
        'pods, Ready ones first. It must not exceed `allow.maxPods`.',
    ),
  gracePeriod: durationSchema
    .refine((ms) => ms % 1000 === 0, 'must be whole seconds')
    .optional()
    .describe("Time to shut down, in whole seconds. The default is the pod's own."),
  readyWithin: durationSchema
    .refine((ms) => ms >= 1000 && ms <= 3_600_000, 'must be from 1s to 1h')
    .prefault('2m')
    .describe('Time after the grace period within which the replacements must be Ready. Otherwise, the fault is stuck (exit 114).'),
});
const options = z.union([
  z
    .string()
    .transform((pod): unknown => ({ pod }))
    .pipe(fields),
  fields,
]);
type PodFault = z.output<typeof fields>;

const DEFAULT_GRACE_SECONDS = 30;

function countOf({ count }: PodFault, total: number): number {
  // Without the margin, 7% of 100 would be rounded up to 8.
  return typeof count === 'number' ? count : Math.ceil((count === 'all' ? 1 : count.share) * total - 1e-9);
}

/** A pod that is named is replaced under the same name only by these. */
const KEEPS_NAME = ['StatefulSet'];

function requireReplacement({ metadata }: Pod, isByName: boolean): void {
  const kind = metadata.ownerReferences?.find(({ controller }) => controller)?.kind;
  if (kind === undefined || kind === 'Node')
    throw new Error(`no controller would replace the pod ${metadata.name}: use kill, which restarts it in place`);
  if (isByName && !KEEPS_NAME.includes(kind))
    throw new Error(`the replacement of ${metadata.name} would have another name: select the pods of a ${kind} by their labels`);
}

async function changeOf(
  by: PodRemoval['by'],
  fault: PodFault,
  file: ScoutFile,
  access: ContainerAccess | undefined,
  seed: number,
): Promise<HostChange> {
  const { pod: name, gracePeriod, readyWithin } = fault;
  const written = file.processes[name]?.pod;
  assert(written !== undefined, 'the entry was checked against scout.yaml');
  const cluster = await openCluster(access, file.kubernetes?.context);
  const selector = { ...written, namespace: written.namespace ?? cluster.namespace };
  const matches = await listPods(cluster, selector);
  if (matches.length === 0)
    throw new Error(
      `no running pod in the namespace ${selector.namespace} has ${selectorText(selector)}: check processes.${name} in scout.yaml`,
    );
  const candidates = withoutScout(name, matches, workloadOfPod);
  const count = countOf(fault, candidates.length);
  if (count > candidates.length) throw new Error(`${name} has only ${plural(candidates.length, 'pod')}: lower count`);
  // Ready pods come first, because the loss of any other proves nothing.
  const rankOf = (pod: Pod): number => hashString(pod.metadata.name, seed) + (isReady(pod) ? 0 : 2 ** 32);
  const chosen = candidates.toSorted((one, other) => rankOf(one) - rankOf(other)).slice(0, count);
  requireAllowedCount(
    name,
    chosen.map((pod) => workloadOfPod(pod)),
    'pod',
    file,
  );
  for (const pod of chosen) requireReplacement(pod, selector.name !== undefined);
  const removal = { by, gracePeriodSeconds: gracePeriod === undefined ? undefined : gracePeriod / 1000 };
  const all = chosen.map(({ metadata: { name, namespace, uid } }) => ({ name, namespace, uid }));
  for (const pod of all.slice(0, 1)) await removePod(cluster, pod, removal, true);
  const graceMs = gracePeriod ?? 1000 * Math.max(...chosen.map(({ spec }) => spec.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS));
  const readyCount = Math.max(count, matches.filter(isReady).length);
  const pods = { ...removal, name, context: cluster.context, selector, all, readyCount, readyWithinMs: graceMs + readyWithin };
  return {
    what: `${name} (${namesText(all)})`,
    holds: `the pods ${name}`,
    make: [{ removePods: pods }],
    undo: [{ awaitPods: pods }],
    isGone: null,
    hits: { workloads: 'logged' },
    graceMs: pods.readyWithinMs,
  };
}

function describe(by: PodRemoval['by'], { pod, count, gracePeriod }: PodFault): string {
  const subject =
    typeof count === 'object'
      ? `${Number((count.share * 100).toFixed(4))}% of the pods`
      : count === 'all'
        ? 'all pods'
        : plural(count, 'pod');
  const grace = gracePeriod === undefined ? '' : ` with a grace period of ${formatDuration(gracePeriod)}`;
  return `${subject} of ${pod} ${count === 1 ? 'is' : 'are'} ${by === 'delete' ? 'deleted' : 'evicted'}${grace}`;
}

export const podFaultType = (by: PodRemoval['by'], summary: string): HostFaultType<PodFault> => ({
  type: `${by}-pod`,
  actor: 'scout',
  summary,
  details:
    'It uses only the Kubernetes API, and lasts until as many pods are Ready as before. A pod that no controller would ' +
    'replace is refused, and so is one that is selected by name unless it belongs to a StatefulSet.',
  options,
  example: { pod: 'api', count: 1 },
  hitUnit: 'pods',
  describe: (fault) => describe(by, fault),
  isInstantaneous: () => true,
  scope: ({ pod }) => ({ processes: [pod] }),
  checkCluster: (fault, file, access) => changeOf(by, fault, file, access, 0),
  changes: async (fault, { file, host, seed }) => ok([await changeOf(by, fault, file, host.containers, seed)]),
});
