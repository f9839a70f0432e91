// Waits for the end of a run whose seed is gone, and copies the swarm's report into the operator's folder. Every voter
// is polled, because a voter that knows of a follower stays up after the run until that follower has the files.

import { mkdtempDisposableSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { requestOverMesh } from '../../runtime/control.ts';
import { fetchReportFiles, fileRequester, relocateFacts } from '../../runtime/fetch-report.ts';
import type { Member } from '../../runtime/members/member-directory.ts';
import { RUN_FILES, removeResults, writeSummaryTo } from '../../runtime/run-folder.ts';
import { wait, within } from '../../runtime/runtime-clock.ts';
import { type RunReport, runFileList } from '../../runtime/statistics/collector.ts';
import { summaryText } from '../run-report.ts';
import { systemClock } from '../system-clock.ts';
import { firstSuccess } from './hedge.ts';
import { readSwarmSummary } from './report-location.ts';
import type { SwarmClient } from './swarm-client.ts';

const POLL_MS = 500;

interface Offer {
  readonly summary: Summary;
  readonly requestFile: ReturnType<typeof fileRequester>;
}

async function requestOffer(client: SwarmClient, voter: Member, runId: string | null): Promise<Result<Offer>> {
  const mesh = await client.connectTo(voter);
  if (!mesh.ok) return mesh;
  const response = await requestOverMesh(mesh.value, voter.node, { ask: 'follow' });
  const summary = response.ok && response.value.ok ? (response.value.value as Partial<RunReport> | null)?.summary : undefined;
  return summary?.run?.runId === runId ? ok({ summary, requestFile: fileRequester(mesh.value, voter.node) }) : fail();
}

/** Replaces the folder's results only when enough for a full report has arrived. The summary is written last. */
async function download(offer: Offer, folder: string): Promise<Summary | null> {
  using staging = mkdtempDisposableSync(join(folder, '.fetching-'));
  const request = offer.requestFile;
  const hasWindows = await fetchReportFiles({
    folder: staging.path,
    clock: systemClock,
    request,
    hasWindows: false,
    hasArtifactStore: false,
  });
  const names = readdirSync(staging.path);
  if (!names.includes(RUN_FILES.facts) || !(hasWindows || names.includes(RUN_FILES.fetchedAnalysis))) return null;
  const summary = { ...offer.summary, files: runFileList(folder) };
  const text = summaryText(summary);
  relocateFacts(staging.path, summary.files);
  // Another command may have stored the report meanwhile, and be reading it.
  if (readSwarmSummary(folder) !== null) return summary;
  removeResults(folder);
  for (const name of names) renameSync(join(staging.path, name), join(folder, name));
  writeSummaryTo(folder, summary, text);
  return summary;
}

export interface FollowInit {
  readonly client: SwarmClient;
  readonly runId: string | null;
  readonly resultsFolder: string;
  /** Whether to stop, because the command is ending or a restarted seed writes to the folder. */
  readonly isCancelled: () => Promise<boolean>;
}

/** Resolves to null if it is canceled, or if the swarm is gone before the report has arrived. */
export async function followReport({ client, runId, resultsFolder, isCancelled }: FollowInit): Promise<Summary | null> {
  // At most one request per voter is pending, and a response that took longer than a poll is still used.
  const pending = new Map<string, Promise<Result<Offer>>>();
  const poll = async (voter: Member): Promise<Result<Offer>> => {
    const attempt = pending.getOrInsertComputed(voter.node, () => requestOffer(client, voter, runId));
    const offer = await within(systemClock, POLL_MS, attempt);
    if (offer !== null) pending.delete(voter.node);
    return offer ?? fail();
  };
  while (!(await isCancelled()) && (await client.request({ ask: 'members' })).ok) {
    const offer = await firstSuccess(client.voters().map(poll));
    const summary = offer.ok ? await download(offer.value, resultsFolder) : null;
    if (summary !== null) return summary;
    await wait(systemClock, POLL_MS);
  }
  return null;
}
