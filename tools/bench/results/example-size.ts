// Benchmark `example-size`: the size of examples.json, and the bytes that reach the coordinator, when everything fails on
// 10 and on 1,000 simulated nodes. Every node has a full sample of the largest examples, with random content that hardly
// compresses. Selection, transfer, validation and storage are the real code.

import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert } from '../../../node/base/assert.ts';
import { readExampleFiles } from '../../../node/runtime/examples/read-examples.ts';
import { RUN_FILES } from '../../../node/runtime/run-folder.ts';
import { EXAMPLE_BYTES_MAX, EXAMPLES_MAX, MEDIA_EXAMPLE_BYTES_MAX } from '../../../node/stats/examples/example-set.ts';
import type { Example } from '../../../node/stats/examples/example-types.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { createExampleSwarm, failedExample } from '../../sim/runtime/example-swarm.ts';

export const about = 'size of the examples of a run in which everything fails, at 1,000 simulated nodes against 10';

const CAUSES = 50;
const WITH_AUDIO = 10;
/** Room for the other fields of an example. */
const FIELD_BYTES = 500;
const LATE_UNIX_MS = 1_900_000_000_000;
const RUN_MS = 65_000;

const randomText = (length: number): string => randomBytes(length).toString('base64').slice(0, length);

function largestContent(index: number): Partial<Example> {
  // The sample is largest if the examples with audio are too late to take the places of others.
  if (index < WITH_AUDIO)
    return {
      startedAtUnixMs: LATE_UNIX_MS,
      audio: { atMs: 0, mediaType: 'audio/wav', base64: randomText(MEDIA_EXAMPLE_BYTES_MAX - FIELD_BYTES) },
    };
  return { events: [{ kind: 'state', protocol: 'http', atMs: 0, text: randomText(EXAMPLE_BYTES_MAX - FIELD_BYTES) }] };
}

async function measureMb(nodeCount: number): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-example-size-'));
  const swarm = createExampleSwarm(nodeCount, folder);
  try {
    const contents = Array.from({ length: EXAMPLES_MAX }, (_, index) => largestContent(index));
    const exampleOf = (content: Partial<Example>, index: number): Example =>
      failedExample(randomBytes(6).toString('hex'), `status-${500 + (index % CAUSES)}`, {
        ...content,
        atMs: randomBytes(2).readUInt16BE(),
      });
    for (const name of swarm.names) swarm.node(name).fromWorker(contents.map(exampleOf));
    await swarm.clock.advance(RUN_MS);
    await swarm.writeReport();
    const path = join(folder, 'n0', RUN_FILES.examples);
    assert(readExampleFiles([path]).examples.length === EXAMPLES_MAX && swarm.problems.length === 0, 'the sample is full and valid');
    const sizeMb = statSync(path).size / 1e6;
    const { bytes, requests } = swarm.toCoordinator;
    publish(`examples.json when everything fails on ${amount(nodeCount)} simulated nodes, with the largest examples`, amount(sizeMb, 'MB'));
    publish(
      `Sent to the coordinator by these ${amount(nodeCount)} nodes`,
      `${amount(bytes / 1e6, 'MB')} in ${amount(requests)} requests`,
      `The nodes hold ${amount(nodeCount * sizeMb, 'MB')}`,
    );
    return sizeMb;
  } finally {
    await swarm.close();
    rmSync(folder, { recursive: true });
  }
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const baseline = await measureMb(10);
  return { figure: await measureMb(quick ? 100 : 1000), unit: 'MB', baseline, reach: 5, better: 'lower' };
}
