// A modal dialog that confirms an irreversible or costly action and shows the equivalent command. It is open while it
// is rendered; Escape cancels.

import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { CommandLine } from './components.tsx';

export interface ConfirmDialogProps {
  readonly title: string;
  readonly confirmLabel: string;
  readonly cancelLabel: string;
  readonly tone: 'danger solid' | 'primary';
  /** The equivalent command line, or null if there is none. */
  readonly command: string | null;
  readonly canConfirm?: boolean;
  readonly onConfirm: () => void;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  /** Additional buttons. */
  readonly extraButtons?: ComponentChildren;
}

export function ConfirmDialog({
  title,
  confirmLabel,
  cancelLabel,
  tone,
  command,
  canConfirm = true,
  onConfirm,
  onClose,
  children,
  extraButtons,
}: ConfirmDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} aria-labelledby="ask-title" onClose={onClose}>
      <h2 id="ask-title">{title}</h2>
      {children}
      {command !== null && <CommandLine command={command} />}
      <div class="buttons end">
        <button type="button" onClick={() => dialog.current?.close()}>
          {cancelLabel}
        </button>
        {extraButtons}
        <button
          type="button"
          class={tone}
          disabled={!canConfirm}
          onClick={() => {
            // Close first, so that the focus returns to the previous element.
            dialog.current?.close();
            onConfirm();
          }}
        >
          {confirmLabel}
        </button>
      </div>
    </dialog>
  );
}
