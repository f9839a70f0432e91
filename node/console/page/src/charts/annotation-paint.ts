// Draws annotations on charts and heat maps: a line for an instantaneous event and a band for a time span. Each kind
// has its own lane at the top, so that overlapping bands can be distinguished.

import type { NoteKind } from '../../../../results/measure/notes.ts';
import { type AnnotationKind, annotationKinds, isInstant } from '../state/annotations.ts';
import { chartWindow, currentAnnotations } from '../state/model.ts';
import { themeColor } from '../state/theme.ts';

export const toneByKind: Readonly<Record<AnnotationKind, string> & Partial<Record<NoteKind, string>>> = {
  election: 'mark-election',
  loss: 'bad',
  move: 'mark-move',
  fault: 'mark-fault',
  threshold: 'warn',
  scale: 'mark-order',
  leave: 'mark-leave',
};

/** Lines closer than this are merged, so that a burst of events does not cover the chart. */
const MIN_GAP_PX = 3;
const LANE_PX = 4;
/** A lower plot has no lanes, because they would cover its lines. */
const LANED_HEIGHT_MIN_PX = 100;

export interface PlotBox {
  readonly left: number;
  readonly top: number;
  readonly width: number;
  readonly height: number;
}

/** All coordinates are in device pixels. */
export function paintAnnotations(canvas: CanvasRenderingContext2D, box: PlotBox, fromMs: number, toMs: number, pixelRatio: number): void {
  const xOf = (ms: number): number => box.left + ((ms - fromMs) / (toMs - fromMs)) * box.width;
  const lastXByKind = new Map<AnnotationKind, number>();
  const annotations = currentAnnotations().filter(
    (annotation) => annotation.fromMs <= toMs && (annotation.toMs ?? chartWindow.lastMs) >= fromMs,
  );
  const lanes = annotationKinds.filter((kind) => annotations.some((annotation) => annotation.kind === kind));
  const hasLanes = box.height >= LANED_HEIGHT_MIN_PX * pixelRatio;
  canvas.save();
  canvas.beginPath();
  canvas.rect(box.left, box.top, box.width, box.height);
  canvas.clip();
  for (const annotation of annotations) {
    const { kind } = annotation;
    const x = Math.round(xOf(annotation.fromMs));
    const width = isInstant(annotation) ? 0 : xOf(annotation.toMs ?? chartWindow.lastMs) - x;
    const isThin = width < MIN_GAP_PX * pixelRatio;
    if (isThin && x - (lastXByKind.get(kind) ?? Number.NEGATIVE_INFINITY) < MIN_GAP_PX * pixelRatio) continue;
    lastXByKind.set(kind, x);
    canvas.fillStyle = themeColor(toneByKind[kind]);
    if (!isThin) {
      canvas.globalAlpha = 0.1;
      canvas.fillRect(x, box.top, width, box.height);
    }
    canvas.globalAlpha = hasLanes ? 0.6 : 1;
    canvas.fillRect(x, box.top, pixelRatio, box.height);
    canvas.globalAlpha = 1;
    if (!hasLanes) continue;
    const laneTop = box.top + lanes.indexOf(kind) * LANE_PX * pixelRatio;
    if (isThin) canvas.fillRect(x - 2 * pixelRatio, laneTop, 5 * pixelRatio, (LANE_PX - 1) * pixelRatio);
    else canvas.fillRect(x, laneTop, width, (LANE_PX - 1) * pixelRatio);
  }
  canvas.restore();
}
