// Schedules the redraw of a chart when its data, time range, theme or size changes. Drawing happens in the next frame,
// and only while the chart is visible.

import { inNextFrame } from '../state/browser.ts';
import { chartWindow } from '../state/model.ts';
import { onThemeChange } from '../state/theme.ts';

export interface CanvasPainter {
  /** `widthPx` is the container width in CSS pixels. */
  draw(widthPx: number): void;
  /** Called when the theme changes. */
  onThemeChange?(): void;
}

export function observeAndRedraw(container: HTMLElement, drawer: CanvasPainter): { requestRedraw(): void; stop(): void } {
  let isVisible = true;
  let width = container.clientWidth;
  const frame = inNextFrame(() => {
    if (width > 0) drawer.draw(width);
  });
  const requestRedraw = (): void => {
    if (isVisible) frame.request();
  };
  const resizeObserver = new ResizeObserver(() => {
    if (container.clientWidth === width) return;
    width = container.clientWidth;
    requestRedraw();
  });
  const visibilityObserver = new IntersectionObserver((entries) => {
    isVisible = entries.at(-1)?.isIntersecting ?? true;
    requestRedraw();
  });
  resizeObserver.observe(container);
  visibilityObserver.observe(container);
  const stopWindow = chartWindow.listen(requestRedraw);
  const stopTheme = onThemeChange(() => {
    drawer.onThemeChange?.();
    requestRedraw();
  });
  requestRedraw();
  return {
    requestRedraw,
    stop() {
      frame.cancel();
      resizeObserver.disconnect();
      visibilityObserver.disconnect();
      stopWindow();
      stopTheme();
    },
  };
}
