// The operator controls: scale or pause all groups or one group, inject a fault, or stop the run. Irreversible actions
// need a confirmation. Each command names its run, in case the console has switched to another, and the equivalent
// command line is shown.

import { useState } from 'preact/hooks';
import { shellJoin } from '../../../../base/shell-quote.ts';
import { plural } from '../../../../stats/units.ts';
import { FACTOR_MAX } from '../../../limits.ts';
import type { CommandRequest, GroupFactor, LiveState } from '../../../protocol.ts';
import { CommandLine, ErrorNotice } from '../components/components.tsx';
import { ConfirmDialog } from '../components/confirm-dialog.tsx';
import { InputField, optionsOf, SelectField } from '../components/fields.tsx';
import { api } from '../state/api.ts';
import { useAction } from '../state/loaded.ts';
import { currentModel, updateModel } from '../state/model.ts';
import { displayText } from '../state/text.ts';
import { BreakButton } from './break-form.tsx';
import { ALL_GROUPS_CHOICE, factorForUsers, factorsAfterCommand, isPaused, peakUsers, roundFactor, scaleCommands } from './scaling.ts';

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
  const { run, isBusy, error } = useAction();
  const sendAll = async (orders: readonly RunCommand[]): Promise<void> => {
    const commands: string[] = [];
    for (const order of orders) {
      commands.push((await api.order({ ...order, runId })).command);
      setCommandLines([...commands]);
      applyOptimistically(order);
    }
  };
  return { commandLines, error, isBusy, send: (orders: readonly RunCommand[]) => run(() => sendAll(orders)) };
}

export function RunControls({ live, runId }: { live: LiveState; runId: string }) {
  const [confirming, setConfirming] = useState<StopChoice | null>(null);
  const { commandLines, error, isBusy, send } = useRunCommands(runId);
  const { board } = live;
  const canStop = board.phase !== 'sealed' && board.phase !== 'draining';
  return (
    <section class="card steer" aria-label="Run controls">
      <ScaleControls live={live} isEnabled={board.phase === 'running' && !isBusy} send={send} />
      <div class="buttons">
        <BreakButton isEnabled={board.phase === 'running' && !isBusy} onBreak={(request) => send([{ order: 'break', ...request }])} />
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
      <ErrorNotice error={error} />
      {confirming !== null && (
        <ConfirmDialog
          title={`${confirming.name}?`}
          confirmLabel={confirming.name}
          cancelLabel="Keep running"
          tone="danger solid"
          command={confirming.command}
          onConfirm={() => send([confirming.request])}
          onClose={() => setConfirming(null)}
        >
          <p>{confirming.explanation}</p>
        </ConfirmDialog>
      )}
    </section>
  );
}

interface ScaleControlsProps {
  readonly live: LiveState;
  readonly isEnabled: boolean;
  readonly send: (orders: readonly RunCommand[]) => void;
}

function ScaleControls({ live: { factors, board }, isEnabled, send }: ScaleControlsProps) {
  const [group, setGroup] = useState(ALL_GROUPS_CHOICE);
  const groupNames = factors.map((entry) => entry.group);
  // The selected group may not exist in a new run.
  const selectedGroup = groupNames.includes(group) ? group : ALL_GROUPS_CHOICE;
  const commandsFor = (change: (current: GroupFactor) => number) => scaleCommands(factors, selectedGroup, change);
  const plannedPeak = peakUsers(board.groups, selectedGroup);
  const loadText = (name: string): string => (isPaused(factors, name) ? 'paused' : plural(peakUsers(board.groups, name, factors), 'user'));
  const button = (name: string, change: (current: GroupFactor) => number) => {
    const orders = commandsFor(change);
    return (
      <button type="button" disabled={!isEnabled || orders.length === 0} title={titleOf(orders)} onClick={() => send(orders)}>
        {name}
      </button>
    );
  };
  return (
    <div class="buttons">
      <SelectField class="choice" label="Load of" value={selectedGroup} onValue={setGroup}>
        <option value={ALL_GROUPS_CHOICE}>all groups ({loadText(ALL_GROUPS_CHOICE)})</option>
        {optionsOf(groupNames, (name) => `${displayText(name)} (${loadText(name)})`)}
      </SelectField>
      {isPaused(factors, selectedGroup) ? (
        button('Resume', ({ resumeFactor }) => resumeFactor)
      ) : (
        <>
          {button('−10 %', ({ factor }) => roundFactor(factor * (1 - SCALE_STEP)))}
          {button('+10 %', ({ factor }) => roundFactor(factor * (1 + SCALE_STEP)))}
          {button('Pause', () => 0)}
        </>
      )}
      <UsersField
        key={selectedGroup}
        current={peakUsers(board.groups, selectedGroup, factors)}
        max={plannedPeak * FACTOR_MAX}
        isEnabled={isEnabled && plannedPeak > 0}
        onUsers={(users) => send(commandsFor(() => factorForUsers(users, plannedPeak)))}
      />
    </div>
  );
}

const titleOf = (orders: readonly RunCommand[]): string =>
  orders
    .map((order) => (order.order === 'scale' ? displayText(shellJoin('quilt-swarm', 'scale', order.group, String(order.factor))) : ''))
    .join('\n');

interface UsersFieldProps {
  readonly current: number;
  readonly max: number;
  readonly isEnabled: boolean;
  readonly onUsers: (users: number) => void;
}

/** Sets the users at the peak of the load shape, as --users does. The browser explains a number that is out of range. */
function UsersField({ current, max, isEnabled, onUsers }: UsersFieldProps) {
  const [text, setText] = useState('');
  const canSubmit = isEnabled && text !== '';
  return (
    <form
      class="peak-users"
      onSubmit={(event) => {
        event.preventDefault();
        if (!canSubmit) return;
        onUsers(Number(text));
        setText('');
      }}
    >
      <InputField
        class="choice"
        label="Users at peak"
        type="number"
        min={0}
        max={max}
        placeholder={String(current)}
        value={text}
        onValue={setText}
      />
      <button type="submit" disabled={!canSubmit}>
        Set
      </button>
    </form>
  );
}
