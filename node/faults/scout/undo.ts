// Undoes changes in reverse order and trusts only their checks: a change is healed if it is gone, even if its undo
// failed, and stuck if it remains, even if its undo succeeded. A stuck change does not prevent the others from being
// undone. The watchdog, a scout that has lost its watchdog, and `quilt-swarm heal` all use this code.

import { messageOf } from '../../base/errors.ts';
import type { HostChange } from '../fault.ts';
import { isCheckMet, performAction, shellCommandsOf } from './actions.ts';
import { type HostRuntime, pollUntil } from './host-runtime.ts';
import { matchesOf } from './process-selection.ts';
import { isProcessRunning } from './processes.ts';
import {
  awaitInstances,
  awaitReady,
  type HealResult,
  type RecoveryRuntime,
  servicesToCheck,
  withoutDuplicates,
} from './recovery/service-recovery.ts';
import { type ServiceRuntime, STOP_TIMEOUT_MS } from './services.ts';
import { SignalLog } from './signal-log.ts';

const ATTEMPTS = 3;
const RETRY_DELAY_MS = 250;
const SETTLE_MS = 1000;
const SETTLE_MS_SLOW = 30_000;

/** `startTimeout` applies once to a start and once to readiness. Its defaults fit into `healingMsMax`. */
function startMsOf({ services = [], confirmMs, inheritedCheckMs = 0 }: HostChange): number {
  const waitsMs = services.map(
    ({ definition: { ready, startTimeout = 0 }, exhausts, listeningCount = 0 }) =>
      ((confirmMs ?? exhausts) === undefined ? 0 : startTimeout) + (ready === undefined && listeningCount === 0 ? 0 : startTimeout),
  );
  return Math.max(inheritedCheckMs, ...waitsMs);
}

export const graceMsOf = (changes: readonly HostChange[]): number =>
  Math.max(0, ...changes.map((change) => (change.graceMs ?? 0) + startMsOf(change)));

/** Earlier releases kept no signal log. Their journal entries list the processes, but not when those were signaled. */
function signalLogOf({ make: [first] }: HostChange, { clock, signalLog }: HostRuntime): SignalLog {
  if (first === undefined || !('to' in first)) return signalLog ?? new SignalLog();
  const log = new SignalLog();
  log.record({ signal: first.signal, signaled: first.to, stopByMs: first.signal === 'SIGKILL' ? 0 : clock.nowMs() + STOP_TIMEOUT_MS });
  return log;
}

export async function undoAll(changes: readonly HostChange[], runtime: HostRuntime): Promise<HealResult> {
  const reasons: string[] = [];
  const commands: string[] = [];
  let killed: string | undefined;
  for (const change of changes.toReversed()) {
    const signalLog = signalLogOf(change, runtime);
    const failure = await undo(change, { ...runtime, signalLog });
    killed ??= signalLog.state.killed;
    if (failure === null) continue;
    reasons.push(`${change.what}: ${failure}`);
    commands.push(...change.undo.flatMap((action) => shellCommandsOf(action, signalLog)));
  }
  if (reasons.length > 0) return { is: 'stuck', why: [...reasons, ...(killed === undefined ? [] : [killed])].join('; '), commands };
  return killed === undefined ? { is: 'healed' } : { is: 'healed', killed };
}

/** Takes the result of `undoAll`, and checks that the service is back and stays so. A change that returns is undone once more. */
export async function confirmAll(result: HealResult, changes: readonly HostChange[], runtime: RecoveryRuntime): Promise<HealResult> {
  const unconfirmed = changes.flatMap(({ confirmMs, ...change }) =>
    confirmMs === undefined ? [] : { ...change, isAlwaysUndone: false, lookAgainMs: confirmMs },
  );
  const [first] = changes;
  const inherited = runtime.overlaps?.close() ?? [];
  if (result.is === 'stuck') return result;
  const all = [...inherited, ...(first === undefined ? [] : await servicesToCheck(first, runtime))];
  const services = withoutDuplicates(all);
  const forEach = (check: typeof awaitReady) => () => Promise.all(services.map((service) => check(service, runtime)));
  // A restarted service is watched from when it is ready. Only the check after that describes its final state.
  const firstReadiness = async () =>
    runtime.overlaps?.isAnyActive() ? [] : (await forEach(awaitReady)()).filter(({ is }) => is === 'stuck');
  const confirmation = unconfirmed.length === 0 ? [] : [firstReadiness, async () => [await undoAll(unconfirmed, runtime)]];
  const outcomes: HealResult[] = [result];
  const whyOf = (some: readonly HealResult[]): string => [...new Set(some.flatMap(({ why }) => why ?? []))].join('; ');
  for (const step of [forEach(awaitInstances), ...confirmation, forEach(awaitReady)]) {
    outcomes.push(...(await step()));
    const stuck = outcomes.filter((outcome) => outcome.is === 'stuck');
    if (stuck.length > 0) return { is: 'stuck', why: whyOf(stuck), commands: [...new Set(stuck.flatMap(({ commands }) => commands))] };
  }
  const why = whyOf(outcomes);
  return Object.assign({}, ...outcomes.toReversed(), why === '' ? {} : { why });
}

/** Returns why the change could not be undone, or null on success. */
async function undo(
  { undo: actions, isGone: check, isAlwaysUndone, isSlow, lookAgainMs }: HostChange,
  runtime: ServiceRuntime,
): Promise<string | null> {
  const { clock } = runtime;
  let checkFailure = 'the original state was not restored';
  const isGone = async (): Promise<boolean> => {
    try {
      if (check === null || !(await isCheckMet(check, runtime))) return false;
      if (lookAgainMs === undefined) return true;
      // Under a supervisor, a service that keeps failing may be running at both checks.
      const started = 'runs' in check ? matchesOf({ finder: check.runs, spared: runtime.signalLog.state.spared }) : [];
      await clock.until(clock.nowMs() + lookAgainMs);
      if (started.length > 0 && !started.some(isProcessRunning)) throw new Error(`it exited within ${lookAgainMs / 1000} s of its start`);
      return await isCheckMet(check, runtime);
    } catch (error) {
      checkFailure = messageOf(error);
      return false;
    }
  };
  if (!isAlwaysUndone && (await isGone())) return null;
  for (let attempt = 1; ; attempt++) {
    const failures: string[] = [];
    for (const action of actions) await performAction(action, runtime).catch((error) => failures.push(messageOf(error)));
    // A successful undo is not repeated, because it might start a service twice.
    if (failures.length === 0)
      return check === null || (await pollUntil(clock, isSlow ? SETTLE_MS_SLOW : SETTLE_MS, isGone))
        ? null
        : `the undo ran, but ${checkFailure}`;
    if (await pollUntil(clock, RETRY_DELAY_MS, isGone)) return null;
    if (attempt === ATTEMPTS) return failures.join(', ');
  }
}
