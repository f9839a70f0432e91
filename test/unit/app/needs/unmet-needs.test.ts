// What a launch says about the needs of real scenario files, on each kind of machine.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../../bootstrap/cloud.ts';
import { printPlannedNeeds, unmetNeeds } from '../../../../node/app/launch/unmet-needs.ts';
import { hostsDefinedIn, scenarioNeeds } from '../../../../node/app/needs/scenario-needs.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-needs-'));
afterAll(() => rmSync(folder, { recursive: true }));

function write(files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { encoding: 'latin1', mode: 0o755 });
  }
}

function setVariable(name: string, value: string): void {
  process.env[name] = value;
  onTestFinished(() => void delete process.env[name]);
}

interface Place {
  readonly cloud?: string;
  readonly image?: string;
  /** The commands of each existing host. */
  readonly hosts?: Readonly<Record<string, readonly string[]>>;
}

async function needsOf(group: string) {
  const text = `name: a\nvariables: { PASSWORD: { default: 'abcd&efgh$IJKL', secret: true } }\ngroups:\n  a: { load: { endpoints: 1, shape: [{ step: 100%, for: 1s }] }, ${group} }\n`;
  const file = join(folder, 'a.yaml');
  const read = await readScenario({ text, file, folder, variables: {}, assumesPrograms: true });
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return scenarioNeeds(file, read.value, null);
}

async function warningsOf(group: string, { cloud = 'aws', image, hosts }: Place = {}): Promise<string> {
  const provider = { findCommands: hosts && (async () => new Map(Object.entries(hosts))) } as unknown as Cloud;
  const part = { cloud, request: { region: 'r', image: image ?? null } as CloudLaunchRequest };
  const { refusals, warnings } = await unmetNeeds(await needsOf(group), { cloudOf: () => provider }, [part]);
  expect(refusals).toEqual([]);
  return warnings.map(({ message, hint }) => `${message} (${hint})`).join('\n');
}

const BROWSER = "type: browser, behavior: { url: 'http://h.test/' }";
const exec = (command: string, more = ''): string => `type: exec, behavior: { command: [${command}], targets: ['h.test:1'], ${more} }`;
const sip = (media: string): string => `type: sip, behavior: { server: 'h.test:5060', call: 'sip:1@h.test', media: { ${media} } }`;
const NOTHING = /^$/;

write({
  'sim.mjs': '#!/usr/bin/env node\nconsole.log(process.env.TENANT, process.env.GIVEN, process.env.HOME);',
  'sim.py': '#!/usr/bin/env python3\n',
  'sim.sh': "#!/bin/sh\ncd /tmp\necho '$SINGLE' | awk '{print $NF}' | tr a b | jq .",
  'linux-sim': '\x7fELF\0',
  'mac-sim': '\xcf\xfa\xed\xfe\0',
  'join.py': 'import os, pages\nos.environ["SELENIUM_REMOTE_URL"], os.environ["QUILT_DATA_USER"]',
  'pages.py': 'import os\nos.getenv("TENANT")',
  'page.mjs': 'export default () => process.env.TENANT;',
});

