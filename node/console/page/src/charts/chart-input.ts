// Pan and zoom input for charts. Dragging and horizontal scrolling pan, and Ctrl with the wheel zooms. A focused chart
// also accepts the arrow keys, plus, minus, Home and End.

import { chartWindow } from '../state/model.ts';

const PAN_FRACTION = 0.1;
const ZOOM_FACTOR = 0.7;

const spanMs = (): number => chartWindow.range.toMs - chartWindow.range.fromMs;

export function onChartKey(event: KeyboardEvent): void {
  const { key, ctrlKey, metaKey } = event;
  if (ctrlKey || metaKey) return;
  if (key === 'ArrowLeft') chartWindow.pan(-spanMs() * PAN_FRACTION);
  else if (key === 'ArrowRight') chartWindow.pan(spanMs() * PAN_FRACTION);
  else if (key === '+' || key === '=') chartWindow.zoom(ZOOM_FACTOR, 0.5);
  else if (key === '-') chartWindow.zoom(1 / ZOOM_FACTOR, 0.5);
  else if (key === 'Home') chartWindow.show(null);
  else if (key === 'End') chartWindow.follow();
  else return;
  event.preventDefault();
}

/** Adds pointer and wheel listeners to the plot area, and returns a function that removes them. */
export function listenToPointer(area: HTMLElement): () => void {
  let lastX: number | null = null;
  const onPointerDown = (event: PointerEvent): void => {
    if (event.button !== 0) return;
    lastX = event.clientX;
    chartWindow.isDragging = true;
    area.setPointerCapture(event.pointerId);
  };
  const onPointerMove = (event: PointerEvent): void => {
    if (lastX === null) return;
    chartWindow.pan(((lastX - event.clientX) / Math.max(1, area.clientWidth)) * spanMs());
    lastX = event.clientX;
  };
  const onPointerUp = (): void => {
    lastX = null;
    chartWindow.endDrag();
  };
  const onWheel = (event: WheelEvent): void => {
    if (!event.ctrlKey && Math.abs(event.deltaX) <= Math.abs(event.deltaY)) return;
    event.preventDefault();
    if (event.ctrlKey) chartWindow.zoom(event.deltaY > 0 ? 1 / ZOOM_FACTOR : ZOOM_FACTOR, event.offsetX / Math.max(1, area.clientWidth));
    else chartWindow.pan((event.deltaX / Math.max(1, area.clientWidth)) * spanMs());
  };
  const listening = new AbortController();
  const { signal } = listening;
  area.addEventListener('pointerdown', onPointerDown, { signal });
  area.addEventListener('pointermove', onPointerMove, { signal });
  area.addEventListener('pointerup', onPointerUp, { signal });
  area.addEventListener('pointercancel', onPointerUp, { signal });
  area.addEventListener('wheel', onWheel, { signal, passive: false });
  return () => listening.abort();
}
