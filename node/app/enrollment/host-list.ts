// The operator's side of enrollment: a lasting key, and the list of hosts, in the user's state folder. The list has one
// host per line, with its address and its public key, like SSH's known_hosts. The lasting key only opens connections
// to agents. Every run still has an operator key of its own.

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { stateFolder } from '../state-folder.ts';
import { agentAddressText, parseAgentAddress } from './protocol.ts';

export interface EnrolledHost {
  readonly address: string;
  /** Null until the first connection, unless it was given when the host was added. */
  readonly key: string | null;
}

export const enrollmentFolder = (): string => join(stateFolder() ?? '.quilt', 'enrollment');
export const lastingKeyPath = (folder: string): string => join(folder, 'private.key');

export function addressArgument(text: string): string {
  const address = parseAgentAddress(text);
  if (address === null) throw new InvalidArgumentError('Expected HOST or HOST:PORT.');
  return agentAddressText(address);
}

export interface HostsFlag {
  readonly hosts?: readonly string[] | undefined;
}

export const hostsOption = (): Option =>
  new Option(
    '--hosts <addresses>',
    'enrolled hosts that must take part, separated by commas, or none (default: all, if the scenario needs scouts)',
  ).argParser((text) => (text === 'none' ? [] : text.split(',').map(addressArgument)));

export function readHostList(folder: string): Result<EnrolledHost[]> {
  const file = join(folder, 'hosts');
  try {
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
    const rows = lines.map((line) => line.trim().split(/\s+/)).filter(([address]) => address !== '');
    return ok(rows.map(([address = '', key = null]) => ({ address: addressArgument(address), key })));
  } catch (error) {
    return fail({ code: 'QUILT_FILE', file, message: (error as Error).message, hint: "each line holds a host's address and its key" });
  }
}

/** Adds or replaces the entry of a host, or with `undefined` removes it. */
export function saveHost(folder: string, address: string, key: EnrolledHost['key'] | undefined): Result<null> {
  const hosts = readHostList(folder);
  if (!hosts.ok) return hosts;
  const file = join(folder, 'hosts');
  const changed = [...hosts.value.filter((host) => host.address !== address), ...(key === undefined ? [] : [{ address, key }])];
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(`${file}.${process.pid}`, changed.map((host) => `${`${host.address} ${host.key ?? ''}`.trim()}\n`).join(''));
    renameSync(`${file}.${process.pid}`, file);
    return ok(null);
  } catch (error) {
    return fail({ code: 'QUILT_FILE', file, message: `cannot be written: ${(error as Error).message}` });
  }
}

/** Returns the hosts with these addresses, or all of them. */
export function selectHosts(folder: string, addresses?: readonly string[]): Result<EnrolledHost[]> {
  const hosts = readHostList(folder);
  if (!hosts.ok || addresses === undefined) return hosts;
  const problems = addresses
    .filter((address) => hosts.value.every((host) => host.address !== address))
    .map(
      (address): Problem => ({
        code: 'QUILT_HOST_UNKNOWN',
        message: `host ${address} is not enrolled`,
        hint: 'see quilt-swarm hosts list',
      }),
    );
  return problems.length > 0 ? fail(...problems) : ok(hosts.value.filter(({ address }) => addresses.includes(address)));
}
