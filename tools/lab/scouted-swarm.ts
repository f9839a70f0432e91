// Starts a swarm with scouts in a lab network, with the commands that a user would type: a seed and one load node on
// the hub, and a scout on each host. The hosts share a disk and a host name, so each scout gets a separate journal and
// name.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { LabHost } from './network.ts';
import { type HarnessProcess, type SwarmHarness, ticketOf } from './swarm-harness.ts';

export interface LabScout {
  readonly on: LabHost;
  readonly labels: { readonly host: string; readonly [name: string]: string };
  /** Further keys of its scout.yaml. */
  readonly file?: object;
}

export interface ScoutedSwarm {
  readonly seed: HarnessProcess;
  readonly ticket: string;
  readonly others: readonly HarnessProcess[];
  readonly runFolder: string;
}

/** Only network faults are allowed, because the hosts share the machine's processes and disks. */
const ALLOW = {
  faults: ['bandwidth', 'blip', 'delay', 'dependency', 'dns', 'flap', 'loss', 'partition', 'port'],
  ports: 'all',
  peers: 'all',
  maxDuration: '1m',
  maxConcurrent: 2,
};

export async function startScoutedSwarm(
  harness: SwarmHarness,
  hub: LabHost,
  scouts: readonly LabScout[],
  seedFlags: readonly string[],
): Promise<ScoutedSwarm> {
  const pathOf = (name: string): string => join(harness.folder, name);
  const seed = harness.start(
    ['seed', '--listen', `/ip4/${hub.address}/tcp/0`, '--data', pathOf('seed'), '--join-within', '1m', ...seedFlags],
    hub,
  );
  const ticket = await ticketOf(seed);
  const others = [harness.start(['join', '--data', pathOf('load')], { ticket, inside: hub.inside })];
  for (const { on, labels, file } of scouts) {
    const data = pathOf(labels.host);
    writeFileSync(`${data}.yaml`, stringify({ labels, allow: ALLOW, ...file }));
    others.push(
      harness.start(['scout', '--allow', `${data}.yaml`, '--data', data, '--journal', `${data}-journal`], { ticket, inside: on.inside }),
    );
  }
  return { seed, ticket, others, runFolder: pathOf('seed/report') };
}
