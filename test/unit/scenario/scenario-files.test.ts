// Validates the shipped scenarios, the starters that `new` writes, and the committed JSON Schema against the endpoint
// types of this build.

import { existsSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { planFaults, readHosts } from '../../../node/app/plan/fault-plan.ts';
import { ok } from '../../../node/base/errors.ts';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import { NO_FILES } from '../../../node/scenario/endpoint-kind.ts';
import { editorSchema } from '../../../node/scenario/json-schema.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { STARTER_TYPES, starterText } from '../../../node/scenario/starter.ts';
import { derivedFilesIn } from '../../../tools/bench/shared/derived-files.ts';

const folder = fileURLToPath(new URL('../../../scenarios/', import.meta.url));
const endpointTypes = [...(await loadEndpointTypes()).values()];
const faultTypes = await loadFaultTypes();
const shipped = readdirSync(folder)
  .filter((name) => name.endsWith('.yaml'))
  .sort();
/** Mocks a machine on which every program is installed. */
const files = {
  ...NO_FILES,
  read: (path: string) => (existsSync(folder + path) ? ok(readFileSync(folder + path)) : NO_FILES.read(path)),
  fileExists: (path: string) => existsSync(folder + path),
  commandExists: () => true,
};

const derived = derivedFilesIn(mkdtempSync(join(tmpdir(), 'quilt-shipped-')));

const planOf = (text: string, name: string) => {
  const parsed = parseScenario(text, name, { endpointTypes, faultTypes, files, derived });
  if (!parsed.ok) throw new Error(renderProblems(parsed.problems));
  return makePlan(parsed.value);
};

describe('shipped scenarios', () => {
  it('include those that the README lists', () => {
    expect(shipped).toEqual(
      expect.arrayContaining([
        'bridge.yaml',
        'call-storm.yaml',
        'churn.yaml',
        'demo.yaml',
        'rush-hour.yaml',
        'smoke.yaml',
        'soak.yaml',
        'spike.yaml',
      ]),
    );
  });
  it.each(shipped)('%s validates, plans endpoints, and references its schema in the first line', (name) => {
    const text = readFileSync(`${folder}${name}`, 'utf8');
    expect(text.split('\n')[0]).toBe('# yaml-language-server: $schema=./scenario.schema.json');
    expect(planOf(text, name).endpointCount).toBeGreaterThan(0);
  });
  it.each(['outage-day.yaml', 'zone-loss.yaml'])('%s is allowed by the shipped scout files', async (file) => {
    const text = readFileSync(`${folder}${file}`, 'utf8');
    const parsed = parseScenario(text, file, { endpointTypes, faultTypes, files });
    const hosts = await readHosts(readdirSync(`${folder}scouts`).map((name) => `${folder}scouts/${name}`));
    const planned = parsed.ok && hosts.ok && (await planFaults(parsed.value.faultSchedule!, hosts.value, { text, file }));
    expect(planned).toMatchObject({ problems: [] });
  });
  it('demo takes about twenty seconds, smoke ten seconds', () => {
    const durationS = (name: string): number => planOf(readFileSync(`${folder}${name}`, 'utf8'), name).durationMs / 1000;
    expect([Math.round(durationS('demo.yaml') / 10) * 10, Math.round(durationS('smoke.yaml'))]).toEqual([20, 10]);
  });
});

it.each([...STARTER_TYPES])('the %s starter validates and plans', (type) => {
  expect(planOf(starterText('my-test', type), `${type}.yaml`).endpointCount).toBeGreaterThan(0);
});

describe('the JSON Schema for editors', () => {
  it('includes sections, groups, and the options of each endpoint type', () => {
    const schema = JSON.stringify(editorSchema(endpointTypes, faultTypes));
    for (const word of ['"onNodeLoss"', '"sawtooth"', '"delayAbortEval"', '"perMeeting"']) expect(schema).toContain(word);
    for (const { type } of endpointTypes) expect(schema).toContain(`"if":{"properties":{"type":{"const":"${type}"}}}`);
  });
});