it.each<[string, Place, RegExp]>([
  [BROWSER, {}, /^group a needs Chromium, which is missing on the default image of aws.*--image.*chromium-headless-shell/],
  [BROWSER, { image: 'ami-1' }, NOTHING],
  [`${BROWSER}, constraints: { vendor: ssh }`, {}, NOTHING],
  [BROWSER, { cloud: 'ssh', hosts: { lab1: ['chromium'], lab2: [] } }, /missing on lab2, so.*apt-get install chromium/],
  [`${BROWSER}, constraints: { name: lab1 }`, { cloud: 'ssh', hosts: { lab1: ['chromium'], lab2: [] } }, NOTHING],
  [
    "type: browser, behavior: { url: 'http://h.test/', script: ./page.mjs }",
    { image: 'i' },
    /TENANT \(page.mjs:1.*values\['vars.TENANT'\]/,
  ],
  [
    "type: browser, behavior: { url: 'http://h.test/', command: [python3, ./join.py] }",
    {},
    /^group a reads TENANT \(pages.py:2[^,]*, not set on this machine\) from.*Chromium.*chromedriver[^\n]*$/s,
  ],
  ["type: sipp, behavior: { server: 'h.test:5060', scenario: uac }", { cloud: 'k8s' }, /needs sipp.*sip-tester/],
  [sip('pictures: moving'), {}, /needs ffmpeg.*pictures would not be checked/],
  [sip(''), {}, NOTHING],
  [exec('./sim.mjs', 'environment: { GIVEN: a }'), {}, /^group a reads TENANT \([^)]*\) from.*environment: \{ TENANT: .*needs node,/s],
  [exec('python3, ./sim.py'), { cloud: 'k8s' }, NOTHING],
  [exec('./sim.py'), {}, NOTHING],
  [exec('./linux-sim'), {}, NOTHING],
  [exec('./mac-sim'), {}, /build of .\/mac-sim for macOS/],
  [exec('./mac-sim'), { cloud: 'local', hosts: { here: [] } }, NOTHING],
  [exec('./sim.sh'), {}, /^group a needs jq,[^\n]*$/],
  [exec("sh, -c, 'wrk -H $INLINE x'"), {}, /^group a reads INLINE \(its command.*\ngroup a needs wrk,[^\n]*$/],
  [exec('env, TENANT=1, ruby, ./pages.py'), {}, /^group a needs ruby,[^\n]*$/],
  [exec("sh, -c, '$1; $2'"), {}, /^group a starts a program whose name could not be checked[^\n]*$/],
  [exec('java'), {}, /needs java.*--with/],
])('%s on %j', async (group, place, expected) => {
  expect(await warningsOf(group, place)).toMatch(expected);
});

it.each<[string, string, RegExp]>([
  [BROWSER, 'aws', /^warning: .*needs Chromium, which is missing on the default image of aws.*--image/s],
  [exec("env, sh, -c, 'python3 -V'"), 'aws', NOTHING],
  [BROWSER, 'ssh', /^note: the nodes of group a need Chromium\n$/],
])('plans %s on %s', async (group, cloud, expected) => {
  const needs = await needsOf(group);
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  printPlannedNeeds(needs, [{ cloud, region: 'r', zones: [], machineTypes: [], count: 1, markets: [] }]);
  expect(stderr.mock.calls.map(([text]) => text).join('')).toMatch(expected);
});

it('takes the image and the variables of a pod from its template', async () => {
  write({ 'pod.yaml': 'spec: { containers: [{ name: node, image: own, env: [{ name: TENANT, value: a }, { name: GIVEN, value: b }] }] }' });
  setVariable('QUILT_K8S_POD_TEMPLATE', join(folder, 'pod.yaml'));
  expect(await warningsOf(exec('./sim.mjs'), { cloud: 'k8s' })).toBe('');
});

it("names what a script and its own modules read, but not what its options or packages read, and no variable's value", async () => {
  write({
    'node_modules/library/index.js': 'const env = process.env; exports.level = env.LIBRARY_LEVEL + process.env.LIBRARY_MODE;',
    'config.ts': "import { env } from 'node:process';\n\nexport const region: string | undefined = env.REGION;",
    'test.ts': `import { readFileSync } from 'node:fs';
import { level } from 'library';
import { region } from './config.ts';
export const options = { load: { endpoints: Number(process.env.USERS ?? 1) } };
export const setup = () => [process.env.TENANT, region, level];
export default () => [readFileSync('${join(folder, 'config.ts')}'), readFileSync('/proc/uptime')];`,
  });
  setVariable('TENANT', 'acme');
  const warnings = await warningsOf("type: script, behavior: { file: ./test.ts, baseUrl: 'http://h.test' }");
  expect(warnings).toContain('reads REGION (config.ts:3, not set on this machine), TENANT (test.ts:5, set on this machine) from');
  expect(warnings).toMatch(/user\.vars\.REGION.*-e REGION.*\n.*config\.ts at run time \(test.ts:6\)[^\n]*$/);
  expect(warnings).toContain("a value that only the script's options use needs no change");
  expect(warnings).not.toContain('acme');
});

it('names what a plug-in reads', async () => {
  write({ 'plugin.ts': `${readFileSync('scenarios/plugins/tcp-connect.ts', 'utf8')}\nconsole.log(process.env.TENANT);` });
  const warnings = await warningsOf("type: ./plugin.ts, behavior: { target: 'h.test:1' }");
  expect(warnings).toMatch(/reads TENANT \(plugin.ts:\d+.*give the plug-in an option/);
});

it('finds the targets that only a hosts file defines', () => {
  const hostsFile = '127.0.0.1 localhost\n10.0.0.5\tShop.test api.test # old.test\n';
  expect(hostsDefinedIn(hostsFile, ['localhost', 'shop.test', 'old.test', '10.0.0.5', 'shop.test'])).toEqual(['shop.test']);
});

it('prints no part of a secret in a command', async () => {
  const warnings = await warningsOf(exec("sh, -c, 'wrk --password ${vars.PASSWORD}'"));
  expect(warnings).toContain('needs wrk');
  expect(warnings).not.toMatch(/efgh|IJKL/);
});
