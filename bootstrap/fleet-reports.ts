// Applies one rule to the teardown of every provider: a result that can be fetched is saved before it is deleted (P6).
// Running nodes are asked for their report before their instances are terminated, for a limited time because the
// instances are billed (P5). A disk that outlasts its instance is read afterward, and keeps its report until that is saved.

import { limitConcurrency } from '../node/base/concurrency-limit.ts';
import type { Problem } from '../node/base/errors.ts';
import { type Instance, isAlive } from './cloud.ts';
import { cloudOf, type FleetComponents, type FleetRecord, type ReportSource } from './fleet-record.ts';

/** A coordinator serves its report for this long. Every further second would be billed for all instances. */
export const SWARM_COLLECTION_MS_MAX = 60_000;
export const CONCURRENT_DISKS_MAX = 16;
export const REPORT_LEFT = 'QUILT_REPORT_LEFT';

type Clouds = Pick<FleetComponents, 'clouds'>;

/** Returns a function that collects only once, and never beyond the run's expiry. */
export function createSwarmCollection({ collector, sleep, wallNowMs }: FleetComponents, record: FleetRecord): () => Promise<void> {
  let collection: Promise<void> | null = null;
  const collect = async (): Promise<void> => {
    const limitMs = Math.min(SWARM_COLLECTION_MS_MAX, record.expiresWallMs - wallNowMs());
    if (collector?.fromSwarm !== undefined && limitMs > 0) await Promise.race([collector.fromSwarm(), sleep(limitMs)]);
  };
  return () => {
    collection ??= collect();
    return collection;
  };
}

export function reportSourcesOf(components: Clouds, cloud: string, ended: readonly Instance[]): ReportSource[] {
  const { reports } = cloudOf(components, cloud);
  if (reports === undefined) return [];
  const { remove } = reports;
  return ended.map((instance) => ({
    name: `${cloud} ${instance.id}`,
    fetch: (to, file) => reports.fetch(instance, to, file),
    remove: remove && (() => remove(instance)),
  }));
}

/** Returns the disks of the run's ended instances, omitting those that cannot be listed at this moment. */
export async function findReportSources(components: Clouds, { runId, places }: FleetRecord): Promise<ReportSource[]> {
  const sources = places.map(async ({ cloud, region }) => {
    const provider = components.clouds.get(cloud);
    const listed = provider?.reports && (await provider.list({ region, runId }));
    const ended = listed?.ok ? listed.value.filter((instance) => !isAlive(instance)) : [];
    return ended.length === 0 ? [] : reportSourcesOf(components, cloud, ended);
  });
  return (await Promise.all(sources)).flat();
}

/** Saves the reports and then deletes them. Returns a problem for each that remains. */
export async function collectFromDisks(
  { collector }: FleetComponents,
  runId: string,
  sources: readonly ReportSource[],
): Promise<Problem[]> {
  if (collector === undefined || sources.length === 0) return [];
  const unsaved = await collector.fromDisks(sources);
  const limit = limitConcurrency(CONCURRENT_DISKS_MAX);
  const remove = async (source: ReportSource): Promise<readonly Problem[]> => {
    const removed = await source.remove?.();
    return removed?.ok === false ? removed.problems : [];
  };
  const problems = sources.map(async (source): Promise<Problem[]> => {
    const [reason] = unsaved.get(source) ?? (await limit(() => remove(source)));
    if (reason === undefined) return [];
    const message = `the report on ${source.name} was not ${unsaved.has(source) ? 'fetched, so it was kept' : 'deleted'}: ${reason.message}`;
    return [{ code: REPORT_LEFT, message, hint: `run quilt-swarm reap ${runId} to try again` }];
  });
  return (await Promise.all(problems)).flat();
}
