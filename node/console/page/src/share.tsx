// The dialog that creates a read-only link on demand and shows the equivalent command.

import { useState } from 'preact/hooks';
import type { ShareView } from '../../protocol.ts';
import { ErrorNotice } from './components/components.tsx';
import { ConfirmDialog } from './components/confirm-dialog.tsx';
import { api } from './state/api.ts';
import { after } from './state/browser.ts';

export function ShareButton() {
  const [shareView, setShareView] = useState<ShareView | null>(null);
  const [error, setError] = useState<unknown>(null);
  const [isOpen, setOpen] = useState(false);
  const open = (): void => {
    setShareView(null);
    setError(null);
    setOpen(true);
    api.share().then(setShareView, setError);
  };
  return (
    <>
      <button type="button" class="share" aria-label="Share, read only" title="Create a read-only link" onClick={open}>
        Share
      </button>
      {isOpen && (
        <ConfirmDialog
          title="Read-only link"
          confirmLabel="Copy the link"
          cancelLabel="Close"
          tone="primary"
          command={shareView?.command ?? null}
          canConfirm={shareView !== null}
          onConfirm={() => shareView !== null && void navigator.clipboard.writeText(shareView.link)}
          onClose={() => setOpen(false)}
        >
          <p>Anyone with this link can view runs, plans and reports, but cannot change anything. It can be used repeatedly for one week.</p>
          {error !== null && <ErrorNotice error={error} />}
          {shareView !== null && <LinkField link={shareView.link} />}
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
