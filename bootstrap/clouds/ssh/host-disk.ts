// Checks that an ssh host has enough free disk space for the data of a run.

import type { CloudError, CloudLaunchRequest } from '../../cloud.ts';
import { type PrintNote, refuseUnlessIgnored } from '../../validation-notes.ts';
import type { HostResult } from './host-call.ts';
import { freeSpaceScript } from './host-scripts.ts';
import type { Host } from './inventory.ts';

/** Resolves to null if the space suffices. An unreachable host also gives null, because the next call to it reports that failure. */
export async function checkDisk(
  host: Host,
  { dataGB, ignoresChecks }: CloudLaunchRequest,
  call: (host: Host, script: string) => Promise<HostResult>,
  printNote: PrintNote,
): Promise<CloudError | null> {
  if (dataGB === undefined) return null;
  const [freeKiB = ''] = (await call(host, freeSpaceScript(host.folder))).lines;
  const freeGB = Math.floor((Number(freeKiB) * 1024) / 1e9);
  if (!/^\d+$/.test(freeKiB) || freeGB >= dataGB) return null;
  const tooSmall: CloudError = {
    code: 'QUILT_SSH_ORDER',
    message: `${host.name} has ${freeGB} GB free in ${host.folder}, but this run needs ${dataGB} GB`,
    hint: 'free some space, give the host another folder in QUILT_SSH_HOSTS, or shorten the run',
    cause: 'invalid',
  };
  return refuseUnlessIgnored({ ignoresChecks }, [tooSmall], printNote)[0] ?? null;
}
