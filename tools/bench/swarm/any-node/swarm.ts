// Starts a seed and three load nodes in a network layout, with the flags that a user would pass: none for the network,
// except the public address of a seed behind NAT, which the seed cannot learn before it prints its ticket.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { LayoutHost, LayoutNetwork } from '../../../lab/network-layouts.ts';
import { type HarnessProcess, type SwarmHarness, ticketOf, until } from '../../../lab/swarm-harness.ts';

export interface Member {
  readonly host: LayoutHost;
  readonly folder: string;
  readonly process: HarnessProcess;
}

export interface TargetRequest {
  readonly atMs: number;
  readonly path: string;
}

export interface LabSwarm {
  readonly seed: Member;
  readonly loadNodes: readonly Member[];
  /** What the seed had printed when the target received the first request. */
  readonly textBeforeLoad: string;
  requests(): TargetRequest[];
}

/** With the seed, these make three voters and one node that does not vote. */
export const LOAD_NODES = 3;
export const USERS = 12;
export const TEARDOWN_PATH = '/teardown';
const TARGET_PORT = 9000;
const SEED_PORT = 4001;
const START_MS_MAX = 180_000;

const scenarioFor = (targetHost: string): string => `name: any-node
targets: { api: 'http://${targetHost}:${TARGET_PORT}' }
policies: { onCoordinatorLoss: reelect }
teardown: [{ url: '\${targets.api}${TEARDOWN_PATH}' }]
groups:
  users:
    type: http
    load: { endpoints: ${USERS}, shape: [{ step: 100%, for: 10m }] }
    behavior: { think: 500ms, requests: [{ name: page, url: '\${targets.api}/users/\${endpoint.id}' }] }
`;

function seedAddressFlags({ publicAddress, address, address6 }: LayoutHost): string[] {
  if (publicAddress === address || publicAddress === address6) return [];
  return ['--listen', `/ip4/0.0.0.0/tcp/${SEED_PORT}`, '--announce', `/ip4/${publicAddress}/tcp/${SEED_PORT}`];
}

/** Resolves once the load has begun. */
export async function startSwarm(harness: SwarmHarness, network: LayoutNetwork): Promise<LabSwarm> {
  const swarmFolder = mkdtempSync(join(harness.folder, 'swarm-'));
  const scenarioPath = join(swarmFolder, 'scenario.yaml');
  writeFileSync(scenarioPath, scenarioFor(network.routerUrlHost));
  const entry = fileURLToPath(new URL('target-main.ts', import.meta.url));
  const target = harness.start([String(TARGET_PORT)], { entry, inside: network.router.inside });
  const requests = (): TargetRequest[] =>
    Array.from(target.text().matchAll(/^([\d.]+) (\S+)\n/gm), ([, atMs, path = '']) => ({ atMs: Number(atMs), path }));

  const startMember = (host: LayoutHost, name: string, args: readonly string[]): Member => {
    const folder = join(swarmFolder, name);
    return { host, folder, process: harness.start([...args, '--data', folder], { inside: host.inside }) };
  };
  const seedFlags = ['--expect-nodes', String(LOAD_NODES), '--scenario', scenarioPath, ...seedAddressFlags(network.seed)];
  const seed = startMember(network.seed, 'seed', ['seed', ...seedFlags]);
  const ticket = await ticketOf(seed.process);
  const loadNodes = network.loadHosts.map((host, index) => startMember(host, `node${index}`, ['join', ticket, '--workers', '1']));

  const processes = [target, seed.process, ...loadNodes.map(({ process }) => process)];
  const textAtLoad = (): string | null => (requests().length > 0 ? seed.process.text() : null);
  const textBeforeLoad = await until('the load begins', textAtLoad, processes, START_MS_MAX, 10);
  return { seed, loadNodes, textBeforeLoad, requests };
}
