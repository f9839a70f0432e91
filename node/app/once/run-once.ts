// Implements `run --once`: validates and unpacks the scenario as a load run does, executes it in this process, and
// prints its events. It writes no run folder. The manual describes it under "Debug a scenario".

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monotonicNowMs } from '../../adapters/clock.ts';
import { environmentVariable, isColorDisabled } from '../../adapters/environment.ts';
import { columns, isTty, out } from '../../adapters/terminal.ts';
import { EXIT } from '../../base/errors.ts';
import { createRedactor, NO_REDACTION } from '../../base/redactor.ts';
import { TRACE_MASK } from '../../base/secrets.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import { commandSettingsOf } from '../../plan/run-settings.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { createStyle } from '../../results/present/terminal/style.ts';
import { linkExtras } from '../../runtime/load-run.ts';
import { decodeBundle, unpackBundle } from '../../runtime/scenario-bundle.ts';
import { BLOCKED_MS_MAX, MEMORY_VARIABLE, problemText, watchUserCode } from '../../runtime/worker/code-watchdog.ts';
import { createTimers } from '../../runtime/worker/timers.ts';
import { isAddress } from '../../scenario/quick.ts';
import { finish, finishWithProblems } from '../finish.ts';
import type { Extras } from '../options/extras.ts';
import type { RunFlags } from '../options/run-flags.ts';
import { prepareRun } from '../run/prepare-run.ts';
import { onSignals } from '../signals.ts';
import { createOnceEventLog, type OnceEventLog } from './event-log.ts';
import type { LoggedEvent, PrintedEvent } from './events.ts';
import { executeOnce, type OnceOutcome } from './execute.ts';
import type { OnceFlags } from './flags.ts';
import type { GroupRun } from './group-run.ts';
import { PROVISION } from './meeting.ts';
import { createRenderer } from './render.ts';
import { createStepRenderer } from './render-steps.ts';

/** Time that an endpoint without a natural end stays, unless --for is given. */
const STAY_MS_DEFAULT = 3000;
/** Time that the endpoints may take in addition to the stay, unless --max-run-time is given. */
const LIMIT_MS_DEFAULT = 120_000;

export async function runOnce(file: string, flags: RunFlags & OnceFlags, extras: Extras): Promise<void> {
  const prepared = await prepareRun(file, { ...flags, for: undefined }, extras);
  if (!prepared.ok) return finishWithProblems(prepared.problems);
  const bundle = decodeBundle(prepared.value.takeBundle());
  if (!bundle.ok) return finishWithProblems(bundle.problems);
  const { scenario } = prepared.value;
  const { scenarioText, scenarioFile, variables } = bundle.value;

  const redactor = flags.showSecrets === true ? NO_REDACTION : createRedactor(scenario.secrets.values, TRACE_MASK);
  let hasCrashed = false;
  const runs = new Map<string, GroupRun>();
  const onInternalError = (error: unknown): void => {
    if ([...runs.values()].some((run) => run.claimError(error))) return;
    hasCrashed = true;
    log.add(null, { kind: 'error', side: 'generator', cause: 'contract-broken', text: (error as Error)?.stack ?? String(error) });
  };
  const timers = createTimers({ nowMs: monotonicNowMs, onFired: () => {}, onError: onInternalError });
  const isSingleRequest = isAddress(file) && scenario.groups.every(({ type }) => type === 'http');
  const showsSteps = isTty() && flags.json !== true && flags.verbose !== true && !isSingleRequest;
  const log = createOnceEventLog(timers, redactor, printerFor(scenario, flags, showsSteps));
  // An exception in endpoint code must not prevent the teardown.
  process.on('uncaughtException', onInternalError).on('unhandledRejection', onInternalError);
  const { interruption, abandoned } = watchSignals(log);
  for (const text of introNotes(scenario, file, flags)) log.add(null, { kind: 'note', text });
  if (showsSteps) log.add(null, { kind: 'note', text: 'Use --verbose to print every exchange in full.' });

  const workFolder = mkdtempSync(join(tmpdir(), 'quilt-once-'));
  watchUserCode({
    blockedMsMax: BLOCKED_MS_MAX,
    memoryMbText: environmentVariable(MEMORY_VARIABLE),
    onProblem(problem) {
      const text = `The run was abandoned without its teardown: ${problemText(problem)}.`;
      log.add(null, { kind: 'verdict', passed: false, exitCode: EXIT.thresholdFailed, text });
      log.flush();
      rmSync(workFolder, { recursive: true, force: true });
      return EXIT.thresholdFailed;
    },
  });
  try {
    const scenarioFolder = unpackBundle(bundle.value, 'scenario', workFolder);
    if (extras.folder !== null) linkExtras(extras.folder, scenarioFolder);
    const targets = targetsOf(scenario);
    const settings = { ...commandSettingsOf(bundle.value), ...(scenario.traceContext && { traceContext: { sampling: 1 } }) };
    const source = { scenarioText, scenarioFile, scenarioFolder, variables, settings };
    const setup = { type: 'setup', ...source, targets, workFolder, workerIndex: 0 } as const;
    const stayMs = flags.for ?? STAY_MS_DEFAULT;
    const limitMs = flags.maxRunTime ?? stayMs + LIMIT_MS_DEFAULT;
    const outcome = await Promise.race([executeOnce({ setup, timers, log, redactor, runs, stayMs, limitMs, interruption }), abandoned]);
    const { exit, text }: OnceOutcome =
      hasCrashed && outcome.exit === 'pass' ? { exit: 'thresholdFailed', text: 'An endpoint crashed.' } : outcome;
    log.add(null, { kind: 'verdict', passed: exit === 'pass', exitCode: EXIT[exit], text });
    finish(exit);
  } finally {
    log.flush();
    timers.close();
    rmSync(workFolder, { recursive: true, force: true });
  }
}

