// Fetches the report of a launch for a process other than its launcher: for `reap`, before it deletes anything, and for
// `report`. A run that is still active is stopped first by `reap`, so that its report is complete up to that moment.

import { join } from 'node:path';
import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import type { FleetComponents, ReportCollector } from '../../../bootstrap/fleet-record.ts';
import { findReportSources } from '../../../bootstrap/fleet-reports.ts';
import type { LaunchRecord } from '../../../bootstrap/launch-journal.ts';
import { stateOfLauncher } from '../../../bootstrap/launcher.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { err } from '../../adapters/terminal.ts';
import { ok } from '../../base/errors.ts';
import type { Manifest } from '../../core/messages.ts';
import { createRunFolder, RUN_FILES } from '../../runtime/run-folder.ts';
import { RUNS_FOLDER } from '../control/control-client.ts';
import { type FolderTarget, hasLocalNode } from '../control/folder-target.ts';
import { otherReleaseProblem, readMemberFile, readRememberedSwarm } from '../control/member-file.ts';
import { readDetachedRun, readDetachedSwarm, readSwarmSummary } from '../control/report-location.ts';
import { sendOperatorCommand } from '../control/send-command.ts';
import { readJson } from '../report/run-metadata.ts';
import { openClouds, openJournals, sleep } from './clouds.ts';
import { reachSwarm } from './reach-swarm.ts';
import { adoptSwarmReport, backUpSwarmReport, createDiskCollector } from './report-collector.ts';

const POLL_MS = 200;
/** If no node was reached, a provider's instances stay for this long in case another provider has a tunnel. They are billed. */
const OTHER_PROVIDERS_MS = 5000;

export type CollectionEvent =
  | { readonly event: 'collected'; readonly run: string; readonly folder: string }
  /** `artifacts` is the address of the run's artifact store, if one is known. */
  | { readonly event: 'not-collected'; readonly run: string; readonly reason: string; readonly artifacts: string | null };

/** Why a report was not fetched from the nodes. */
const REASONS = {
  noFolder: 'this computer does not have its run folder',
  noSwarm: 'its run folder names no nodes',
  otherRelease: 'its nodes run another release of quilt-swarm',
  expired: 'the run had expired',
  late: 'its nodes did not deliver it in time',
  unreachable: 'none of its nodes could be reached',
} as const;

/** A record may come from an untrusted folder, so the path that it names counts only if it holds that run. */
function runFolderOf({ runFolder, runId }: LaunchRecord): string | null {
  if (runFolder === undefined) return null;
  const folderRunId = readMemberFile(runFolder)?.list.runId ?? readJson<Manifest>(join(runFolder, RUN_FILES.manifest))?.runId;
  return folderRunId === runId ? runFolder : null;
}

/** A launcher that is suspended would overwrite the results in its folder when it resumes. It adopts the report itself. */
const isLauncherAlive = (record: LaunchRecord | null): boolean =>
  record?.launcher !== undefined && stateOfLauncher(record.launcher) === 'alive';

/** Resolves to false if the run never started, so that it has no report. */
async function stopAndAwaitReport(target: FolderTarget, record: LaunchRecord, signal: AbortSignal): Promise<boolean> {
  const { folder } = target;
  const { runId } = record;
  const command = ok({ order: 'stop', runId, mode: 'now', reason: 'terminated by reap' } as const);
  const sent = await sendOperatorCommand(target, undefined, () => command, { isUrgent: true });
  const hasStarted = sent.ok ? sent.value.sinceT0Ms !== null : readRememberedSwarm(folder)?.list.phase !== 'forming';
  if (!hasStarted) return false;
  // A run that cannot be stopped may have ended already, or be about to.
  if (await target.startFollowing()) {
    await target.followed();
    if (isLauncherAlive(record)) backUpSwarmReport(folder);
  } else while (!signal.aborted && (await hasLocalNode(folder))) await sleep(POLL_MS);
  return true;
}

/** Returns nothing if the folder has the report, or was the only place for it. */
function lossEvents(runId: string, runFolder: string | null, reason: string): CollectionEvent[] {
  const swarm = runFolder === null ? null : readRememberedSwarm(runFolder);
  if (runFolder !== null && (readSwarmSummary(runFolder) !== null || swarm?.ticket.isLedBySeed === true)) return [];
  const members = runFolder === null ? [] : (readMemberFile(runFolder)?.list.members ?? []);
  const [artifacts = null] = members.flatMap(({ report }) => report?.artifacts ?? []);
  return [{ event: 'not-collected', run: runId, reason, artifacts }];
}

