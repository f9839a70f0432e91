// Terminates the instances of a run. When none is left, it releases the floating IP addresses, and the security group
// once the last port is gone.
//
// IDs are checked against the list first, so only resources with the run's tags are touched. Stopped and failed
// instances are also deleted, because they are billed or hold quota. Terminating an instance twice, even concurrently,
// succeeds.

import type { Refusal, TerminateOutcome } from '../../cloud.ts';
import { remove } from './launching.ts';
import { type ListedServer, listServers, type Place } from './place.ts';
import { refusal } from './refusals.ts';
import { removeCredentials } from './self-end.ts';
import { isAlive } from './server.ts';
import { giveBack } from './surroundings.ts';

const LOOK_MS = 2_000;
/** Deletion takes seconds, or a minute or two at a busy provider. */
const LOOKS_MAX = 60;

/** Waits for pending deletions, at most until `untilWallMs`. */
export async function endRun(
  place: Place,
  runId: string,
  ids: readonly string[],
  untilWallMs = Number.POSITIVE_INFINITY,
): Promise<TerminateOutcome> {
  const listed = await listServers(place, runId);
  if (!listed.ok) return { ended: [], refusals: [listed.refusal] };
  const chosen = listed.value.filter(({ id, instance }) => ids.includes(id) || !isAlive(instance));
  const answers = await Promise.all(
    chosen.map(async (server) => ({ server, answer: server.isDeleting ? null : await remove(place, server.id, server.name) })),
  );
  const ended = answers.filter(({ answer }) => answer === null || answer.ok).map(({ server }) => server.id);
  const refusals = answers.flatMap(({ answer }) => (answer === null || answer.ok ? [] : [answer.refusal]));
  if (listed.value.some(({ id }) => !ended.includes(id))) return { ended, refusals };
  const left = ended.length === 0 ? [] : await whenGone(place, runId, untilWallMs);
  // Remaining instances still use the security group, so the caller must retry.
  if (left.length > 0) return { ended, refusals: left };
  return { ended, refusals: [...(await removeCredentials(place, runId)), ...(await giveBack(place, runId))] };
}

async function whenGone(place: Place, runId: string, untilWallMs: number): Promise<readonly Refusal[]> {
  for (let look = 1; ; look++) {
    const listed = await listServers(place, runId);
    if (!listed.ok) return [listed.refusal];
    const left = listed.value.filter(({ instance }) => instance.state !== 'gone');
    const failed = left.filter(({ isDeleting, status }) => !isDeleting && status === 'ERROR');
    const isLast = look === LOOKS_MAX || place.components.wallNowMs() >= untilWallMs;
    if (left.length === 0 || failed.length > 0 || isLast)
      return (failed.length > 0 ? failed : left).map((server) => leaving(place, server));
    await place.components.sleep(LOOK_MS);
  }
}

const leaving = ({ vendor }: Place, { name, status }: ListedServer): Refusal =>
  refusal(
    vendor,
    'vendor',
    `${name} was not deleted: its status is ${status}`,
    'retry with quilt-swarm reap; if that fails, ask the provider to delete it',
  );
