// Terminates the instances of a run. When none is left, it releases the floating IP addresses, and the security group
// once the last port is gone.
//
// IDs are checked against the list first, so only resources with the run's tags are touched. Stopped and failed
// instances are also deleted, because they are billed or hold quota. Terminating an instance twice, even concurrently,
// succeeds.

import type { CloudError, TerminateOutcome } from '../../cloud.ts';
import { isAlive } from '../../cloud.ts';
import { type ListedServer, listServers, type OpenStackContext } from './context.ts';
import { openStackError } from './errors.ts';
import { deleteServer } from './launch.ts';
import { releaseOpenStackNetworkResources } from './network-resources.ts';
import { removeCredentials } from './self-delete.ts';

const POLL_MS = 2_000;
/** Deletion takes seconds, or a minute or two at a busy provider. */
const POLLS_MAX = 60;

/** Waits for pending deletions, at most until `untilWallMs`. */
export async function terminateOpenStackRun(
  context: OpenStackContext,
  runId: string,
  ids: readonly string[],
  untilWallMs = Number.POSITIVE_INFINITY,
): Promise<TerminateOutcome> {
  const listed = await listServers(context, runId);
  if (!listed.ok) return { terminated: [], errors: [listed.error] };
  const toDelete = listed.value.filter(({ id, instance }) => ids.includes(id) || !isAlive(instance));
  const results = await Promise.all(toDelete.map(({ id, name, isDeleting }) => (isDeleting ? null : deleteServer(context, id, name))));
  const terminated = toDelete.filter((_, index) => results[index] === null).map(({ id }) => id);
  const errors = results.filter((error) => error !== null);
  if (listed.value.some(({ id }) => !terminated.includes(id))) return { terminated, errors };
  const remaining = terminated.length === 0 ? [] : await waitUntilDeleted(context, runId, untilWallMs);
  // Remaining instances still use the security group, so the caller must retry.
  if (remaining.length > 0) return { terminated, errors: remaining };
  return {
    terminated,
    errors: [...(await removeCredentials(context, runId)), ...(await releaseOpenStackNetworkResources(context, runId))],
  };
}

async function waitUntilDeleted(context: OpenStackContext, runId: string, untilWallMs: number): Promise<readonly CloudError[]> {
  for (let poll = 1; ; poll++) {
    const listed = await listServers(context, runId);
    if (!listed.ok) return [listed.error];
    const remaining = listed.value.filter(({ instance }) => instance.state !== 'gone');
    const failed = remaining.filter(({ isDeleting, status }) => !isDeleting && status === 'ERROR');
    const isLast = poll === POLLS_MAX || context.components.wallNowMs() >= untilWallMs;
    if (remaining.length === 0 || failed.length > 0 || isLast)
      return (failed.length > 0 ? failed : remaining).map((server) => notDeletedError(context, server));
    await context.components.sleep(POLL_MS);
  }
}

const notDeletedError = ({ provider }: OpenStackContext, { name, status }: ListedServer): CloudError =>
  openStackError(
    provider,
    'vendor',
    `${name} was not deleted: its status is ${status}`,
    'retry with quilt-swarm reap; if that fails, ask the provider to delete it',
  );
