// The machines of "A first fault on a second host" in the manual, with its files and commands. The operator and the
// Redis host are network namespaces, and the operator's firewall drops every inbound connection. Only addresses and
// durations differ from the page.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type LabHost, openNetwork } from '../../../tools/lab/network.ts';
import { expectFailed, expectPassed, readSummaryText } from '../results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../swarm/swarm-harness.ts';
import { until } from '../until.ts';

const page = readFileSync(new URL('../../../docs/faults/scouts.md', import.meta.url), 'utf8');
const section = page.split('\n## ').find((text) => text.startsWith('A first fault on a second host')) ?? '';
const blocks = (language: string): string[] =>
  [...section.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs'))].map(([, text]) => text!);
const [scoutFile = '', scenario = ''] = blocks('yaml');
export const [FIRST_FAULT = [], [REVOKE = ''] = []] = blocks('sh').map((block) => block.trim().split('\n'));
export const [ADD = '', ENROLL = '', RUN = ''] = FIRST_FAULT;

function startOn(machine: LabHost, command: string, harness: SwarmHarness) {
  const cwd = join(harness.folder, machine.address);
  const own = { XDG_STATE_HOME: cwd, QUILT_JOURNAL: join(cwd, 'journal'), PATH: `${harness.folder}:${process.env.PATH}` };
  const child = spawn('env', [...machine.inside, 'sh', '-c', `exec ${command}`], {
    cwd,
    env: { ...process.env, ...harness.environment, ...own },
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const ended = once(child, 'close').then(([code]) => code);
  const printed = (text: string, times = 1) =>
    until(`${command} prints ${text}`, () => output.split(text).length > times, SWARM_TIMEOUT_MS).catch((error) =>
      expect.fail(`${error}\n${output}`),
    );
  async function expectExit(code: number, expected: RegExp): Promise<void> {
    expect(await ended, output).toBe(code);
    expect(output).toMatch(expected);
  }
  /** For a run, which a busy machine may taint. It must pass, unless `failure` is the code of a reason that it must have. */
  async function expectVerdict(expected: RegExp, failure?: string): Promise<void> {
    const code = await ended;
    const json = readSummaryText(join(cwd, 'runs', 'latest'));
    if (failure === undefined) expectPassed(code, json, output);
    else expectFailed(code, json, failure, output);
    expect(output).toMatch(expected);
  }
  return { child, printed, output: () => output, ended, expectExit, expectVerdict };
}

export type LabCommand = ReturnType<typeof startOn>;
export type EnrollmentLab = Awaited<ReturnType<typeof openEnrollmentLab>>;

export async function openEnrollmentLab(editScoutFile = (text: string): string => text) {
  const [harness, network] = await Promise.all([createSwarmHarness(), openNetwork()]);
  const [operator, host] = [await network.addHost(), await network.addHost()];
  const folderOf = (machine: LabHost): string => join(harness.folder, machine.address);
  operator.run(['nft', 'table inet laptop { chain input { type filter hook input priority 0; iifname eth0 tcp flags == syn drop; }; }']);
  for (const machine of [operator, host]) mkdirSync(folderOf(machine));
  const program = `#!/bin/sh\nexec '${process.execPath}' '${join(harness.dist, 'quilt-swarm.mjs')}' "$@"\n`;
  writeFileSync(join(harness.folder, 'quilt-swarm'), program, { mode: 0o755 });
  // The namespaces share the machine's processes, among which a real Redis must not be paused.
  const name = `store-${process.pid}`;
  writeFileSync(join(folderOf(host), 'scout.yaml'), editScoutFile(scoutFile.replace('redis-server', name)));
  const server = `process.title = '${name}'; http.createServer((_, response) => response.end('[]')).listen(8080, () => console.log('up'))`;
  const store = startOn(host, `'${process.execPath}' -e "${server}"`, harness);
  await store.printed('up');
  let key = '';

  /** Runs a line of the page on the machine that its comment names. */
  function start(line: string, machine = line.includes('# on the Redis host') ? host : operator): LabCommand {
    // Root's default folder is outside the test's.
    const command = line
      .replace('10.0.0.20', host.address)
      .replace(/12D3KooW\w+/, key)
      .replace(/^quilt-swarm agent/, '$& --data agent');
    return startOn(machine, command, harness);
  }

  return {
    operator,
    host,
    operatorFolder: folderOf(operator),
    start,
    /** Runs the first command, and returns the operator's key, which `start` then puts into the second. */
    async add(): Promise<string> {
      const added = start(ADD);
      await added.expectExit(0, /quilt-swarm agent --operator \w+ --allow scout.yaml\n/);
      key = /--operator (\w+)/.exec(added.output())?.[1] ?? '';
      return key;
    },
    writeScenario(holdS: number, fault = 'for: 1s, pause: store'): void {
      const text = scenario
        .replace('10.0.0.10', host.address)
        .replace('over: 5s }, { hold: 55s', `over: 1s }, { hold: ${holdS}s`)
        .replace('at: 20s, for: 5s, pause: store', `at: 3s, ${fault}`);
      writeFileSync(join(folderOf(operator), 'redis.yaml'), `${text}steadyWindow: 2s\n`);
    },
    isStorePaused: (): boolean => /\) T /.test(readFileSync(`/proc/${store.child.pid}/stat`, 'utf8')),
    async close(): Promise<void> {
      await harness.close();
      network.close();
    },
  };
}
