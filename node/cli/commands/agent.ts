// `quilt-swarm agent`: keeps a host of the system under test available to the operators whose public keys it is given,
// and starts a scout for each of their runs. Its other actions list and revoke those keys, and print service files.

import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { runtimeLibraryPath } from '../../../bootstrap/bundle/libatomic.ts';
import { loadIdentity } from '../../adapters/identity.ts';
import { isPublicKey } from '../../adapters/mesh/agent-channel.ts';
import { err, out, print } from '../../adapters/terminal.ts';
import { Agent } from '../../app/enrollment/agent.ts';
import { defaultAgentFolder, isRevoked, readOperators, revokeOperator } from '../../app/enrollment/agent-folder.ts';
import { AGENT_PORT } from '../../app/enrollment/protocol.ts';
import { startScoutProcess } from '../../app/enrollment/scout-process.ts';
import { daemonSetManifest, systemdUnit } from '../../app/enrollment/service-files.ts';
import { entryPaths } from '../../app/entry-paths.ts';
import { journalFolder } from '../../app/faults/host-faults.ts';
import { openHostProxies } from '../../app/faults/host-proxies.ts';
import { type HostLabels, hostLabelsOf, readScoutHost, scoutHostLines } from '../../app/faults/scout-host.ts';
import { finishWithProblems, listenArgument, nameValue } from '../../app/finish.ts';
import { programVersion } from '../../app/program-version.ts';
import { onSignals } from '../../app/signals.ts';
import { systemClock } from '../../app/system-clock.ts';
import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { type ListenAddress, uriHost } from '../../base/host-port.ts';
import type { ScoutFile } from '../../faults/scout/scout-file.ts';
import type { Labels } from '../../plan/fault-types.ts';
import { healBeforeJoining } from './scout.ts';

interface Flags {
  readonly operator: readonly string[];
  readonly allow?: string;
  readonly label: Labels;
  readonly listen?: ListenAddress;
  readonly data?: string;
  readonly journal?: string;
  readonly image?: string;
}

const ACTIONS = ['serve', 'list', 'revoke', 'systemd', 'daemonset'] as const;

const pathArgs = (flag: string, path: string | undefined): string[] => (path === undefined ? [] : [flag, resolve(path)]);
const labelArgs = ({ label }: Flags): string[] => Object.entries(label).flatMap(([name, value]) => ['--label', `${name}=${value}`]);
const scoutArgs = (flags: Flags): string[] => [
  ...pathArgs('--allow', flags.allow),
  ...pathArgs('--journal', flags.journal),
  ...labelArgs(flags),
];
const accessArgs = ({ operator, listen }: Flags): string[] => [
  ...operator.flatMap((key) => ['--operator', key]),
  ...(listen === undefined ? [] : ['--listen', `${uriHost(listen.host)}:${listen.port}`]),
];

/** The details of an invalid file stay on the host, because they quote it. */
function currentLabels({ allow, label }: Flags, atStart: ScoutFile): Result<HostLabels> {
  const host = readScoutHost(allow, label);
  if (host.ok && !isDeepStrictEqual(host.value.proxies, atStart.proxies))
    return fail({ code: 'QUILT_HOST_SCOUT', message: 'has other proxies in its scout file than it runs', hint: 'restart its agent' });
  if (host.ok) return ok(hostLabelsOf(host.value));
  return fail({ code: 'QUILT_HOST_SCOUT', message: 'has an invalid scout file', hint: `run quilt-swarm doctor --scout ${allow} on it` });
}

async function serve(flags: Flags, folder: string): Promise<void> {
  // If a fault remains, each scout tries again and refuses to join, which tells the operator.
  await healBeforeJoining(flags.journal);
  const host = readScoutHost(flags.allow, flags.label);
  if (!host.ok) return finishWithProblems(host.problems);
  const { listen = { host: '0.0.0.0', port: AGENT_PORT } } = flags;
  const proxies = await openHostProxies(host.value, flags.journal ?? journalFolder(), err);
  if (!proxies.ok) return finishWithProblems(proxies.problems);
  const signaled = new Promise((resolve) => onSignals(resolve));
  const agent = new Agent({
    folder,
    listen,
    operators: flags.operator,
    clock: systemClock,
    log: err,
    version: programVersion,
    labels: () => currentLabels(flags, host.value),
    startScout: (start) => startScoutProcess(scoutArgs(flags), start, proxies.value, systemClock),
  });
  const started = await agent.start();
  if (!started.ok) return finishWithProblems(started.problems);
  for (const line of scoutHostLines(host.value)) err(line);
  err(`waiting for runs on ${uriHost(listen.host)}:${started.value.port}; the key of this host is ${started.value.hostKey}`);
  await signaled;
  const stopped = await agent.close();
  proxies.value.close();
  if (!stopped.ok) finishWithProblems(stopped.problems, 'faultNotReverted');
}

