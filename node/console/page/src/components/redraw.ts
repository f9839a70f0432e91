// Schedules the redraw of a chart when its data, time range, theme or size changes. Drawing happens in the next frame,
// and only while the chart is visible.

import { inNextFrame } from '../state/browser.ts';
import { chartWindow } from '../state/model.ts';
import { onThemeChange } from '../state/theme.ts';

export interface Drawer {
  /** `widthPx` is the container width in CSS pixels. */
  draw(widthPx: number): void;
  /** Called when the theme changes. */
  onThemeChange?(): void;
}

export function observeAndRedraw(container: HTMLElement, drawer: Drawer): { ask(): void; stop(): void } {
  let isVisible = true;
  let width = container.clientWidth;
  const frame = inNextFrame(() => {
    if (width > 0) drawer.draw(width);
  });
  const ask = (): void => {
    if (isVisible) frame.ask();
  };
  const resizeObserver = new ResizeObserver(() => {
    if (container.clientWidth === width) return;
    width = container.clientWidth;
    ask();
  });
  const visibilityObserver = new IntersectionObserver((entries) => {
    isVisible = entries.at(-1)?.isIntersecting ?? true;
    ask();
  });
  resizeObserver.observe(container);
  visibilityObserver.observe(container);
  const stopWindow = chartWindow.listen(ask);
  const stopTheme = onThemeChange(() => {
    drawer.onThemeChange?.();
    ask();
  });
  ask();
  return {
    ask,
    stop() {
      frame.cancel();
      resizeObserver.disconnect();
      visibilityObserver.disconnect();
      stopWindow();
      stopTheme();
    },
  };
}
