// Focus management for a panel: it receives the focus when opened, Escape closes it, and the focus then returns. An
// open dialog or completion list takes Escape first.

import { useEffect, useRef } from 'preact/hooks';

/** `id` is the panel's element ID. A change of `subject` counts as opening a new panel. */
export function usePanel(id: string, subject: string, onClose: () => void): void {
  const close = useRef(onClose);
  close.current = onClose;
  useEffect(() => {
    const previousFocus = document.activeElement;
    const panel = document.getElementById(id);
    if (panel !== null) {
      panel.tabIndex = -1;
      panel.focus({ preventScroll: true });
      panel.scrollIntoView({ block: 'nearest' });
    }
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.key !== 'Escape' || event.defaultPrevented || document.querySelector('dialog[open]') !== null) return;
      close.current();
    };
    addEventListener('keydown', onKeyDown);
    return () => {
      removeEventListener('keydown', onKeyDown);
      const isInside = panel?.contains(document.activeElement) === true || document.activeElement === document.body;
      if (isInside && previousFocus instanceof HTMLElement && previousFocus.isConnected) previousFocus.focus();
    };
  }, [id, subject]);
}
