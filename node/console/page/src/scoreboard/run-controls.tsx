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
import { displayText, formatCount } from '../state/text.ts';
import { BreakButton } from './break-form.tsx';
import { ALL_GROUPS_CHOICE, factorsAfterCommand, isPaused, scaleCommands, selectedFactor } from './scaling.ts';

const STEP = 0.1;

type RunCommand = Exclude<CommandRequest, { order: 'interrupt' }>;
type Stop = Extract<RunCommand, { order: 'stop' }>;

interface StopChoice {
  readonly name: string;
  readonly request: Stop;
  /** A preview. The response has the full command line. */
  readonly command: string;
  readonly question: string;
}

const stops: readonly StopChoice[] = [
  {
    name: 'Drain and stop',
    request: { order: 'stop', mode: 'drain' },
    command: 'quilt-swarm stop',
    question: 'Virtual users leave gracefully, the last metrics are collected, and the run ends. It cannot be resumed.',
  },
  {
    name: 'Stop now',
    request: { order: 'stop', mode: 'now' },
    command: 'quilt-swarm stop --now',
    question: 'Virtual users are disconnected immediately, and the run ends. It cannot be resumed.',
  },
];

/** Updates the factors optimistically, so that a second click before the next state builds on the first. */
function applyOptimistically(order: RunCommand): void {
  const { live } = currentModel();
  if (live !== null && order.order === 'scale') updateModel({ live: { ...live, factors: factorsAfterCommand(live.factors, order) } });
}

/** Sends commands to a run in sequence, and keeps their equivalent command lines. */
export function useRunCommands(runId: string) {
  const [done, setDone] = useState<readonly string[]>([]);
  const [error, setError] = useState<unknown>(null);
  const [isBusy, setBusy] = useState(false);
  const send = async (orders: readonly RunCommand[]): Promise<void> => {
    setBusy(true);
    setError(null);
    const commands: string[] = [];
    try {
      for (const order of orders) {
        commands.push((await api.order({ ...order, runId })).command);
        setDone([...commands]);
        applyOptimistically(order);
      }
    } catch (problem) {
      setError(problem);
    }
    setBusy(false);
  };
  return { done, error, isBusy, give: send };
}

export function RunControls({ live, runId }: { live: LiveState; runId: string }) {
  const [confirming, setConfirming] = useState<StopChoice | null>(null);
  const { done, error, isBusy, give: send } = useRunCommands(runId);
  const { board } = live;
  const canStop = board.phase !== 'sealed' && board.phase !== 'draining';
  return (
    <section class="card steer" aria-label="Run controls">
      <ScaleControls live={live} isPossible={board.phase === 'running' && !isBusy} give={send} />
      <div class="buttons">
        <BreakButton isPossible={board.phase === 'running' && !isBusy} onBreak={(request) => void send([{ order: 'break', ...request }])} />
        {stops.map((stop) => (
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
        {done.length === 0 ? (
          <span class="dim">The equivalent command appears here</span>
        ) : (
          done.map((command) => <CommandLine key={command} command={command} />)
        )}
      </div>
      {error !== null && <ErrorNotice error={error} />}
      {confirming !== null && (
        <ConfirmDialog
          title={`${confirming.name}?`}
          yes={confirming.name}
          no="Keep running"
          tone="danger solid"
          command={confirming.command}
          onYes={() => void send([confirming.request])}
          onClose={() => setConfirming(null)}
        >
          <p>{confirming.question}</p>
        </ConfirmDialog>
      )}
    </section>
  );
}

const times = (factor: number | null): string => (factor === null ? 'mixed' : factor === 0 ? 'paused' : `×${formatCount(factor)}`);

interface ScaleControlsProps {
  readonly live: LiveState;
  readonly isPossible: boolean;
  readonly give: (orders: readonly RunCommand[]) => Promise<void>;
}

function ScaleControls({ live: { factors }, isPossible, give: send }: ScaleControlsProps) {
  const [group, setGroup] = useState(ALL_GROUPS_CHOICE);
  // The selected group may not exist in a new run.
  const chosen = factors.some((each) => each.group === group) ? group : ALL_GROUPS_CHOICE;
  const to = (change: (now: GroupFactor) => number) => scaleCommands(factors, chosen, change);
  const button = (name: string, orders: readonly RunCommand[]) => (
    <button type="button" disabled={!isPossible || orders.length === 0} title={titleOf(orders)} onClick={() => void send(orders)}>
      {name}
    </button>
  );
  return (
    <div class="buttons">
      <label class="choice">
        Load of
        <select value={chosen} onChange={(event) => setGroup(event.currentTarget.value)}>
          <option value={ALL_GROUPS_CHOICE}>all groups ({times(selectedFactor(factors, ALL_GROUPS_CHOICE))})</option>
          {factors.map(({ group: name, factor }) => (
            <option key={name} value={name}>
              {displayText(name)} ({times(factor)})
            </option>
          ))}
        </select>
      </label>
      {isPaused(factors, chosen) ? (
        button(
          'Resume',
          to(({ resumeFactor }) => resumeFactor),
        )
      ) : (
        <>
          {button(
            '−10 %',
            to(({ factor }) => factor * (1 - STEP)),
          )}
          {button(
            '+10 %',
            to(({ factor }) => factor * (1 + STEP)),
          )}
          {button(
            'Pause',
            to(() => 0),
          )}
        </>
      )}
      <FactorField
        key={chosen}
        now={selectedFactor(factors, chosen)}
        isPossible={isPossible}
        onFactor={(factor) => void send(to(() => factor))}
      />
    </div>
  );
}

const titleOf = (orders: readonly RunCommand[]): string =>
  orders
    .map((order) => (order.order === 'scale' ? displayText(shellJoin('quilt-swarm', 'scale', order.group, String(order.factor))) : ''))
    .join('\n');

/** A field for an arbitrary factor. The typed value is kept until it is submitted. */
function FactorField({ now, isPossible, onFactor }: { now: number | null; isPossible: boolean; onFactor: (factor: number) => void }) {
  const [text, setText] = useState('');
  const factor = Number(text);
  const isGood = text.trim() !== '' && factor >= 0 && factor <= FACTOR_MAX;
  return (
    <form
      class="factor"
      onSubmit={(event) => {
        event.preventDefault();
        if (!isGood || !isPossible) return;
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
          placeholder={now === null ? '' : String(now)}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      <button type="submit" disabled={!isPossible || !isGood}>
        Set
      </button>
    </form>
  );
}
