// Follows docs/start/tutorial.md against a real Asterisk. The configuration, the commands and the expected output come from
// the page, and only the ports differ. Each test has a bridge of its own, so that they run side by side.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, type TestContext } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { shellJoin } from '../../../node/base/shell-quote.ts';
import type { Sizing } from '../../../node/results/explain/capacity/types.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { type AsteriskProcess, runAsterisk } from '../../../tools/lab/asterisk.ts';
import { freePort, isTcpPortListening } from '../../../tools/lab/ports.ts';
import { blocksOf } from '../../support/docs/docs.ts';
import { guide, read, root } from '../../support/docs/pages.ts';
import { needsAsterisk } from '../../support/peers/asterisk.ts';
import { expectFailed, expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const need = needsAsterisk();
const TIMEOUT_MS = 600_000;
const PAGE_PORTS = [5070, 8080, 18080];
/** An ordinary installation loads all of its modules. */
const MODULES = [
  'res_sorcery_memory res_sorcery_astdb res_pjsip res_pjsip_session res_pjsip_pubsub res_pjsip_sdp_rtp chan_pjsip',
  'res_pjsip_endpoint_identifier_anonymous app_confbridge bridge_softmix bridge_simple res_curl func_curl func_strings func_logic func_cut',
];

const blocks = blocksOf(read(guide('tutorial')));

function blockOf(heading: string, language: string, index = 0): string {
  const block = blocks.filter((each) => each.heading === heading && each.language === language)[index];
  if (block === undefined) throw new Error(`"${heading}" has no ${language} block number ${index + 1}`);
  return block.text;
}

/** Expects each line of a section's excerpt in the output. Measured values and times may differ, and "…" stands for the rest of a line. */
function expectExcerpt(heading: string, output: string): void {
  for (const line of blockOf(heading, 'text').split('\n').filter(Boolean)) {
    const pattern = line
      .replace(/ ?…$/, '')
      .replace(/[().]/g, '\\$&')
      .replace(/\+[\d,]+/g, '\\+[\\d,]+')
      .replace(/(?<!limit )\b[\d\\.]+ m?s\b/g, '[\\d.]+ m?s')
      .replace(/to \d\d:\d\d/, '(to 00:00|until the end)')
      .replace(/\d\d:\d\d/g, '\\d\\d:\\d\\d')
      .replace(/\d+ calls/, '\\d+ calls')
      .replace(/ +/g, '\\s+');
    expect(output).toMatch(new RegExp(pattern));
  }
}

/** `configuration` has a comment with the name of each file. */
async function startAsterisk(configuration: string, firstRtpPort: number): Promise<AsteriskProcess> {
  const sections = [...configuration.matchAll(/^; (\w+)\.conf.*\n([^;]*)/gm)];
  const { asterisk: options = [], ...files } = Object.fromEntries(sections.map(([, name, lines = '']) => [name, lines.split('\n')]));
  const rtp = ['[general]', `rtpstart=${firstRtpPort}`, `rtpend=${firstRtpPort + 999}`];
  return runAsterisk({ modules: MODULES, dialPlan: {}, h323: { port: await freePort() }, options, files: { ...files, rtp } });
}

/** Follows the two sections that prepare the test. Returns the reader's folder, and a function that runs commands in it. */
async function prepare({ onTestFinished }: TestContext, firstRtpPort: number, configuration = blockOf('Prepare Asterisk', 'ini')) {
  const harness = await createSwarmHarness();
  onTestFinished(() => harness.close());
  const ports = new Map<string, number>();
  for (const port of PAGE_PORTS) ports.set(String(port), await freePort());
  const withFreePorts = (source: string): string => source.replace(/\b\d{4,5}\b/g, (digits) => String(ports.get(digits) ?? digits));

  // This folder is laid out like a global installation.
  const prefix = join(harness.folder, 'global');
  for (const path of ['bin', 'lib/node_modules']) mkdirSync(join(prefix, path), { recursive: true });
  symlinkSync(root, join(prefix, 'lib/node_modules/quilt-swarm'));
  const program = shellJoin(process.execPath, join(harness.dist, 'quilt-swarm.mjs'));
  writeFileSync(join(prefix, 'bin/quilt-swarm'), `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
  const env = {
    ...process.env,
    ...harness.environment,
    PATH: [join(prefix, 'bin'), process.env.PATH].join(delimiter),
    npm_config_prefix: prefix,
    QUILT_JOURNAL: join(harness.folder, 'journal'),
  };
  async function shell(commands: string, cwd: string): Promise<{ code: number | null; output: string }> {
    const child = spawn('sh', ['-c', `exec 2>&1\n${withFreePorts(commands)}`], { cwd, env, stdio: ['ignore', 'pipe', 'ignore'] });
    const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'close')]);
    return { code, output };
  }

  const asterisk = await startAsterisk(withFreePorts(configuration), firstRtpPort);
  onTestFinished(asterisk.stop);
  const copied = await shell(`${blockOf('Prepare the test', 'sh')}pwd`, harness.folder);
  expect(copied.code, copied.output).toBe(0);
  const folder = copied.output.trim();
  expect(readFileSync(join(folder, 'scout.yaml'), 'utf8')).toBe(blockOf('Prepare the test', 'yaml'));
  for (const name of readdirSync(folder)) writeFileSync(join(folder, name), withFreePorts(readFileSync(join(folder, name), 'utf8')));
  void shell(blockOf('Prepare the test', 'sh', 1), folder);
  await until('the admission service listens', () => isTcpPortListening(ports.get('8080')!), TIMEOUT_MS);
  return { folder, latestRun: join(folder, 'runs', 'latest'), run: (commands: string) => shell(commands, folder) };
}

describe.skipIf(need.isMissing).concurrent(need.title('the tutorial'), { timeout: TIMEOUT_MS }, () => {
  it('sizes the bridge', async (context) => {
    const { latestRun, run } = await prepare(context, 12_000);
    const { code, output } = await run(blockOf('Size the bridge', 'sh'));
    const { steps }: Sizing = JSON.parse(readFileSync(join(latestRun, 'size.json'), 'utf8'));
    const { nodes }: Summary = JSON.parse(readSummaryText(latestRun));
    expect(
      nodes.filter(({ started }) => (started ?? 0) > 0),
      output,
    ).toHaveLength(2);

    // A busy machine can leave some steps undecided, but must not change the outcome of one.
    const decided = steps.filter(({ outcome }) => outcome !== 'generator');
    const expected = decided.map(({ load }) => (load <= 4 ? { outcome: 'held' } : { outcome: 'broke', causes: ['status-503'] }));
    expect(decided, output).toMatchObject(expected);
    expect(decided, output).not.toEqual([]);
    if (decided.length < steps.length) {
      expect([EXIT.pass, EXIT.generatorOverloaded], output).toContain(code);
      return;
    }
    expect(code, output).toBe(EXIT.pass);
    expectExcerpt('Size the bridge', output);
  });

  it('has calls that are long enough to fail a bridge that mutes every third caller', async (context) => {
    const muting = blockOf('Prepare Asterisk', 'ini')
      .replace('ConfBridge(${EXTEN},,tutorial)', 'ConfBridge(${EXTEN},,${IF($[${CUT(UNIQUEID,.,2)} % 3 = 0]?muted:tutorial)})')
      .replace('quiet=yes', 'quiet=yes\n[muted]\ntype=user\nquiet=yes\nstartmuted=yes');
    const { latestRun, run } = await prepare(context, 14_000, muting);
    const { code, output } = await run('quilt-swarm run meetings.yaml --scout scout.yaml');
    const summary = readSummaryText(latestRun);
    expect(JSON.parse(summary).errors.causes, output).toContainEqual(expect.objectContaining({ cause: 'speaker-missing' }));
    expectFailed(code, summary, 'stream-lost', output);
  });

  it('saves a baseline, breaks the dependency, names the cause, and compares the runs', async (context) => {
    const { folder, latestRun, run } = await prepare(context, 13_000);
    const [runCommand = '', saveCommand = ''] = blockOf('Save a baseline', 'sh').split('\n');
    const healthy = await run(runCommand);
    expectPassed(healthy.code, readSummaryText(latestRun), healthy.output);
    if (healthy.code === EXIT.pass) expectExcerpt('Save a baseline', healthy.output);
    // A tainted run is saved only on request.
    const saved = await run(healthy.code === EXIT.pass ? saveCommand : `${saveCommand} --force`);
    expect(saved).toMatchObject({ code: 0, output: expect.stringContaining('saved healthy') });

    appendFileSync(join(folder, 'meetings.yaml'), blockOf('Break the dependency', 'yaml'));
    const broken = await run(blockOf('Break the dependency', 'sh'));
    expectFailed(broken.code, readSummaryText(latestRun), 'threshold-failed', broken.output);
    if (broken.code === EXIT.thresholdFailed) expectExcerpt('Read the cause', broken.output);
    // The columns of the impact are the connections that were hit, the first effect and the dropped calls.
    expect(broken.output).toMatch(/slow-admission .* [1-9]\d* connections +(\S+ s +)?0 of \d+/);
    const heardPercent = Number(/phones +\d+ of \d+ +([\d.]+) %/.exec(broken.output)?.[1]);
    expect(heardPercent, broken.output).toBeGreaterThan(90);
    expect(broken.output).toMatch(/\nReport: .*report\.html\n$/);

    const compared = await run(blockOf('Compare with the baseline', 'sh'));
    expect(compared.code, compared.output).toBe(EXIT.pass);
    expect(compared.output).toMatch(/INVITE p95 +[\d.]+ ms +[1-4]\.\d+ s /);
    // A comparison with a tainted run draws no conclusion.
    const isTainted = [healthy.code, broken.code].includes(EXIT.generatorOverloaded);
    if (!isTainted) expectExcerpt('Compare with the baseline', compared.output);
  });
});
