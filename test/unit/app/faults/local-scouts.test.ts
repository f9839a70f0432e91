// Tests the scout and fault checks that `run` performs before it starts.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { resolveLocalScouts } from '../../../../node/app/faults/local-scouts.ts';
import { prepareRun } from '../../../../node/app/run/prepare-run.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-cast-'));
afterAll(() => rmSync(folder, { recursive: true }));

const LOAD = `name: cast
targets: { api: 'http://127.0.0.1:1' }
groups:
  one: { type: http, load: { endpoints: 1, shape: [{ ramp: 100%, over: 5m }] }, behavior: { requests: [{ url: 'http://127.0.0.1:1/' }] } }
`;
const ALLOWS_PAUSE = 'processes: { web: { comm: web } }\nallow: { faults: [pause], processes: all }';
const stall = (pick = 'one'): string => `faults: { stall: { at: 5s, for: 1s, pause: web, pick: ${pick} } }`;

function writeFixture(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

it.each([
  ['a fault without a scout', stall(), [], /one scout, but this run has none/],
  ['a fault that is not allowed', stall(), ['labels: { role: web }'], /only monitors/],
  ['too few scouts for pick', stall('2'), [ALLOWS_PAUSE], /2 scouts, but this run has 1/],
  ['fewer scouts than expected', 'scouts: 2', [ALLOWS_PAUSE], /waits for 2 scouts/],
  ['a duplicate name', '', ['labels: { host: a }', 'labels: { host: a }'], /already named a/],
  ['a label that conflicts with a series tag', '', ['labels: { group: a }'], /group conflicts with a metric tag/],
  ['two suitable scouts', stall('2'), [ALLOWS_PAUSE, ALLOWS_PAUSE], /^host0 host1$/],
])('%s', { timeout: 60_000 }, async (_, rest, files, expected) => {
  const file = writeFixture('cast.yaml', LOAD + rest);
  const prepared = await prepareRun(file, { variable: {}, tag: {} });
  if (!prepared.ok) throw new Error(JSON.stringify(prepared.problems));
  const scouts = await resolveLocalScouts(
    prepared.value,
    { nodes: 1, scout: files.map((text, index) => writeFixture(`host${index}.yaml`, text)) },
    file,
  );
  expect((scouts.ok ? scouts.value.map((host) => host.file.labels.host) : scouts.problems.map(({ message }) => message)).join(' ')).toMatch(
    expected,
  );
});
