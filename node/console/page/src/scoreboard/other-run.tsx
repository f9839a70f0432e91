// The notice that appears when two runs are active. The console follows the newest run in its folder, and the notice
// keeps users from confusing the two. Operators can switch between the runs; all users are notified of a switch.

import { ErrorNotice, UntrustedText } from '../components/components.tsx';
import { api } from '../state/api.ts';
import { useAction } from '../state/loaded.ts';
import { leaveRun, type PageModel } from '../state/model.ts';

export function OtherRun({ started, replacedRun, session }: Pick<PageModel, 'started' | 'replacedRun' | 'session'>) {
  const { run, error } = useAction();
  const otherRun = session?.canStart === true ? started?.beside : undefined;
  if (otherRun === undefined && replacedRun === null) return null;
  return (
    <div class="notice warn other-run" role="alert">
      {otherRun === undefined ? (
        <p>
          The page switched to another run. It previously showed <UntrustedText text={replacedRun?.scenario ?? ''} max={60} />, run{' '}
          <UntrustedText text={replacedRun?.runId ?? ''} max={24} />.
        </p>
      ) : (
        <p>
          {otherRun.isOwn
            ? 'This run was started elsewhere in the same folder. The run that this console started is still active:'
            : 'A newer run is active, started elsewhere in the same folder:'}{' '}
          <UntrustedText text={otherRun.run} max={60} />{' '}
          <button type="button" onClick={() => run(() => api.watch(otherRun.isOwn ? 'own' : 'newest').then(leaveRun))}>
            Show it
          </button>
        </p>
      )}
      <ErrorNotice error={error} />
    </div>
  );
}
