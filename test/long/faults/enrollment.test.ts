// Follows "A first fault on a second host" in the manual, with its files and commands. The operator and the Redis host
// are network namespaces, and the operator's firewall drops every inbound connection. Only addresses and durations
// differ from the page.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type LabHost, type LabNetwork, openNetwork } from '../../../tools/lab/network.ts';
import { needsNetworkHarness } from '../../support/faults/network-harness.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const page = readFileSync(new URL('../../../docs/scouts.md', import.meta.url), 'utf8');
const section = page.split('\n## ').find((text) => text.startsWith('A first fault on a second host')) ?? '';
const blocks = (language: string): string[] =>
  [...section.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs'))].map(([, text]) => text!);
const [scoutFile = '', scenario = ''] = blocks('yaml');
const [firstFault = [], [revocation = ''] = []] = blocks('sh').map((block) => block.trim().split('\n'));
const [add = '', enroll = '', run = ''] = firstFault;

let harness: SwarmHarness;
let network: LabNetwork;
let operator: LabHost;
let host: LabHost;
let key = '';
let agent: ReturnType<typeof start>;
let store: ReturnType<typeof start>;

const folderOf = (machine: LabHost): string => join(harness.folder, machine.address);

/** Runs a line of the page on the machine that its comment names. */
function start(line: string, machine = line.includes('# on the Redis host') ? host : operator) {
  const cwd = folderOf(machine);
  const own = { XDG_STATE_HOME: cwd, QUILT_JOURNAL: join(cwd, 'journal'), PATH: `${harness.folder}:${process.env.PATH}` };
  // Root's default folder is outside the test's.
  const command = line
    .replace('10.0.0.20', host.address)
    .replace(/12D3KooW\w+/, key)
    .replace(/^quilt-swarm agent/, '$& --data agent');
  const child = spawn('env', [...machine.inside, 'sh', '-c', `exec ${command}`], {
    cwd,
    env: { ...process.env, ...harness.environment, ...own },
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const printed = (text: string, times = 1) =>
    until(`${line} prints ${text}`, () => output.split(text).length > times, SWARM_TIMEOUT_MS).catch((error) =>
      expect.fail(`${error}\n${output}`),
    );
  return { child, printed, output: () => output, ended: once(child, 'close').then(([code]) => code) };
}

async function expectExit(command: ReturnType<typeof start>, code: number, expected: RegExp): Promise<void> {
  expect(await command.ended, `${command.output()}\n${agent?.output()}`).toBe(code);
  expect(command.output()).toMatch(expected);
}

function writeScenario(holdS: number, fault = 'for: 1s, pause: store'): void {
  const text = scenario
    .replace('10.0.0.10', host.address)
    .replace('over: 5s }, { hold: 55s', `over: 1s }, { hold: ${holdS}s`)
    .replace('at: 20s, for: 5s, pause: store', `at: 6s, ${fault}`);
  writeFileSync(join(folderOf(operator), 'redis.yaml'), text);
}

const isStorePaused = (): boolean => /\) T /.test(readFileSync(`/proc/${store.child.pid}/stat`, 'utf8'));
const untilStoreIs = (isPaused: boolean) => until(`paused is ${isPaused}`, () => isStorePaused() === isPaused, SWARM_TIMEOUT_MS);

const need = needsNetworkHarness();

describe.skipIf(need.isMissing)(need.title('an enrolled host'), { timeout: SWARM_TIMEOUT_MS * 2 }, () => {
  beforeAll(async () => {
    [harness, network] = await Promise.all([createSwarmHarness(), openNetwork()]);
    operator = await network.addHost();
    host = await network.addHost();
    operator.run(['nft', 'table inet laptop { chain input { type filter hook input priority 0; iifname eth0 tcp flags == syn drop; }; }']);
    for (const machine of [operator, host]) mkdirSync(folderOf(machine));
    const program = `#!/bin/sh\nexec '${process.execPath}' '${join(harness.dist, 'quilt-swarm.mjs')}' "$@"\n`;
    writeFileSync(join(harness.folder, 'quilt-swarm'), program, { mode: 0o755 });
    // The namespaces share the machine's processes, among which a real Redis must not be paused.
    const name = `store-${process.pid}`;
    const allowed = scoutFile.replace('redis-server', name).replace('[pause]', '[pause, partition], peers: all, ports: all');
    writeFileSync(join(folderOf(host), 'scout.yaml'), `${allowed}proxies: { api: { listen: 18080, upstream: '127.0.0.1:8080' } }`);
    const server = `process.title = '${name}'; http.createServer((_, response) => response.end('[]')).listen(8080, () => console.log('up'))`;
    store = start(`'${process.execPath}' -e "${server}"`, host);
    await store.printed('up');
  }, SWARM_TIMEOUT_MS * 2);
  afterAll(async () => {
    await harness.close();
    network.close();
  });

  it('gets its first fault after three commands, and serves the next run too', async () => {
    expect(firstFault).toHaveLength(3);
    writeScenario(16);
    const added = start(add);
    await expectExit(added, 0, /quilt-swarm agent --operator \w+ --allow scout.yaml\n/);
    key = /--operator (\w+)/.exec(added.output())?.[1] ?? '';
    agent = start(enroll);
    for (const count of [1, 2]) {
      await expectExit(start(run), 0, /redis-paused/);
      await agent.printed('redis-paused: healed', count);
      const throughProxy = "fetch('http://127.0.0.1:18080').then(({ status }) => console.log(status))";
      expect(host.run([process.execPath, '-e', throughProxy])).toMatch(/200/);
    }
    const keyPath = join(folderOf(operator), 'quilt-swarm/enrollment/private.key');
    expect(statSync(keyPath).mode & 0o777).toBe(0o600);
    const secret = readFileSync(keyPath, 'utf8').split('\n')[1] ?? '';
    const files = readdirSync(join(folderOf(operator), 'runs'), { recursive: true, withFileTypes: true }).filter((each) => each.isFile());
    expect(files.filter((file) => readFileSync(join(file.parentPath, file.name)).includes(secret))).toEqual([]);
  });

  it('stays in the run during a partition from the operator', async () => {
    writeScenario(34, `for: 18s, partition: { from: [${operator.address}] }`);
    const running = start(run);
    await running.ended;
    await agent.printed('redis-paused: healed', 3);
    expect(running.output()).not.toMatch(/stopped responding|cannot be reached|lost/);
    expect(agent.output()).not.toMatch(/lease/);
  });

  it('is healed when its agent is killed, and returns to the run', async () => {
    writeScenario(120, 'for: 100s, pause: store');
    const running = start(run);
    await untilStoreIs(true);
    await expectExit(start(run), 104, /is serving another run/);
    agent.child.kill('SIGKILL');
    await untilStoreIs(false);
    await agent.ended;
    agent = start(enroll);
    await Promise.all([running.printed('is back'), agent.printed('connected to swarm')]);
    running.child.kill('SIGINT');
    await running.ended;
    expect(running.output()).not.toMatch(/NOT HEALED|unconfirmed/);
  });

  it('is healed by a revocation during a run, and refuses later runs', async () => {
    writeScenario(120, 'for: 100s, pause: store');
    const running = start(run);
    await untilStoreIs(true);
    await expectExit(start(revocation), 0, /has revoked your key/);
    expect(isStorePaused()).toBe(false);
    running.child.kill('SIGINT');
    await running.ended;
    expect(running.output()).not.toMatch(/NOT HEALED|unconfirmed/);
    await expectExit(start(run), 104, /but this run has none/);
    await expectExit(start(add), 0, /added/);
    await expectExit(start(run), 104, /does not accept this operator key/);
    await expectExit(start('quilt-swarm agent list', host), 0, new RegExp(`${key} +revoked`));
    agent.child.kill('SIGTERM');
    expect(await agent.ended).toBe(0);
  });
});
