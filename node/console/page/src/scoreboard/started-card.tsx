// Shows the output of the process that the console started last, such as launch progress or the reason for a failure.
// The card stays after the run, because it reports resources that could not be cleaned up.

import { useState } from 'preact/hooks';
import type { StartedProcessView } from '../../../protocol.ts';
import { Card, Chip, CommandLine, ErrorNotice, type Tone, UntrustedText } from '../components/components.tsx';
import { ConfirmDialog } from '../components/confirm-dialog.tsx';
import { api } from '../state/api.ts';

/** The exit code of a run that the operator stopped. */
const EXIT_CODE_STOPPED = 105;

function stateOf({ isRunning, hasFailed, exitCode, verb }: StartedProcessView, isForming: boolean): readonly [Tone, string] {
  if (hasFailed && exitCode === EXIT_CODE_STOPPED) return ['calm', 'stopped'];
  if (hasFailed) return ['bad', exitCode === null ? 'ended without a run' : `ended without a run, exit ${exitCode}`];
  if (!isRunning) return exitCode === null ? ['warn', 'killed'] : ['calm', 'over'];
  if (verb === 'launch') return ['accent', 'in progress'];
  return ['accent', isForming ? 'forming' : 'running'];
}

interface StartedCardProps {
  readonly started: StartedProcessView;
  /** Whether the swarm is still forming. */
  readonly isForming: boolean;
  /** Whether to show a stop button, because no other part of the page has one. */
  readonly canStop: boolean;
  /** Whether the stop dialog is open. The parent must keep the card mounted meanwhile. */
  readonly isStopDialogOpen: boolean;
  readonly onStopDialog: (isOpen: boolean) => void;
}

export function StartedCard({ started, isForming, canStop, isStopDialogOpen, onStopDialog }: StartedCardProps) {
  const [stopCommand, setStopCommand] = useState<string | null>(null);
  const [error, setError] = useState<unknown>(null);
  const { verb, said, command, isRunning } = started;
  const [tone, state] = stateOf(started, isForming);
  const stop = (): void => void api.order({ order: 'interrupt' }).then(({ command: line }) => setStopCommand(line), setError);
  return (
    <Card title={verb === 'launch' ? 'Launch' : 'Started here'} id="started" aside={<Chip tone={tone}>{state}</Chip>}>
      {said.length > 0 && (
        <ol class="said scroll" tabIndex={0} aria-label="Process output, oldest first" aria-live="polite">
          {said.map((line, index) => (
            // Lines only scroll up.
            <li key={`${index} ${line}`}>
              <UntrustedText text={line} max={400} />
            </li>
          ))}
        </ol>
      )}
      <div class="buttons">
        <CommandLine command={command} />
        {canStop && isRunning && (
          <button type="button" class="danger" onClick={() => onStopDialog(true)}>
            Stop…
          </button>
        )}
      </div>
      <div aria-live="polite">{stopCommand !== null && <CommandLine command={stopCommand} />}</div>
      <ErrorNotice error={error} />
      {isStopDialogOpen && (
        <ConfirmDialog
          title="Stop this process?"
          confirmLabel="Stop"
          cancelLabel="Keep running"
          tone="danger solid"
          command={null}
          onConfirm={stop}
          onClose={() => onStopDialog(false)}
        >
          <p>
            {verb === 'launch'
              ? 'All resources created so far are terminated, and no run takes place.'
              : 'The nodes exit, and no run takes place.'}
          </p>
          <p class="dim">This equals Ctrl-C in its terminal. The equivalent command is shown afterwards.</p>
        </ConfirmDialog>
      )}
    </Card>
  );
}
