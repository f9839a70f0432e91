// `npm run demo:outage`: simulates two zones on one machine, each a network namespace with the built-in target and a
// scout, plus a store that both targets depend on. It runs outage.yaml, shows the seed's output, and verifies that no
// firewall rule is left. Extra arguments are passed to the seed. It exits with the run's code, 1 if a rule was left, or
// 104 if it cannot run here.

import { existsSync, renameSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { err, out } from '../../../node/adapters/terminal.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { type LabHost, type LabNetwork, missingForNetwork, openNetwork } from '../network.ts';
import { type ScoutedSwarm, startScoutedSwarm } from '../scouted-swarm.ts';
import { kill, type SwarmHarness, sleep, until, withSwarmHarness } from '../swarm-harness.ts';

const STORE_PORT = '6379';
const POLL_MS = 200;
const IMPACT_TABLE = /\n.*IMPACT.*(\n.+)+/;

const siblingPath = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const log = (text: string): void => err(`demo: ${text}`);

async function startTarget(harness: SwarmHarness, host: LabHost, store: LabHost): Promise<void> {
  const listenFlags = ['--host', host.address, '--port', '8080', '--sip-port', '5060'];
  const target = harness.start(['target', ...listenFlags, '--store-host', store.address, '--store-port', STORE_PORT], host);
  await until('the target listens', () => target.text().includes('"ready"') || null, [target]);
}

/** Prints the seed's output until it exits, with the run folder's final path substituted. */
async function relayOutput({ seed, ticket, runFolder }: ScoutedSwarm, reportFolder: string): Promise<void> {
  let shownCount = 0;
  for (let isOver = false; !isOver;) {
    isOver = await Promise.race([seed.ended.then(() => true), sleep(POLL_MS).then(() => false)]);
    const lines = seed.text().split('\n').slice(shownCount, -1);
    shownCount += lines.length;
    for (const line of lines) if (line !== ticket) out(line.replace(runFolder, reportFolder));
  }
}

async function runDemo(harness: SwarmHarness, network: LabNetwork): Promise<number> {
  const a = await network.addHost();
  const b = await network.addHost();
  const store = harness.start([a.address, STORE_PORT], { entry: siblingPath('store.ts'), inside: a.inside });
  try {
    await Promise.all([startTarget(harness, a, a), startTarget(harness, b, a)]);
    log(`zone a (${a.address}) has a server and the store, zone b (${b.address}) a server; about a minute of calls`);
    const scouts = Object.entries({ a, b }).map(([zone, host]) => ({ on: host, labels: { host: `server-${zone}`, zone } }));
    const flags = [
      '--scenario',
      siblingPath('outage.yaml'),
      '-e',
      `a=${a.address}`,
      '-e',
      `b=${b.address}`,
      '--summary-mode',
      'full',
      ...process.argv.slice(2),
    ];
    const swarm = await startScoutedSwarm(harness, network.hub, scouts, flags);
    const reportFolder = `${harness.folder}-report`;
    await relayOutput(swarm, reportFolder);
    const exitCode = swarm.seed.exitCode();
    if (exitCode === null) return EXIT.stoppedByOperator;
    if (existsSync(swarm.runFolder)) renameSync(swarm.runFolder, reportFolder);
    const leftoverRules = [a, b].map((host) => host.run(['nft', 'list', 'tables'])).join('');
    log(leftoverRules === '' ? `no rule is left on either host; exit ${exitCode}` : `left behind: ${leftoverRules}`);
    // Repeat the impact table, because the rest of the summary has scrolled it off the screen.
    out(IMPACT_TABLE.exec(swarm.seed.text())?.[0] ?? '');
    return leftoverRules === '' ? exitCode : EXIT.internalFault;
  } finally {
    kill(store.pid);
  }
}

async function demo(): Promise<number> {
  const missing = missingForNetwork();
  if (missing !== '') {
    log(`this needs ${missing}`);
    return EXIT.badConfiguration;
  }
  const network = await openNetwork();
  try {
    return await withSwarmHarness((harness) => runDemo(harness, network));
  } catch (error) {
    log((error as Error).message);
    return EXIT.internalFault;
  } finally {
    network.close();
  }
}

process.exitCode = await demo();
