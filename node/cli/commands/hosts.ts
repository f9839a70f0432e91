// `quilt-swarm hosts`: manages the operator's list of enrolled hosts, whose agents start a scout for each run.

import { Argument, Command } from 'commander';
import { loadOrMakeIdentity } from '../../adapters/identity.ts';
import { err, print } from '../../adapters/terminal.ts';
import { type HostClient, openHostClients } from '../../app/enrollment/host-client.ts';
import {
  addressArgument,
  type EnrolledHost,
  enrollmentFolder,
  lastingKeyPath,
  saveHost,
  selectHosts,
} from '../../app/enrollment/host-list.ts';
import { AGENT_PORT, parseAgentAddress } from '../../app/enrollment/protocol.ts';
import { finishWithProblems } from '../../app/finish.ts';
import type { Result } from '../../base/errors.ts';
import { labelsText } from '../../plan/fault-format.ts';
import { publicKeyArgument } from './agent.ts';

const ACTIONS = ['add', 'list', 'revoke', 'remove'] as const;
/** The agent responds to a revocation once its host is healed, which may include restarting a service. */
const REVOKE_MS_MAX = 120_000;

function succeeded(result: Result<unknown>): boolean {
  if (!result.ok) finishWithProblems(result.problems);
  return result.ok;
}

function add(folder: string, addresses: readonly string[], hostKey: string | undefined): void {
  const known = selectHosts(folder);
  if (!known.ok) return finishWithProblems(known.problems);
  const key = loadOrMakeIdentity(lastingKeyPath(folder));
  if (!key.ok) return finishWithProblems(key.problems);
  for (const address of addresses)
    if (!succeeded(saveHost(folder, address, hostKey ?? known.value.find((host) => host.address === address)?.key ?? null))) return;
  err(`added ${addresses.join(', ')}; your private key is ${lastingKeyPath(folder)}. Start the agent there:`);
  for (const port of new Set(addresses.map((address) => parseAgentAddress(address)?.port)))
    print(`quilt-swarm agent --operator ${key.value.nodeId} --allow scout.yaml${port === AGENT_PORT ? '' : ` --listen 0.0.0.0:${port}`}`);
}

async function list(clients: readonly HostClient[], operator: string): Promise<void> {
  print(`operator ${operator}`);
  const rows = clients.map(async (client) => {
    const status = await client.status();
    const key = `  key ${client.key ?? 'not known yet'}`;
    if (!status.ok)
      return [...status.problems.flatMap(({ message, hint }) => (hint === undefined ? message : [message, `  ${hint}`])), key];
    const { labels, commandLabels } = status.value;
    const fromCommands = commandLabels.map((name) => `, ${name} from a command`).join('');
    return [`host ${client.address}: ready, ${labelsText(labels)}${fromCommands}`, key];
  });
  for (const line of (await Promise.all(rows)).flat()) print(line);
}

async function revoke(folder: string, client: HostClient): Promise<void> {
  const response = await client.request({ type: 'revoke' }, { timeoutMs: REVOKE_MS_MAX });
  if (response.ok) {
    if (succeeded(saveHost(folder, client.address, undefined))) print(`host ${client.address} has revoked your key`);
  } else if (response.problems[0]?.code === 'QUILT_HOST_UNHEALED') finishWithProblems(response.problems, 'faultNotReverted');
  else {
    const hint = `use quilt-swarm agent revoke on that host, and quilt-swarm hosts remove ${client.address} here`;
    finishWithProblems(response.problems.map((problem) => ({ ...problem, hint })));
  }
}

function remove(folder: string, hosts: readonly EnrolledHost[]): void {
  for (const { address } of hosts)
    if (succeeded(saveHost(folder, address, undefined))) print(`removed ${address} from the list, without revoking your key there`);
}

async function hosts(action: (typeof ACTIONS)[number], addresses: readonly string[], flags: { key?: string }, cli: Command): Promise<void> {
  if (action !== 'list' && addresses.length === 0) cli.error(`error: ${action} needs the address of a host`);
  if (flags.key !== undefined && (action !== 'add' || addresses.length > 1)) cli.error('error: --key is for adding one host');
  const folder = enrollmentFolder();
  if (action === 'add') return add(folder, addresses, flags.key);
  const selected = selectHosts(folder, addresses.length === 0 ? undefined : addresses);
  if (!selected.ok) return finishWithProblems(selected.problems);
  if (action === 'remove') return remove(folder, selected.value);
  if (selected.value.length === 0) return print('no hosts are enrolled; add one with quilt-swarm hosts add ADDRESS');
  const opened = await openHostClients(folder, selected.value);
  if (!opened.ok) return finishWithProblems(opened.problems);
  const { clients, operator, close } = opened.value;
  await (action === 'list' ? list(clients, operator) : Promise.all(clients.map((client) => revoke(folder, client))));
  await close();
}

export function command(): Command {
  return new Command('hosts')
    .description('manage the enrolled hosts, which serve as scouts in your runs')
    .addArgument(
      new Argument('<action>', 'action to perform; remove only forgets a host, and revoke also ends your access').choices(ACTIONS),
    )
    .argument(
      '[addresses...]',
      `HOST or HOST:PORT of an agent (default port: ${AGENT_PORT})`,
      (text: string, all: readonly string[]) => [...all, addressArgument(text)],
      [],
    )
    .option('--key <key>', "for add, the host's public key (default: trust the key of the first connection)", publicKeyArgument)
    .action(hosts);
}