function unusableFolderReason(runFolder: string | null): string {
  if (runFolder === null) return REASONS.noFolder;
  return otherReleaseProblem(runFolder) === null ? REASONS.noSwarm : REASONS.otherRelease;
}

export function createReapCollector(runId: string, record: LaunchRecord | null) {
  const runFolder = record && runFolderOf(record);
  const disks = createDiskCollector({ runId, runFolder, createFolder: () => createRunFolder(RUNS_FOLDER, runId, wallNowMs()) });
  const isDetached = runFolder !== null && readDetachedSwarm(runFolder) !== null;
  const finished = new AbortController();
  let target: FolderTarget | null = null;
  let fetching: Promise<void> | null = null;
  let reason: string = isDetached ? REASONS.expired : unusableFolderReason(runFolder);
  let mayHaveStarted = true;
  let areDisksLost = false;
  const fetchFromSwarm = async (fleet: FleetComponents): Promise<void> => {
    if (!isDetached || record === null || target !== null || finished.signal.aborted) return;
    reason = REASONS.unreachable;
    const reached = await reachSwarm({ fleet, record, runFolder });
    if (!reached.ok) {
      reason = reached.problems.find(({ code }) => code !== 'QUILT_RUN_OVER')?.message ?? reason;
      return;
    }
    target = reached.value;
    reason = REASONS.late;
    if (finished.signal.aborted) await target.close();
    else mayHaveStarted = await stopAndAwaitReport(target, record, finished.signal);
  };
  const unheardProviders = new Set(record?.places.map(({ cloud }) => cloud));
  /** A provider calls this once it has listed live instances, so one that does not respond delays no other. */
  const fromSwarm = async (fleet: FleetComponents): Promise<void> => {
    for (const name of fleet.clouds.keys()) unheardProviders.delete(name);
    const hasTunnels = [...fleet.clouds.values()].some(({ tunnel }) => tunnel !== undefined);
    if (fetching === null || hasTunnels)
      fetching = Promise.resolve(fetching)
        .then(() => fetchFromSwarm(fleet))
        .catch(({ message }: Error) => {
          reason = message;
        });
    await fetching;
    if (isDetached && target === null && unheardProviders.size > 0) await fleet.sleep(OTHER_PROVIDERS_MS);
    // Another provider may have added an attempt.
    await fetching;
  };
  return {
    /** Returns the collector for the teardown at one provider. They share one connection to the swarm. */
    collectorFor: (fleet: FleetComponents): ReportCollector => ({
      fromDisks: disks.fromDisks,
      fromSwarm: () => fromSwarm(fleet),
      onDisksLost() {
        areDisksLost = true;
      },
    }),
    /** Call after the teardown. Returns what there is to say about the run's results. */
    async finish(): Promise<CollectionEvent[]> {
      finished.abort();
      await target?.close();
      const folder = disks.savedIn() ?? runFolder;
      const adopted = folder === null || isLauncherAlive(record) ? null : adoptSwarmReport(folder);
      const hasFollowed = isDetached && readSwarmSummary(runFolder) !== null;
      const hasFetched = adopted !== null || hasFollowed || disks.savedIn() !== null;
      const collected: CollectionEvent[] = hasFetched && folder !== null ? [{ event: 'collected', run: runId, folder }] : [];
      return [...collected, ...(areDisksLost && mayHaveStarted ? lossEvents(runId, folder, reason) : [])];
    },
  };
}

/** Copies the swarm's report into the folder of a launch, if it is on the disk of an instance that has ended. Deletes nothing. */
export async function fetchAbandonedReport(runFolder: string): Promise<void> {
  const runId = readDetachedRun(runFolder)?.list.runId;
  const record = openJournals()
    .read()
    .records.find((each) => each.runId === runId);
  if (record === undefined || isLauncherAlive(record)) return;
  const disks = createDiskCollector({ runId: record.runId, runFolder });
  for (const cloud of new Set(record.places.map((place) => place.cloud))) {
    const type = await loadCloudType(cloud);
    if (!type.ok || type.value.keepsDisks !== true) continue;
    const opened = await openClouds([cloud], record);
    if (opened.ok) await disks.fetchSwarmReport(await findReportSources(opened.value.fleet, record));
    else err(`cannot look for the report on the instances: ${opened.problems[0]?.message}`);
  }
  if (adoptSwarmReport(runFolder) !== null) err(`fetched the report from the instances; clean them up with: quilt-swarm reap ${runId}`);
}
