// The dialog that repeats a stored run. It shows the original command line and, for a launch, the current cost, and can
// open the run in Catapult for editing.

import { useEffect, useState } from 'preact/hooks';
import type { AgainView } from '../../protocol.ts';
import { api } from './api.ts';
import { Ask } from './ask.tsx';
import { CostTable, Refusals } from './cost-table.tsx';
import { Trouble } from './parts.tsx';
import { goTo } from './route.ts';
import { shown } from './text.ts';

/** Opens Catapult with the form filled in from a stored run. */
export const openFilled = (path: string, id: string): void => goTo('catapult', ...path.split('/'), 'again', id);

interface AgainInit {
  readonly id: string;
  /** Receives the cost that the user accepted, or null for a local run. */
  readonly onStart: (agreedUsd: number | null) => void;
  readonly onClose: () => void;
}

export function Again({ id, onStart, onClose }: AgainInit) {
  const [view, setView] = useState<AgainView | null>(null);
  const [error, setError] = useState<unknown>(null);
  useEffect(() => void api.again(id).then(setView, setError), [id]);
  // The form cannot open a scenario from another folder.
  const isOfHere = view?.problems.every(({ code }) => code !== 'QUILT_CONSOLE_PATH') === true;
  return (
    <Ask
      title="Repeat this run?"
      yes={view?.cost == null ? 'Start the run' : 'Launch'}
      no="Cancel"
      tone="primary"
      command={view === null ? null : `${view.command}${view.cost === null ? '' : ' --yes'}`}
      isPossible={view !== null && view.problems.length === 0}
      onYes={() => onStart(view?.cost?.totalUsd ?? null)}
      onClose={onClose}
      more={
        view !== null &&
        isOfHere && (
          <button type="button" onClick={() => openFilled(view.request.path, id)}>
            Open in Catapult
          </button>
        )
      }
    >
      <p class="dim">{shown(id)}</p>
      {view?.isChanged === true && (
        <p class="notice warn">{shown(view.request.path)} has changed since that run. The current version will be used.</p>
      )}
      {view?.cost != null && <CostTable cost={view.cost} />}
      {view !== null && <Refusals problems={view.problems} />}
      {error !== null && <Trouble error={error} />}
    </Ask>
  );
}
