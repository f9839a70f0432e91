// Simulates how examples travel: real NodeExamples with a shared view of the swarm, a manual clock and a network in memory.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok } from '../../../node/base/errors.ts';
import type { NodeState } from '../../../node/core/state.ts';
import { NodeExamples } from '../../../node/runtime/examples/node-examples.ts';
import { wait } from '../../../node/runtime/runtime-clock.ts';
import type { Example } from '../../../node/stats/examples/example-types.ts';
import { createManualRuntimeClock } from './manual-runtime-clock.ts';

export const ONE_WAY_MS = 50;
const REPORT_MS = 2000;

export const failedExample = (id: string, cause: string, overrides: Partial<Example> = {}): Example => ({
  id,
  reason: { kind: 'error', side: 'target', cause, text: 'the request failed' },
  group: 'users',
  type: 'http',
  endpointIndex: 0,
  node: '',
  startedAtUnixMs: 1_800_000_000_000,
  atMs: 0,
  addresses: [],
  identifiers: [{ kind: 'requestId', value: `request-${id}` }],
  events: [],
  omittedEvents: 0,
  ...overrides,
});

/** The nodes are n0, n1 and so on. The first three vote, and n0 coordinates. */
export function createExampleSwarm(nodeCount: number, folder: string) {
  const clock = createManualRuntimeClock();
  const names = Array.from({ length: nodeCount }, (_, index) => `n${index}`);
  const members = names.map(
    (name) => [name, { role: 'load', incarnation: 1, capabilities: { labels: { name, region: 'west' } } }] as const,
  );
  const chain = { phase: 'running', roster: new Map(members), voters: new Set(names.slice(0, 3)), down: new Set<string>() };
  const facts = { byes: new Map(), hellos: new Map(members.map(([name, body]) => [name, { body }])) };
  const coordinator = { node: 'n0', term: 1 };
  const toCoordinator = { bytes: 0, requests: 0 };
  const problems: string[] = [];
  const nodes = new Map<string, NodeExamples>();
  const node = (name: string): NodeExamples => nodes.get(name)!;

  const request = async (from: string, to: string, bytes: Uint8Array) => {
    await wait(clock, ONE_WAY_MS);
    if (chain.down.has(from) || chain.down.has(to)) return fail();
    if (to === coordinator.node) {
      toCoordinator.bytes += bytes.length;
      toCoordinator.requests += 1;
    }
    const response = await node(to).respond(from, bytes);
    await wait(clock, ONE_WAY_MS);
    return ok(response);
  };

  const start = (self: string): NodeExamples => {
    const path = join(folder, self);
    mkdirSync(path, { recursive: true });
    const examples = new NodeExamples({
      state: { config: { self, ...chain.roster.get(self) }, chain, facts, coordinator } as unknown as NodeState,
      clock,
      mesh: { request: (to, _protocol, bytes) => request(self, to, bytes) },
      log: { warn: ({ error }) => problems.push(String(error)) },
      runFolder: { path },
      count: (name) => problems.push(name),
    });
    nodes.set(self, examples);
    return examples;
  };

  const writeReport = async () => {
    const named = node(coordinator.node).writeFinal();
    await clock.advance(REPORT_MS);
    return named;
  };

  const close = async (): Promise<void> => {
    chain.phase = 'sealed';
    await Promise.all(nodes.values().map((each) => each.close()));
  };

  for (const name of names) start(name);
  return { clock, names, chain, coordinator, toCoordinator, problems, node, start, writeReport, close };
}
