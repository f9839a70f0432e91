// Measures the longest time for which the operator's machine was out of contact with its run. If the run then ends for
// the loss of its coordinator, the other nodes know only that their timeout expired, and this machine adds what happened.

import { COORDINATOR_TIMEOUT_MS } from '../../core/config.ts';
import { RETURN_MARGIN_MS } from '../../core/coordinator-loss.ts';
import type { EndReason } from '../../core/messages.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';
import { formatElapsed } from '../../stats/units.ts';

const TICK_MS = 1000;
const RECONNECT_S = 5;
const LOSS_REASONS: readonly (EndReason | undefined)[] = ['coordinator-lost', 'quorum-lost'];

export interface ContactGapInit {
  readonly clock: Pick<RuntimeClock, 'after' | 'wallMs'>;
  readonly status: () => Pick<StatusView, 'phase' | 'silentMs' | 'node' | 'nodes'>;
  readonly coordinatorTimeoutMs?: number | undefined;
}

export function watchContactGaps({ clock, status, coordinatorTimeoutMs = COORDINATOR_TIMEOUT_MS.default }: ContactGapInit) {
  // Only the wall clock advances while a machine sleeps.
  let tickWallMs = clock.wallMs();
  let wasInRun = false;
  /** The longest gap that is known to be this machine's own, because it was suspended or got contact again. */
  let ownGapMs = 0;
  let openGapMs = 0;
  let voters = 0;
  let areAllLost = false;
  const measure = (): void => {
    const { phase, silentMs = 0, node, nodes } = status();
    const suspendedMs = clock.wallMs() - tickWallMs - TICK_MS;
    tickWallMs = clock.wallMs();
    if (wasInRun) {
      ownGapMs = Math.max(ownGapMs, suspendedMs, silentMs === 0 ? openGapMs : 0);
      openGapMs = silentMs;
      voters = Math.max(voters, nodes.filter(({ voter }) => voter).length);
      areAllLost = nodes.every(({ load, state }) => !load || state === 'lost');
    }
    // A run with a committee does not need this machine.
    const isVoter = nodes.some((each) => each.node === node && each.voter);
    wasInRun = phase !== 'forming' && phase !== 'sealed' && (wasInRun || isVoter);
  };
  const tick = (): void => {
    measure();
    cancel = clock.after(TICK_MS, tick);
  };
  let cancel = clock.after(TICK_MS, tick);
  return {
    /** Call it when this machine's node has exited. */
    stop() {
      cancel();
      measure();
    },
    /** Returns the lines that explain an end for this reason, if a gap can have caused it. */
    explain(end: EndReason | undefined, isReelecting: boolean): string[] {
      const toleratedMs = coordinatorTimeoutMs + RETURN_MARGIN_MS;
      const isOwn = ownGapMs >= toleratedMs;
      // A sole voter never lacks a coordinator. If it goes offline, it declares the other nodes lost.
      const isAlone = end === 'node-lost' && voters === 1 && areAllLost;
      const hasGap = isOwn || openGapMs >= toleratedMs;
      if (!isAlone && !(hasGap && LOSS_REASONS.includes(end))) return [];
      const gapS = Math.round((isOwn ? ownGapMs : Math.max(openGapMs, coordinatorTimeoutMs)) / 1000);
      const timeoutS = Math.ceil((gapS + RECONNECT_S) / 10) * 10;
      const timeout = isOwn ? `--coordinator-timeout ${timeoutS}s allows such a gap` : 'a longer --coordinator-timeout allows a longer gap';
      const remedies = [
        ...(isReelecting || voters === 1 ? [] : ['--on-coordinator-loss reelect lets the other nodes continue without it']),
        ...(timeoutS * 1000 > COORDINATOR_TIMEOUT_MS.max ? [] : [timeout]),
      ];
      const gap = `for at least ${formatElapsed(gapS * 1000)}`;
      const event = isOwn
        ? `this machine was out of contact with the other nodes ${gap}`
        : `this machine was out of contact with the run ${gap}, until it gave up: either the other nodes stopped, or it went offline`;
      return remedies.length === 0 ? [event] : [event, `if this machine slept or went offline, ${remedies.join(', and ')}`];
    },
  };
}
