// A modal dialog that confirms an irreversible or costly action and shows the equivalent command. It is open while it
// is rendered; Escape cancels.

import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { CommandLine } from './components.tsx';

export interface ConfirmDialogProps {
  readonly title: string;
  readonly yes: string;
  readonly no: string;
  readonly tone: 'danger solid' | 'primary';
  /** The equivalent command line, or null if there is none. */
  readonly command: string | null;
  readonly isPossible?: boolean;
  readonly onYes: () => void;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  /** Additional buttons. */
  readonly more?: ComponentChildren;
}

export function ConfirmDialog({ title, yes, no, tone, command, isPossible = true, onYes, onClose, children, more }: ConfirmDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} aria-labelledby="ask-title" onClose={onClose}>
      <h2 id="ask-title">{title}</h2>
      {children}
      {command !== null && <CommandLine command={command} />}
      <div class="buttons end">
        <button type="button" onClick={() => dialog.current?.close()}>
          {no}
        </button>
        {more}
        <button
          type="button"
          class={tone}
          disabled={!isPossible}
          onClick={() => {
            // Close first, so that the focus returns to the previous element.
            dialog.current?.close();
            onYes();
          }}
        >
          {yes}
        </button>
      </div>
    </dialog>
  );
}
