// Polls the swarm after a break or heal command until the hosts have responded, and prints each result once. A failed
// poll is retried, because the fault may have taken down the coordinator. Every wait has a timeout.

import { Option } from 'commander';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { tell } from '../../adapters/terminal.ts';
import type { Play } from '../../goblin/types.ts';
import type { StatusView } from '../../runtime/node-status.ts';
import { createRuntimeClock, wait } from '../../runtime/runtime-clock.ts';
import { askFor, type ControlTarget } from './control-client.ts';
import { deedLines } from './play-view.ts';

const ASK_MS = 250;
/** Allows for an election, the dispatch, and a service that is slow to stop or start. */
const ANSWER_MS_MAX = 60_000;
/** Longer than an election. */
const SILENT_MS_MAX = 10_000;

export const runOption = (): Option => new Option('--run <where>', 'run folder, data folder or ticket (default: the latest run)');

export interface Following {
  readonly ids: readonly string[];
  readonly isOver: (play: Play) => boolean;
  /** Extra time to wait, once these injections are known. */
  readonly moreMs?: (plays: readonly Play[]) => number;
  /** Suppresses the 'applied' state, which is not news when healing. */
  readonly isHealing?: boolean;
}

/** Returns the last known state of the injections. `unknown` is the reason why their outcome is unknown, or null. */
export async function followPlays(target: ControlTarget, following: Following): Promise<{ plays: Play[]; unknown: string | null }> {
  const { ids, isOver, moreMs, isHealing = false } = following;
  const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
  const said = new Set<string>();
  const sayNews = ({ id, name, hosts, forMs }: Play): void => {
    for (const host of hosts.filter(({ state }) => state !== 'cued' && !(isHealing && state === 'applied'))) {
      const lines = deedLines(`${name} on ${host.name}`, host, forMs === 0);
      const news = `${id} ${host.node} ${lines[0]}`;
      if (!said.has(news)) for (const line of lines) tell(line);
      said.add(news);
    }
  };
  const startMs = monotonicNowMs();
  let heardMs = startMs;
  let plays: Play[] = [];
  while (monotonicNowMs() - startMs < ANSWER_MS_MAX + (moreMs?.(plays) ?? 0)) {
    const status = await askFor<StatusView>(target, { ask: 'status' });
    if (status.ok) {
      heardMs = monotonicNowMs();
      plays = (status.value.plays ?? []).filter(({ id }) => ids.includes(id));
      for (const play of plays) sayNews(play);
      if (plays.length === ids.length && plays.every(isOver)) return { plays, unknown: null };
      if (status.value.phase === 'sealed') return { plays, unknown: 'the run ended before all hosts had responded' };
    } else if (monotonicNowMs() - heardMs > SILENT_MS_MAX) return { plays, unknown: 'the swarm stopped responding' };
    await wait(clock, ASK_MS);
  }
  return { plays, unknown: 'not all hosts responded in time' };
}
