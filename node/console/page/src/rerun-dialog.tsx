// The dialog that repeats a stored run. It shows the original command line and, for a launch, the current cost, and can
// open the run in Catapult for editing.

import { CostTable, LaunchProblems } from './catapult/cost-table.tsx';
import { ErrorNotice } from './components/components.tsx';
import { ConfirmDialog } from './components/confirm-dialog.tsx';
import { api } from './state/api.ts';
import { useLoaded } from './state/loaded.ts';
import { goTo } from './state/route.ts';
import { displayText } from './state/text.ts';

/** Opens Catapult with the form filled in from a stored run. */
export const openInCatapult = (path: string, id: string): void => goTo('catapult', ...path.split('/'), 'again', id);

interface RerunDialogProps {
  readonly id: string;
  /** Receives the cost that the user accepted, or null for a local run. */
  readonly onStart: (agreedUsd: number | null) => void;
  readonly onClose: () => void;
}

export function RerunDialog({ id, onStart, onClose }: RerunDialogProps) {
  const { value: view, error } = useLoaded(id, () => api.rerunView(id));
  // The form cannot open a scenario from another folder.
  const isInFolder = view?.problems.every(({ code }) => code !== 'QUILT_CONSOLE_PATH') === true;
  return (
    <ConfirmDialog
      title="Repeat this run?"
      confirmLabel={view?.cost == null ? 'Start the run' : 'Launch'}
      cancelLabel="Cancel"
      tone="primary"
      command={view === null ? null : `${view.command}${view.cost === null ? '' : ' --yes'}`}
      canConfirm={view !== null && view.problems.length === 0}
      onConfirm={() => onStart(view?.cost?.totalUsd ?? null)}
      onClose={onClose}
      extraButtons={
        view !== null &&
        isInFolder && (
          <button type="button" onClick={() => openInCatapult(view.request.path, id)}>
            Edit and run
          </button>
        )
      }
    >
      <p class="dim">{displayText(id)}</p>
      {view?.isChanged === true && (
        <p class="notice warn">{displayText(view.request.path)} has changed since that run. The current version will be used.</p>
      )}
      {view?.cost != null && <CostTable cost={view.cost} />}
      {view !== null && <LaunchProblems problems={view.problems} />}
      <ErrorNotice error={error} />
    </ConfirmDialog>
  );
}
