// What a launcher may conclude about a run that its committee conducts. Its own node may have slept or lost the network, so
// silence proves nothing: only the coordinator can say that the run has not started, and only the providers that it is over.

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cloudOf, type FleetComponents, type FleetRecord, isAlive } from '../../../bootstrap/fleet-record.ts';
import { err } from '../../adapters/terminal.ts';
import { words } from '../../base/shell-words.ts';
import type { NodeExit, NodeProcess } from '../../runtime/node-contract.ts';
import type { StatusView } from '../../runtime/node-status.ts';
import { RUN_FILES, writeSummaryTo } from '../../runtime/run-folder.ts';
import type { Seed } from './compose-seed.ts';
import type { MadeNodes } from './conduct-run.ts';
import { type OpenFlags, openRun } from './open-run.ts';
import { summaryText } from './run-report.ts';

const POLL_MS = { local: 1000, remote: 15_000 };

/** Whether the coordinator confirms at this moment that the swarm is still forming. */
export async function isConfirmedForming(node: Pick<NodeProcess, 'control'>): Promise<boolean> {
  const response = await node.control({ ask: 'status' });
  const status = response.ok ? (response.value as StatusView) : null;
  return status?.isCoordinator === true && status.phase === 'forming';
}

interface EndWatch {
  readonly fleet: Pick<FleetComponents, 'clouds' | 'sleep' | 'wallNowMs'>;
  readonly record: FleetRecord;
  /** While the launcher's node has a peer, the run is not over and no provider is asked. */
  readonly isConnected: () => boolean;
  readonly isCancelled: () => boolean;
  /** Called once for each time that contact is lost while instances may be running. */
  readonly onContactLost: () => void;
}

/**
 * Resolves to true when every provider confirms that no instance of the run is left, or when the instances' own timers have
 * expired, and to false when it is cancelled.
 */
async function awaitRunOver({ fleet, record, isConnected, isCancelled, onContactLost }: EndWatch): Promise<boolean> {
  const { runId, places, expiresWallMs } = record;
  const pollMs = POLL_MS[places.every(({ cloud }) => cloud === 'local') ? 'local' : 'remote'];
  let silentPolls = 0;
  for (;;) {
    await fleet.sleep(pollMs);
    if (isCancelled()) return false;
    silentPolls = isConnected() ? 0 : silentPolls + 1;
    if (silentPolls === 0) continue;
    if (fleet.wallNowMs() >= expiresWallMs) return true;
    const lists = await Promise.all(places.map(({ cloud, region }) => cloudOf(fleet, cloud).list({ region, runId })));
    if (lists.every((listed) => listed.ok && !listed.value.some(isAlive))) return !isCancelled();
    if (silentPolls === 2) onContactLost();
  }
}

export interface ObserveInit extends Pick<EndWatch, 'fleet' | 'record'> {
  readonly seed: Pick<Seed, 'node' | 'seedState'>;
  readonly flags: OpenFlags & { readonly artifacts?: string };
  readonly runFolder: string;
}

export interface Observer extends Required<Pick<MadeNodes, 'watch' | 'resolveEnd'>> {
  /** The launcher ends the run deliberately, so it no longer waits for the instances to end by themselves. */
  cancel(): void;
}

const MISSED = 'the run ended while this machine was out of contact';
const NO_CONTACT =
  'no node of the run is reachable; if this machine is online, the run has ended, and its instances may be billed until you press Ctrl-C twice';
const NO_STORE = `${MISSED}, and its instances are gone; with --artifacts, the report is kept for any later time`;

export function observeRun({ seed, fleet, record, flags, runFolder }: ObserveInit): Observer {
  const { node } = seed;
  const cancelled = Promise.withResolvers<boolean>();
  let isCancelled = false;
  let hasLeft = false;
  const cancel = (): void => {
    isCancelled = true;
    cancelled.resolve(false);
  };
  const isConnected = (): boolean => !hasLeft && seed.seedState().connected;
  let warn: (text: string) => void = () => {};
  const onContactLost = (): void => (hasLeft ? undefined : warn(NO_CONTACT));
  const isOver = Promise.race([
    awaitRunOver({ fleet, record, isConnected, isCancelled: () => isCancelled, onContactLost }),
    cancelled.promise,
  ]);
  let isKnownOver = false;
  return {
    cancel,
    watch(say, giveUp) {
      warn = say;
      void isOver.then((isGone) => {
        isKnownOver = isGone;
        if (isGone && !hasLeft && node.status().phase !== 'sealed') giveUp({ exit: 'quorumLost', message: MISSED });
      });
    },
    async resolveEnd(left) {
      hasLeft = true;
      const { phase, sinceT0Ms } = node.status();
      const hasReport = node.report() !== null || existsSync(join(runFolder, RUN_FILES.facts));
      if (isCancelled || (phase === 'sealed' && (hasReport || sinceT0Ms === null))) {
        cancel();
        return left;
      }
      if (!isKnownOver) err('this machine has lost contact with the run and waits for its instances to end; Ctrl-C terminates them');
      if (!(await isOver)) return { exit: 'stoppedByOperator', message: 'interrupted while this machine was out of contact with the run' };
      const exit = phase === 'sealed' ? left.exit : 'quorumLost';
      // The node's own summary, which has no measurements, is shown in place of the message.
      const withoutReport = (message: string): NodeExit => {
        if (node.report() !== null) err(message);
        return { exit, message };
      };
      if (flags.artifacts === undefined) return withoutReport(NO_STORE);
      const again = words('quilt-swarm', 'report', `${flags.artifacts}#${record.runId}`);
      const stored = await openRun(flags.artifacts, { ...flags, of: record.runId });
      if (!stored.ok) return withoutReport(`${MISSED}, and ${stored.problems[0]?.message}; try again with ${again}`);
      err(`${MISSED}; the report is from the artifact store: ${again}`);
      const { summary } = stored.value;
      // This node wrote them without any measurements, so a report made from them would contradict the stored one.
      for (const name of [RUN_FILES.facts, RUN_FILES.windows, RUN_FILES.timeline, RUN_FILES.heat])
        rmSync(join(runFolder, name), { force: true });
      writeSummaryTo(runFolder, summary, summaryText(summary));
      return { exit: summary.verdict.exit, message: MISSED, summary };
    },
  };
}
