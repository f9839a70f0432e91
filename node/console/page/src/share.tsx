// The dialog that creates a read-only link to the open view on demand, says what the link grants, and shows the equivalent command.

import { useState } from 'preact/hooks';
import type { ShareRequest, ShareView } from '../../protocol.ts';
import { ErrorNotice } from './components/components.tsx';
import { ConfirmDialog } from './components/confirm-dialog.tsx';
import { api } from './state/api.ts';
import { after } from './state/browser.ts';
import { hashOf } from './state/route.ts';
import { shareRequestOf } from './state/sharing.ts';

function grantText({ runs, runId }: ShareRequest): string {
  if (runId !== undefined) return 'this run, live and after its end, and no other run';
  if (runs === undefined) return 'all runs, plans and reports of this console';
  return runs.length === 1 ? 'this run, and no other' : 'these two runs and their comparison, and no other run';
}

/** Makes the login page open this route. The code stays in the fragment, which no server receives. */
function linkTo(route: readonly string[], link: string): string {
  const view = hashOf(...route).slice('#/'.length);
  return link.replace('#', () => `?open=${view.replaceAll('%', '%25')}#`);
}

export function ShareButton({ route, watchedRunId }: { route: readonly string[]; watchedRunId: string | null }) {
  const [shareView, setShareView] = useState<ShareView | null>(null);
  const [error, setError] = useState<unknown>(null);
  /** The request of the open dialog, which stays the same if the console switches to another run. */
  const [request, setRequest] = useState<ShareRequest | null>(null);
  const open = (): void => {
    setShareView(null);
    setError(null);
    const requested = shareRequestOf(route, watchedRunId);
    setRequest(requested);
    api.share(requested).then((view) => setShareView({ ...view, link: linkTo(route, view.link) }), setError);
  };
  return (
    <>
      <button type="button" class="share" aria-label="Share, read only" title="Create a read-only link" onClick={open}>
        Share
      </button>
      {request !== null && (
        <ConfirmDialog
          title="Read-only link"
          confirmLabel="Copy the link"
          cancelLabel="Close"
          tone="primary"
          command={shareView?.command ?? null}
          canConfirm={shareView !== null}
          onConfirm={() => shareView !== null && void navigator.clipboard.writeText(shareView.link)}
          onClose={() => setRequest(null)}
        >
          <p>
            Anyone with this link can view <strong>{grantText(request)}</strong>. It cannot change anything, and can be used repeatedly for
            one week.
          </p>
          <ErrorNotice error={error} />
          {shareView !== null && <LinkField link={shareView.link} />}
          {shareView?.warning !== undefined && <p class="notice warn">{shareView.warning}</p>}
          <p class="dim">In a terminal:</p>
        </ConfirmDialog>
      )}
    </>
  );
}

/** Lets the user copy the link manually if the browser denies clipboard access. */
function LinkField({ link }: { link: string }) {
  return (
    <p>
      <input
        type="text"
        class="link-field"
        readOnly
        value={link}
        aria-label="Link"
        onFocus={(event) => event.currentTarget.select()}
        ref={(field) => {
          // Defer, because the dialog takes the focus when it opens in the same tick.
          if (field !== null) after(0, () => field.focus());
        }}
      />
    </p>
  );
}
