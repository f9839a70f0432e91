// Makes scrollable regions keyboard accessible. A `.scroll` element that overflows becomes a named tab stop; one that
// does not overflow is skipped, so that small tables add no stops. The check runs when elements are added or removed
// and when the window is resized.

import { inNextFrame } from '../state/browser.ts';

/** An element with its own label manages its own focus and is left alone. */
const hasOwnLabel = (scroller: HTMLElement): boolean => scroller.hasAttribute('aria-label') && scroller.dataset.reach === undefined;

function nameOf(scroller: HTMLElement): string {
  const table = scroller.querySelector('table');
  const tableName = table?.getAttribute('aria-label') ?? table?.caption?.textContent ?? '';
  return tableName !== '' ? tableName : (scroller.closest('section, figure')?.querySelector('h2, h3')?.textContent ?? '');
}

function updateScrollers(root: HTMLElement): void {
  // Do all reads before any write, to avoid a layout for each element.
  const measurements = [...root.querySelectorAll<HTMLElement>('.scroll')]
    .filter((scroller) => !hasOwnLabel(scroller))
    .map((scroller) => ({
      scroller,
      isLarger: scroller.scrollWidth > scroller.clientWidth || scroller.scrollHeight > scroller.clientHeight,
      name: nameOf(scroller),
    }));
  for (const { scroller, isLarger: overflows, name } of measurements) {
    if (overflows) {
      Object.assign(scroller.dataset, { reach: '' });
      scroller.tabIndex = 0;
      scroller.setAttribute('role', 'group');
      scroller.setAttribute('aria-label', `${name.trim()}, scrollable`);
    } else if (scroller.dataset.reach !== undefined && scroller !== document.activeElement) {
      delete scroller.dataset.reach;
      for (const name of ['tabindex', 'role', 'aria-label']) scroller.removeAttribute(name);
    }
  }
}

/** Observes `root` for the lifetime of the page. */
export function keepScrollersFocusable(root: HTMLElement): void {
  const frame = inNextFrame(() => updateScrollers(root));
  new MutationObserver(frame.request).observe(root, { childList: true, subtree: true, attributeFilter: ['open'] });
  new ResizeObserver(frame.request).observe(root);
}
