import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

const moduleUrl = new URL('../../../../node/app/compose/young-generation.ts', import.meta.url).href;

// V8's flags apply to a whole process.
const script = `
import { getHeapSpaceStatistics } from 'node:v8';
import { limitYoungGeneration } from ${JSON.stringify(moduleUrl)};
let check;
const { promise, resolve } = Promise.withResolvers();
limitYoungGeneration({ after: (_, callback) => ((check = callback), () => (check = undefined)) }, promise);
const survivors = new Array(200_000);
function megabytesAfterAllocating() {
  for (let index = 0; index < 2_000_000; index++) {
    survivors[index % survivors.length] = { index };
    if (index % 5000 === 0) check?.();
  }
  return getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size / 2 ** 20;
}
const limited = megabytesAfterAllocating();
resolve();
await promise;
// V8 may have shrunk the young generation just before, and then needs more collections to double it three times.
const lifted = Math.max(megabytesAfterAllocating(), megabytesAfterAllocating(), megabytesAfterAllocating());
console.log(JSON.stringify([limited, lifted]));
`;

it('keeps the young generation from growing until the limit is lifted', () => {
  const args = ['--no-allocation-site-pretenuring', '--input-type=module', '--eval', script];
  const [limited, lifted] = JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }));
  expect(limited).toBeLessThanOrEqual(32);
  expect(lifted).toBeGreaterThan(32);
});

const threadScript = `
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { limitYoungGeneration } from ${JSON.stringify(moduleUrl)};
limitYoungGeneration({ after: () => () => {} }, new Promise(() => {}));
// This is the state in which the main thread has reached its limit.
setFlagsFromString('--semi-space-growth-factor=1');
const source = \`
import { getHeapSpaceStatistics } from 'node:v8';
const { space_used_size, space_available_size } = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
console.log(Math.round((space_used_size + space_available_size) / 2 ** 20));
\`;
new Worker(source, { eval: true, resourceLimits: { maxYoungGenerationSizeMb: 48 } });
`;

it('gives a later thread a semi-space of the full size, because it cannot grow', () => {
  const megabytes = execFileSync(process.execPath, ['--input-type=module', '--eval', threadScript], { encoding: 'utf8' });
  expect(Number(megabytes)).toBe(8);
});
