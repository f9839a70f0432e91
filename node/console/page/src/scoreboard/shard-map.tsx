// The shard ownership map: one cell per shard, colored by owner. Unowned shards are red, and shards that moved in the
// last minute are framed. The pointer or the arrow keys select a shard to show its group, owner and previous owner.

import { useEffect, useRef, useState } from 'preact/hooks';
import type { LiveState } from '../../../protocol.ts';
import { Card } from '../components/components.tsx';
import { observeAndRedraw } from '../components/redraw.ts';
import { displayCount, displayMs, displayText } from '../state/text.ts';
import { isDarkTheme, themeColor } from '../state/theme.ts';

const HEIGHT_MAX = 220;
/** Gives adjacent nodes very different hues. */
const GOLDEN_ANGLE = 137.508;

interface Grid {
  readonly perRow: number;
  readonly cell: number;
}

/** Returns the grid with the largest cells that fit. */
function gridOf(count: number, width: number): Grid {
  for (let cell = 18; cell > 3; cell--) {
    const perRow = Math.max(1, Math.floor(width / cell));
    if (Math.ceil(count / perRow) * cell <= HEIGHT_MAX) return { perRow, cell };
  }
  return { perRow: Math.max(1, Math.floor(width / 3)), cell: 3 };
}

/** A node that left after the run was sealed still counts as the owner. */
function isOwned({ nodes, board }: LiveState, owner: number): boolean {
  const state = nodes[owner]?.state;
  return state === 'live' || state === 'candidate' || (state === 'left' && board.phase === 'sealed');
}

function paint(canvas: HTMLCanvasElement, live: LiveState, width: number, selected: number | null): void {
  const { shards } = live;
  const { perRow, cell } = gridOf(shards.owners.length, width);
  const height = Math.max(cell, Math.ceil(shards.owners.length / perRow) * cell);
  const pixelRatio = devicePixelRatio;
  canvas.width = Math.round(width * pixelRatio);
  canvas.height = Math.round(height * pixelRatio);
  canvas.style.height = `${height}px`;
  const context = canvas.getContext('2d');
  if (context === null) return;
  context.scale(pixelRatio, pixelRatio);
  const gap = cell > 6 ? 2 : 1;
  const moved = new Set(shards.moved.map(({ shard }) => shard));
  const [saturation, lightness] = isDarkTheme() ? ['45%', '52%'] : ['52%', '58%'];
  shards.owners.forEach((owner, shard) => {
    context.fillStyle = isOwned(live, owner)
      ? `hsl(${((owner * GOLDEN_ANGLE) % 360).toFixed(1)} ${saturation} ${lightness})`
      : themeColor('bad');
    const x = (shard % perRow) * cell;
    const y = Math.floor(shard / perRow) * cell;
    context.fillRect(x, y, cell - gap, cell - gap);
    if (moved.has(shard)) paintMoved(context, x, y, cell - gap);
    if (shard !== selected) return;
    context.lineWidth = 2;
    context.strokeStyle = themeColor('text');
    context.strokeRect(x, y, cell - gap, cell - gap);
  });
}

/** Draws the color of move annotations inside a contrasting frame. */
function paintMoved(context: CanvasRenderingContext2D, x: number, y: number, size: number): void {
  const border = Math.max(1, Math.round(size / 6));
  context.fillStyle = themeColor('text');
  context.fillRect(x, y, size, size);
  context.fillStyle = themeColor('mark-move');
  context.fillRect(x + border, y + border, size - 2 * border, size - 2 * border);
}

function describeShard({ shards, nodes, board }: LiveState, shard: number): string {
  const owner = shards.owners[shard] ?? -1;
  const groupIndex = shards.groups[shard] ?? -1;
  const group = groupIndex < 0 ? 'meetings' : (board.groups[groupIndex]?.group ?? '?');
  const name = owner < 0 ? 'no owner' : (nodes[owner]?.name ?? '?');
  const move = shards.moved.find((entry) => entry.shard === shard);
  const moveText = move === undefined ? '' : ` · moved from ${displayText(nodes[move.from]?.name ?? '?')} ${displayMs(move.agoMs)} ago`;
  return `shard ${shard} · ${displayText(group)} · ${displayText(name)} · epoch ${shards.epochs[shard] ?? 0}${moveText}`;
}

export function ShardMapCard({ live }: { live: LiveState }) {
  const container = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const redrawer = useRef<ReturnType<typeof observeAndRedraw> | null>(null);
  const [selected, setSelected] = useState<number | null>(null);
  const latest = useRef({ live, chosen: selected });
  latest.current = { live, chosen: selected };
  useEffect(() => {
    const element = container.current;
    const canvasElement = canvas.current;
    if (element === null || canvasElement === null) return;
    redrawer.current = observeAndRedraw(element, {
      draw: (width) => paint(canvasElement, latest.current.live, width, latest.current.chosen),
    });
    return () => redrawer.current?.stop();
  }, []);
  redrawer.current?.requestRedraw();
  const count = live.shards.owners.length;
  const unowned = live.shards.owners.filter((owner) => !isOwned(live, owner)).length;
  const movedCount = live.shards.moved.length;
  const reclaimed = live.shards.epochs.filter((epoch) => epoch > 1).length;
  const perRow = (): number => gridOf(count, container.current?.clientWidth ?? 1).perRow;
  const onPointerMove = (event: PointerEvent): void => {
    const { perRow: columnCount, cell } = gridOf(count, container.current?.clientWidth ?? 1);
    const shard = Math.floor(event.offsetY / cell) * columnCount + Math.floor(event.offsetX / cell);
    setSelected(shard < count ? shard : null);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const steps: Readonly<Record<string, number>> = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -perRow(), ArrowDown: perRow() };
    const step = steps[event.key];
    if (step === undefined) return;
    event.preventDefault();
    setSelected(Math.max(0, Math.min(count - 1, (selected ?? -1) + step)));
  };
  return (
    <Card title={`Shards (${count})`} id="shards">
      <div
        class="shards"
        ref={container}
        tabIndex={0}
        role="group"
        aria-label="Shards by owner; use the arrow keys to select a shard"
        onKeyDown={onKeyDown}
        onBlur={() => setSelected(null)}
      >
        <canvas
          ref={canvas}
          onPointerDown={onPointerMove}
          onPointerMove={onPointerMove}
          // Lifting a finger also fires pointerleave, so keep the selection for touch input.
          onPointerLeave={(event) => event.pointerType !== 'touch' && setSelected(null)}
        />
      </div>
      <p class="told" aria-live="polite">
        {selected === null || selected >= count ? (
          <span class="dim">
            {unowned === 0 ? 'each color is one owner; all shards are owned' : `red: ${displayCount(unowned)} without a live owner`}
            {movedCount > 0 && `; framed: ${displayCount(movedCount)} that moved in the last minute`}
            {reclaimed > 0 && `; ${displayCount(reclaimed)} claimed more than once`}
          </span>
        ) : (
          describeShard(live, selected)
        )}
      </p>
    </Card>
  );
}