function printerFor(scenario: ValidScenario, { json, color }: RunFlags, showsSteps: boolean): (events: LoggedEvent[]) => void {
  const { groups, meetings, setup, teardown } = scenario;
  const hasPhases = meetings !== null || setup !== undefined || teardown !== undefined || groups.some((group) => group.hasSetupOrTeardown);
  const groupWidth = Math.max(hasPhases ? PROVISION.length : 0, ...groups.map(({ name }) => name.length));
  const style = createStyle(color && isTty() && !isColorDisabled());
  const renderEvent = json === true ? (event: PrintedEvent) => [JSON.stringify(event)] : createRenderer(style, groupWidth);
  const render = showsSteps
    ? createStepRenderer(style, groupWidth, columns())
    : (events: LoggedEvent[]) => events.filter((event) => event.kind !== 'request-end').flatMap(renderEvent);
  return (events) => {
    const lines = render(events);
    if (lines.length > 0) out(lines.join('\n'));
  };
}

function introNotes({ name, thresholds, faultSchedule }: ValidScenario, file: string, { showSecrets }: OnceFlags): string[] {
  return [
    `Running one endpoint of each group of ${name} once. Load profiles and think times are skipped.`,
    ...(thresholds.length > 0 && !isAddress(file) ? ['The thresholds of this scenario are not evaluated with --once.'] : []),
    ...((faultSchedule?.faults.length ?? 0) > 0 ? ['The faults of this scenario are not injected with --once.'] : []),
    ...(showSecrets === true ? [] : ['Credentials are masked as ***. Use --show-secrets to print them.']),
  ];
}

/** The first signal stops the run gracefully, with the teardown. The second abandons it. */
function watchSignals(log: OnceEventLog): { readonly interruption: AbortSignal; readonly abandoned: Promise<OnceOutcome> } {
  const controller = new AbortController();
  const abandoned = Promise.withResolvers<OnceOutcome>();
  onSignals(() => {
    if (controller.signal.aborted)
      return abandoned.resolve({
        exit: 'stoppedByOperator',
        text: 'The run was abandoned. A provisioned meeting, or what the setup created, may still exist on the target.',
      });
    log.add(null, { kind: 'note', text: 'Stopping the endpoints and cleaning up. Press Ctrl-C again to exit immediately.' });
    controller.abort();
  });
  return { interruption: controller.signal, abandoned: abandoned.promise };
}
