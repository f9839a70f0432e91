// The operator controls: scale or pause all groups or one group, inject a fault, or stop the run. Irreversible actions
// need a confirmation. Each command names its run, in case the console has switched to another, and the equivalent
// command line is shown.

import { useState } from 'preact/hooks';
import { shellJoin } from '../../../../base/shell-quote.ts';
import { FACTOR_MAX } from '../../../limits.ts';
import type { CommandRequest, GroupFactor, LiveState } from '../../../protocol.ts';
import { CommandLine, ErrorNotice } from '../components/components.tsx';
import { ConfirmDialog } from '../components/confirm-dialog.tsx';
import { api } from '../state/api.ts';
import { currentModel, updateModel } from '../state/model.ts';
import { displayCount, displayText } from '../state/text.ts';
import { BreakButton } from './break-form.tsx';
import { ALL_GROUPS_CHOICE, factorsAfterCommand, isPaused, scaleCommands, selectedFactor } from './scaling.ts';

const SCALE_STEP = 0.1;

type RunCommand = Exclude<CommandRequest, { order: 'interrupt' }>;
type StopCommand = Extract<RunCommand, { order: 'stop' }>;

interface StopChoice {
  readonly name: string;
  readonly request: StopCommand;
  /** A preview. The response has the full command line. */
  readonly command: string;
  readonly explanation: string;
}

const stopChoices: readonly StopChoice[] = [
  {
    name: 'Drain and stop',
    request: { order: 'stop', mode: 'drain' },
    command: 'quilt-swarm stop',
    explanation: 'Virtual users leave gracefully, the last metrics are collected, and the run ends. It cannot be resumed.',
  },
  {
    name: 'Stop now',
    request: { order: 'stop', mode: 'now' },
    command: 'quilt-swarm stop --now',
    explanation: 'Virtual users are disconnected immediately, and the run ends. It cannot be resumed.',
  },
];

/** Updates the factors optimistically, so that a second click before the next state builds on the first. */
function applyOptimistically(order: RunCommand): void {
  const { live } = currentModel();
  if (live !== null && order.order === 'scale') updateModel({ live: { ...live, factors: factorsAfterCommand(live.factors, order) } });
}

/** Sends commands to a run in sequence, and keeps their equivalent command lines. */
export function useRunCommands(runId: string) {
  const [commandLines, setCommandLines] = useState<readonly string[]>([]);
  const [error, setError] = useState<unknown>(null);
  const [isBusy, setBusy] = useState(false);
  const send = async (orders: readonly RunCommand[]): Promise<void> => {
    setBusy(true);
    setError(null);
    const commands: string[] = [];
    try {
      for (const order of orders) {
        commands.push((await api.order({ ...order, runId })).command);
        setCommandLines([...commands]);
        applyOptimistically(order);
      }
    } catch (problem) {
      setError(problem);
    }
    setBusy(false);
  };
  return { commandLines, error, isBusy, give: send };
}

export function RunControls({ live, runId }: { live: LiveState; runId: string }) {
  const [confirming, setConfirming] = useState<StopChoice | null>(null);
  const { commandLines, error, isBusy, give: send } = useRunCommands(runId);
  const { board } = live;
  const canStop = board.phase !== 'sealed' && board.phase !== 'draining';
  return (
    <section class="card steer" aria-label="Run controls">
      <ScaleControls live={live} isEnabled={board.phase === 'running' && !isBusy} send={send} />
      <div class="buttons">
        <BreakButton isEnabled={board.phase === 'running' && !isBusy} onBreak={(request) => void send([{ order: 'break', ...request }])} />
        {stopChoices.map((stop) => (
          <button
            type="button"
            key={stop.name}
            class="danger"
            disabled={isBusy || !canStop}
            title={stop.command}
            onClick={() => setConfirming(stop)}
          >
            {stop.name}…
          </button>
        ))}
      </div>
      <div class="done" aria-live="polite">
        {commandLines.length === 0 ? (
          <span class="dim">The equivalent command appears here</span>
        ) : (
          commandLines.map((command) => <CommandLine key={command} command={command} />)
        )}
      </div>
      {error !== null && <ErrorNotice error={error} />}
      {confirming !== null && (
        <ConfirmDialog
          title={`${confirming.name}?`}
          confirmLabel={confirming.name}
          cancelLabel="Keep running"
          tone="danger solid"
          command={confirming.command}
          onConfirm={() => void send([confirming.request])}
          onClose={() => setConfirming(null)}
        >
          <p>{confirming.explanation}</p>
        </ConfirmDialog>
      )}
    </section>
  );
}

