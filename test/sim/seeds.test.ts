// Runs the whole-cluster simulator on every seed that ever failed (seeds.txt), and checks that a seed always gives the same run.

import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { drawOpenNetworkSpec, drawPlainSpec, drawSpec } from '../../tools/sim/generate/draw-spec.ts';
import { runSeed } from '../../tools/sim/run-seed.ts';
import { describeFailure } from '../../tools/sim/summary.ts';

const regressionSeeds = readFileSync(new URL('seeds.txt', import.meta.url), 'utf8')
  .split('\n')
  .map((line) => line.trim())
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => ({ seed: Number.parseInt(line, 10), cause: line.replace(/^\d+\s+/, '') }));

function outcomeOf(seed: number): string {
  // A seed that draws firewalls, operations or defects may have failed without them.
  const open = drawOpenNetworkSpec(seed);
  const specs = isDeepStrictEqual(drawSpec(seed), open) ? [open] : [open, drawSpec(seed)];
  if (open.nodes.some(({ defect }) => defect !== undefined))
    specs.push({ ...open, nodes: open.nodes.map(({ defect: _, ...node }) => node) });
  const [failure = null] = specs.flatMap((spec) => runSeed(seed, { spec }).failure ?? []);
  return failure === null ? 'clean' : describeFailure(failure, true);
}

describe('seeds', () => {
  it.each(regressionSeeds)('$seed is clean again ($cause)', ({ seed }) => {
    expect(seed).toBeGreaterThan(0);
    expect(outcomeOf(seed)).toBe('clean');
  });

  it('336 is also clean if the added witnesses do not vote (the run in which it failed)', () => {
    const spec = drawOpenNetworkSpec(336);
    const firstAdded = drawPlainSpec(336).nodes.length;
    const nodes = spec.nodes.map((node) => (node.index >= firstAdded ? { ...node, voter: false } : node));
    expect(runSeed(336, { spec: { ...spec, nodes } }).failure).toBeNull();
  });
});

describe('a seed', () => {
  it.each([3, 18, 46])('%i gives the same run twice', (seed) => {
    const lines: string[] = [];
    const secondLines: string[] = [];
    const first = runSeed(seed, { write: (line) => lines.push(line) });
    const second = runSeed(seed, { write: (line) => secondLines.push(line) });
    expect(lines.length).toBeGreaterThan(500);
    expect(secondLines).toEqual(lines);
    expect(second.traceHash).toBe(first.traceHash);
    // Tracing does not affect the run.
    expect(runSeed(seed).traceHash).toBe(first.traceHash);
  });

  it('gives a different run than the next seed', () => {
    expect(runSeed(3).traceHash).not.toBe(runSeed(4).traceHash);
  });
});