function list(folder: string): void {
  const operators = readOperators(folder);
  if (!operators.ok) return finishWithProblems(operators.problems);
  const key = loadIdentity(join(folder, 'host.key'));
  if (!key.ok) return finishWithProblems(key.problems);
  print(`host      ${key.value.nodeId}`);
  for (const operator of operators.value) print(`operator  ${operator}  ${isRevoked(folder, operator) ? 'revoked' : 'enrolled'}`);
}

function revoke(folder: string, keys: readonly string[]): void {
  const operators = readOperators(folder);
  if (!operators.ok) return finishWithProblems(operators.problems);
  const unknown = keys.find((key) => !operators.value.includes(key));
  if (unknown !== undefined)
    return finishWithProblems([
      { code: 'QUILT_AGENT_KEY', message: `${unknown} is not enrolled here`, hint: 'see quilt-swarm agent list' },
    ]);
  for (const key of keys) {
    const revoked = revokeOperator(folder, key);
    if (!revoked.ok) return finishWithProblems(revoked.problems);
    print(`revoked ${key}; if it has a run on this host, the agent now heals its faults and leaves it`);
  }
}

function printServiceFile(action: 'systemd' | 'daemonset', flags: Flags, cli: Command): void {
  const host = readScoutHost(flags.allow, flags.label);
  if (!host.ok) return finishWithProblems(host.problems);
  if (action === 'systemd') {
    const args = [...accessArgs(flags), ...scoutArgs(flags), ...pathArgs('--data', flags.data)];
    return out(systemdUnit([process.execPath, entryPaths().node], args, runtimeLibraryPath()));
  }
  if (flags.image === undefined) cli.error('error: daemonset needs --image, with an image built from bootstrap/Dockerfile');
  if ((flags.data ?? flags.journal ?? flags.label.host) !== undefined)
    cli.error('error: the DaemonSet sets --data, --journal and the label host itself');
  const text = decodeText(flags.allow === undefined ? new Uint8Array() : readFileSync(flags.allow), { file: flags.allow });
  if (!text.ok) return finishWithProblems(text.problems);
  out(daemonSetManifest(flags.image, [...accessArgs(flags), ...labelArgs(flags)], text.value));
}

async function agent(action: (typeof ACTIONS)[number], flags: Flags, cli: Command): Promise<void> {
  const folder = resolve(flags.data ?? defaultAgentFolder());
  if (action === 'list') return list(folder);
  if (flags.operator.length === 0)
    cli.error("error: --operator is required; quilt-swarm hosts add prints the key on the operator's machine");
  if (action === 'revoke') return revoke(folder, flags.operator);
  return action === 'serve' ? serve(flags, folder) : printServiceFile(action, flags, cli);
}

export function publicKeyArgument(text: string): string {
  if (!isPublicKey(text)) throw new InvalidArgumentError('Expected a public key, which starts with 12D3KooW.');
  return text;
}

export function command(): Command {
  return new Command('agent')
    .description("enroll this host: wait for an operator's runs, and start a scout for each")
    .addArgument(
      new Argument('[action]', 'serve runs, list or revoke operator keys, or print a systemd unit or a DaemonSet')
        .choices(ACTIONS)
        .default('serve'),
    )
    .addOption(
      new Option('--operator <key>', 'public key of an operator, as printed by quilt-swarm hosts add; repeatable')
        .argParser((text: string, keys: readonly string[]) => [...keys, publicKeyArgument(text)])
        .default([]),
    )
    .option('--allow <file>', 'scout.yaml that lists what to monitor and which faults are allowed (default: no faults)')
    .option('--label <name=value>', 'label this host for faults and thresholds; overrides scout.yaml; repeatable', nameValue, {})
    .option('--listen <address>', `HOST:PORT on which operators connect (default: 0.0.0.0:${AGENT_PORT})`, listenArgument)
    .option('--data <folder>', "folder for the host's key and the revoked keys (default for root: /var/lib/quilt-swarm/agent)")
    .option('--journal <folder>', 'folder that records active faults and how to undo them (default: as for scout)')
    .option('--image <name>', 'container image, for daemonset')
    .action(agent);
}
