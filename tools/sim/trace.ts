// Records a simulation in two forms. A hash over all steps is always computed, to verify that a seed is deterministic.
// On request, a transcript has one line per step ("time node event -> effects"). A failing seed is run again to produce
// the transcript, so passing runs do not pay for it.

import { hashString, mix32 } from '../../node/base/rng.ts';
import type { Effects, NodeEvent } from '../../node/core/events.ts';
import { describeEffects, describeEvent } from './describe.ts';
import type { SimNode } from './world.ts';

export interface Trace {
  hash: number;
  readonly isOn: boolean;
  readonly lines: string[];
  step(trueMs: number, node: SimNode, event: NodeEvent, effects: Effects): void;
  /** Records an event outside the nodes, such as a fault, a heal, or the start or end of load. */
  note(trueMs: number, text: string): void;
}

const typeHashes = new Map<string, number>();
function typeHash(type: string): number {
  const cached = typeHashes.get(type);
  if (cached !== undefined) return cached;
  const hash = hashString(type);
  typeHashes.set(type, hash);
  return hash;
}

const formatTime = (trueMs: number): string => (trueMs / 1000).toFixed(3).padStart(9);

function effectsHash(effects: Effects): number {
  let hash = effects.persist.length;
  hash = hash * 31 + effects.keep.length;
  hash = hash * 31 + effects.send.length;
  hash = hash * 31 + effects.publish.length;
  hash = hash * 31 + effects.start.length;
  hash = hash * 31 + effects.stop.length;
  return hash * 31 + effects.report.length;
}

/** `write` receives each line as it is produced (--trace). `keep` is the number of recent lines to retain. */
export function createTrace(options: { readonly keep: number; readonly write?: (line: string) => void }): Trace {
  const lines: string[] = [];
  const isOn = options.keep > 0 || options.write !== undefined;
  const add = (line: string): void => {
    options.write?.(line);
    lines.push(line);
    if (lines.length > options.keep * 2) lines.splice(0, lines.length - options.keep);
  };
  return {
    hash: 0,
    isOn,
    lines,
    step(trueMs, node, event, effects) {
      this.hash = mix32(this.hash ^ Math.imul(Math.round(trueMs * 1000), 31) ^ (node.index << 20) ^ typeHash(event.type));
      this.hash = mix32(this.hash ^ effectsHash(effects));
      if (!isOn) return;
      const effectsText = describeEffects(effects);
      if (event.type === 'tick' && effectsText === '') return;
      add(`${formatTime(trueMs)} ${node.id} ${describeEvent(event)}${effectsText === '' ? '' : ` -> ${effectsText}`}`);
    },
    note(trueMs, text) {
      if (isOn) add(`${formatTime(trueMs)} ** ${text}`);
    },
  };
}
