// Polls the swarm after a break or heal command until the hosts have responded, and prints each result once. A failed
// poll is retried, because the fault may have taken down the coordinator. Every wait has a timeout.

import { Option } from 'commander';
import { monotonicNowMs } from '../../adapters/clock.ts';
import { print } from '../../adapters/terminal.ts';
import type { Injection } from '../../core/fault-injection.ts';
import { healingWaitText } from '../../faults/scheduler/injection-events.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import { wait } from '../../runtime/runtime-clock.ts';
import { type ControlTarget, queryNode } from '../control/control-client.ts';
import { systemClock } from '../system-clock.ts';
import { hostResultLines } from './injection-view.ts';

const POLL_MS = 250;
/** Allows for an election, the dispatch, and a command that is slow to apply a fault. */
const RESPONSE_MS_MAX = 60_000;
/** Longer than an election. */
const UNRESPONSIVE_MS_MAX = 10_000;

export const runOption = (): Option => new Option('--run <where>', 'run folder, data folder or ticket (default: the latest run)');

export interface FollowOptions {
  readonly ids: readonly string[];
  readonly isFinished: (injection: Injection) => boolean;
  /** Extra time to wait, once these injections are known. */
  readonly extraWaitMs?: (injections: readonly Injection[]) => number;
  /** Reports the 'applied' state only if healing may have to wait for a shutdown. */
  readonly isHealing?: boolean;
}

/** Returns the last known state of the injections. `unknownReason` is the reason why their outcome is unknown, or null. */
export async function followInjections(
  target: ControlTarget,
  options: FollowOptions,
): Promise<{ injections: Injection[]; unknownReason: string | null }> {
  const { ids, isFinished, extraWaitMs, isHealing = false } = options;
  const printed = new Set<string>();
  const printChanges = ({ id, name, hosts, forMs }: Injection): void => {
    for (const host of hosts.filter(({ state }) => state !== 'cued')) {
      const subject = `${name} on ${host.name}`;
      const waitLines = host.graceMs === undefined ? [] : [healingWaitText(subject, host)];
      const lines = isHealing && host.state === 'applied' ? waitLines : hostResultLines(subject, host, forMs === 0);
      const changeKey = `${id} ${host.node} ${lines[0]}`;
      if (!printed.has(changeKey)) for (const line of lines) print(line);
      printed.add(changeKey);
    }
  };
  const startMs = monotonicNowMs();
  let respondedMs = startMs;
  let injections: Injection[] = [];
  while (monotonicNowMs() - startMs < RESPONSE_MS_MAX + (extraWaitMs?.(injections) ?? 0)) {
    const status = await queryNode<StatusView>(target, { ask: 'status' });
    if (status.ok) {
      respondedMs = monotonicNowMs();
      injections = (status.value.plays ?? []).filter(({ id }) => ids.includes(id));
      for (const injection of injections) printChanges(injection);
      if (injections.length === ids.length && injections.every(isFinished)) return { injections, unknownReason: null };
      if (status.value.phase === 'sealed') return { injections, unknownReason: 'the run ended before all hosts had responded' };
    } else if (monotonicNowMs() - respondedMs > UNRESPONSIVE_MS_MAX) return { injections, unknownReason: 'the swarm stopped responding' };
    await wait(systemClock, POLL_MS);
  }
  return { injections, unknownReason: 'not all hosts responded in time' };
}
