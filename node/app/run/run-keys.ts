// Handles SIPp-style keys during a run, on a terminal only. Each key becomes the same signed command that `scale` or
// `stop` sends, so it applies to the whole swarm and is recorded in its log.

import { listenToKeys } from '../../adapters/keyboard.ts';
import type { OperatorCommand } from '../../core/messages.ts';
import { actionsOf, createLoadControl, KEYS_HELP, type KeyAction } from '../../results/present/terminal/live/keys.ts';
import type { StatusView } from '../../runtime/control-handler.ts';

export interface RunKeysInit {
  readonly runId: string | (() => string);
  /** Signs the command and submits it to the swarm. */
  readonly sendCommand: (command: OperatorCommand) => void;
  /** Returns null while the status is unknown. */
  readonly status: () => StatusView | null;
  /** Handles Ctrl-C, which raw mode delivers as a key instead of a signal. */
  readonly interrupt: () => void;
  readonly print: (text: string) => void;
}

/** Lead time, so that every node receives a scale command before it takes effect. On one machine, the log needs only a fraction of it. */
const SCALE_LEAD_MS = 1500;

export function listenToRunKeys({ runId: run, sendCommand, status, interrupt, print }: RunKeysInit): () => void {
  const load = createLoadControl();
  const currentRunId = (): string => (typeof run === 'string' ? run : run());

  const scale = (action: KeyAction): void => {
    const { phase, sinceT0Ms } = status() ?? { phase: 'forming', sinceT0Ms: null };
    if (phase !== 'running' || sinceT0Ms === null) return print('the load can only be changed while it is running');
    const factor = load.factorAfter(action);
    if (factor === null) return;
    sendCommand({ order: 'scale', runId: currentRunId(), scale: { group: '*', factor, atMs: Math.max(0, sinceT0Ms) + SCALE_LEAD_MS } });
    print(load.isPaused() ? 'pausing; press p to resume' : `setting the load to ${Math.round(factor * 100)} % of the plan`);
  };
  const stop = (mode: 'drain' | 'now', key: string): void => {
    // Before the start there is nothing to drain, and no coordinator to seal the run.
    if ((status()?.phase ?? 'forming') === 'forming') return interrupt();
    sendCommand({ order: 'stop', runId: currentRunId(), mode, reason: `key ${key}` });
    print(mode === 'drain' ? 'draining: stopping the load gracefully; press Q to stop now' : 'stopping now');
  };
  const perform = (action: KeyAction): void => {
    switch (action) {
      case 'more':
      case 'less':
      case 'pause':
        return scale(action);
      case 'drain':
        return stop('drain', 'q');
      case 'stop-now':
        return stop('now', 'Q');
      case 'interrupt':
        return interrupt();
      case 'help':
        return print(KEYS_HELP);
      case 'suspend':
        return print('a swarm cannot be suspended: its leases would expire');
    }
  };
  return listenToKeys((text) => {
    for (const action of actionsOf(text)) perform(action);
  });
}
