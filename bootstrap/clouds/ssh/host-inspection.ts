// Inspects an ssh host with one script, and decides whether a node can start there: by its platform, programs, clock and free
// disk space, and by the run that occupies it.

import { hostname, userInfo } from 'node:os';
import { orNull } from '../../../node/base/results.ts';
import { sanitizeLine } from '../../../node/base/sanitize-text.ts';
import { ARCHITECTURES, type Architecture, defaultArchitecture, linuxPlatform, unameOf } from '../../bundle/platform.ts';
import type { CloudError, CloudLaunchRequest } from '../../cloud.ts';
import { shellQuote } from '../../cloud-init.ts';
import { type PrintNote, refuseUnlessIgnored } from '../../validation-notes.ts';
import type { HostCall } from './host-call.ts';
import { OUTPUT_PREFIX } from './host-call.ts';
import { inspectionScript, NODE_SEARCH_PATH } from './host-scripts.ts';
import type { Host } from './inventory.ts';

/** A value is absent if the script failed before it. */
export interface Inspection {
  readonly host: Host;
  readonly error: CloudError | null;
  /** Such as `Linux x86_64`. */
  readonly platform: string | undefined;
  readonly clockS: string | undefined;
  /** The address from which the host sees this computer connect. */
  readonly clientAddress: string | undefined;
  readonly missingPrograms: readonly string[];
  readonly freeKiB: string | undefined;
  /** The live instance, as `NAME EXPIRES OPERATOR`. */
  readonly occupant: string | undefined;
}

export type InspectHost = (host: Host) => Promise<Inspection>;

/** Inspects each host only once, because the choice of hosts must not change after the program has been packed for them. */
export function createHostInspector(call: HostCall): InspectHost {
  const inspections = new Map<Host, Promise<Inspection>>();
  const inspect: InspectHost = async (host) => {
    const { lines, error } = await call(host, inspectionScript(host));
    const valuesOf = (key: string): string[] =>
      lines.filter((line) => line.startsWith(`${key} `)).map((line) => sanitizeLine(line.slice(key.length + 1)));
    const [platform, clockS, clientAddress, freeKiB, occupant] = ['platform', 'clock', 'client', 'free', 'busy'].map(
      (key) => valuesOf(key)[0],
    );
    return { host, error, platform, clockS, clientAddress, missingPrograms: valuesOf('missing'), freeKiB, occupant };
  };
  return (host) => {
    return inspections.getOrInsertComputed(host, () => inspect(host));
  };
}

const findArchitecture = ({ platform }: Inspection): Architecture | undefined =>
  ARCHITECTURES.find((each) => unameOf(linuxPlatform(each)) === platform);

/** An unreachable host is assumed to have the wanted architecture. */
export const architectureOf = (inspection: Inspection, wanted?: Architecture): Architecture =>
  findArchitecture(inspection) ?? wanted ?? defaultArchitecture();

export function platformError(inspection: Inspection, wanted?: Architecture): CloudError | null {
  const { host, platform } = inspection;
  const allowed = wanted === undefined ? ARCHITECTURES : [wanted];
  if (platform === undefined || allowed.some((each) => each === findArchitecture(inspection))) return null;
  return {
    code: 'QUILT_SSH_PLATFORM',
    message: `${host.name} is ${platform}, but the launch needs Linux on ${allowed.join(' or ')}`,
    hint: `remove the host from QUILT_SSH_HOSTS or --on${wanted === undefined ? '' : ', or leave out arch='}`,
    cause: 'invalid',
  };
}

export const invalid = (message: string, hint: string): CloudError => ({ code: 'QUILT_SSH_ORDER', message, hint, cause: 'invalid' });

export const missingProgramsText = ({ missingPrograms }: Inspection): string => missingPrograms.map((name) => `missing ${name}`).join(', ');

function readinessError(inspection: Inspection, { expiresWallMs, mayBePartial }: CloudLaunchRequest): CloudError | null {
  const { host, missingPrograms, clockS } = inspection;
  if (mayBePartial) return null;
  if (missingPrograms.length > 0) return invalid(`${host.name}: ${missingProgramsText(inspection)}`, 'install it on the host');
  const clock = new Date(Number(clockS) * 1000);
  const isExpired = clock.getTime() >= expiresWallMs;
  if (!isExpired) return null;
  const message = `the clock of ${host.name} shows ${clock.toISOString()}, by which the ticket of this run has already expired`;
  return invalid(message, 'set the clocks of the host and of this computer (NTP)');
}

function diskError({ host, freeKiB = '' }: Inspection, request: CloudLaunchRequest, printNote: PrintNote): CloudError | null {
  const { dataGB = 0 } = request;
  const freeGB = Math.floor((Number(freeKiB) * 1024) / 1e9);
  if (!/^\d+$/.test(freeKiB) || freeGB >= dataGB) return null;
  const tooSmall = invalid(
    `${host.name} has ${freeGB} GB free in ${host.folder}, but this run needs ${dataGB} GB`,
    'free some space, give the host another folder in QUILT_SSH_HOSTS, or shorten the run',
  );
  return refuseUnlessIgnored(request, [tooSmall], printNote)[0] ?? null;
}

/** Returns why the host does not suit the request. An unreachable host gives null, because `error` reports that. */
export const mismatchOf = (inspection: Inspection, request: CloudLaunchRequest, printNote: PrintNote): CloudError | null =>
  platformError(inspection, request.arch) ?? readinessError(inspection, request) ?? diskError(inspection, request, printNote);

/** Returns the USER@MACHINE that an instance records. A user without an entry in /etc/passwd has only an ID. */
export const currentOperator = (): string => `${orNull(() => userInfo().username) ?? process.getuid?.()}@${hostname()}`;

/** The hint never suggests `reap`, because the run may be a colleague's, even under the same account. */
export function busyError({ name }: Host, occupant: string): CloudError {
  const [instance = '', expiresWallMs = '', ...operator] = sanitizeLine(occupant).split(' ');
  const owner = operator.join(' ').trim() || 'an unknown operator';
  const expires = new Date(Number.parseInt(expiresWallMs, 10));
  const end = Number.isNaN(expires.getTime())
    ? ''
    : `, which ends by ${expires.toISOString().slice(0, 19).replace('T', ' ')} UTC at the latest`;
  return {
    code: 'QUILT_SSH_START',
    message: `${name} is busy with run ${instance.split('.')[0]} of ${owner}${end}`,
    hint: 'wait until that run has ended, ask its operator to stop it, or use other hosts',
    cause: 'capacity',
  };
}

/** Returns the commands that each host has, by the host's name. A host that does not respond is left out. */
export async function findCommands(
  hosts: readonly Host[],
  call: HostCall,
  commands: readonly string[],
): Promise<Map<string, readonly string[]>> {
  if (commands.length === 0) return new Map();
  const script = `PATH=${NODE_SEARCH_PATH}
for name in ${commands.map(shellQuote).join(' ')}; do
  if command -v -- "$name" >/dev/null; then printf '%s\\n' "${OUTPUT_PREFIX}$name"; fi
done
`;
  const results = await Promise.all(hosts.map(async (host) => ({ host, ...(await call(host, script)) })));
  return new Map(results.filter(({ error }) => error === null).map(({ host, lines }) => [host.name, lines]));
}