const formatFactor = (factor: number | null): string => (factor === null ? 'mixed' : factor === 0 ? 'paused' : `×${displayCount(factor)}`);

interface ScaleControlsProps {
  readonly live: LiveState;
  readonly isEnabled: boolean;
  readonly send: (orders: readonly RunCommand[]) => Promise<void>;
}

function ScaleControls({ live: { factors }, isEnabled, send }: ScaleControlsProps) {
  const [group, setGroup] = useState(ALL_GROUPS_CHOICE);
  // The selected group may not exist in a new run.
  const selectedGroup = factors.some((entry) => entry.group === group) ? group : ALL_GROUPS_CHOICE;
  const commandsFor = (change: (current: GroupFactor) => number) => scaleCommands(factors, selectedGroup, change);
  const button = (name: string, orders: readonly RunCommand[]) => (
    <button type="button" disabled={!isEnabled || orders.length === 0} title={titleOf(orders)} onClick={() => void send(orders)}>
      {name}
    </button>
  );
  return (
    <div class="buttons">
      <label class="choice">
        Load of
        <select value={selectedGroup} onChange={(event) => setGroup(event.currentTarget.value)}>
          <option value={ALL_GROUPS_CHOICE}>all groups ({formatFactor(selectedFactor(factors, ALL_GROUPS_CHOICE))})</option>
          {factors.map(({ group: name, factor }) => (
            <option key={name} value={name}>
              {displayText(name)} ({formatFactor(factor)})
            </option>
          ))}
        </select>
      </label>
      {isPaused(factors, selectedGroup) ? (
        button(
          'Resume',
          commandsFor(({ resumeFactor }) => resumeFactor),
        )
      ) : (
        <>
          {button(
            '−10 %',
            commandsFor(({ factor }) => factor * (1 - SCALE_STEP)),
          )}
          {button(
            '+10 %',
            commandsFor(({ factor }) => factor * (1 + SCALE_STEP)),
          )}
          {button(
            'Pause',
            commandsFor(() => 0),
          )}
        </>
      )}
      <FactorField
        key={selectedGroup}
        current={selectedFactor(factors, selectedGroup)}
        isEnabled={isEnabled}
        onFactor={(factor) => void send(commandsFor(() => factor))}
      />
    </div>
  );
}

const titleOf = (orders: readonly RunCommand[]): string =>
  orders
    .map((order) => (order.order === 'scale' ? displayText(shellJoin('quilt-swarm', 'scale', order.group, String(order.factor))) : ''))
    .join('\n');

/** A field for an arbitrary factor. The typed value is kept until it is submitted. */
function FactorField({ current, isEnabled, onFactor }: { current: number | null; isEnabled: boolean; onFactor: (factor: number) => void }) {
  const [text, setText] = useState('');
  const factor = Number(text);
  const isValid = text.trim() !== '' && factor >= 0 && factor <= FACTOR_MAX;
  return (
    <form
      class="factor"
      onSubmit={(event) => {
        event.preventDefault();
        if (!isValid || !isEnabled) return;
        onFactor(factor);
        setText('');
      }}
    >
      <label>
        <span aria-hidden="true">×</span>
        <span class="hidden">Factor of the planned load</span>
        <input
          type="number"
          min={0}
          max={FACTOR_MAX}
          step="any"
          placeholder={current === null ? '' : String(current)}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      <button type="submit" disabled={!isEnabled || !isValid}>
        Set
      </button>
    </form>
  );
}
