// Checks that systemd would stop only the selected unit and could start it again. A stop propagates to dependent units,
// but a start does not bring them back (systemd.unit(5)), and `scout.yaml` has allowed only the one unit.
// It also tells one start of a unit from the next.

import { readlinkSync } from 'node:fs';
import { tryOr } from '../../base/errors.ts';
import type { HostProbe } from '../fault.ts';
import { HOST_ROOT } from './host-paths.ts';

const DEPENDENT_PROPERTIES = {
  SIGTERM: ['BoundBy', 'RequiredBy', 'RequisiteOf', 'ConsistsOf', 'PropagatesStopTo'],
  SIGKILL: ['BoundBy'],
} as const;

/** Returns why the unit must not be stopped, or null if it is safe. */
export async function unitStopBlocker(unit: string, signal: keyof typeof DEPENDENT_PROPERTIES, host: HostProbe): Promise<string | null> {
  const systemctl = (command: string, name: string) => host.query({ run: ['systemctl', '--no-ask-password', command, '--', name] });
  const { code, out } = await systemctl('show', unit);
  if (code !== 0) return `systemctl show failed for ${unit}`;
  const property = (name: string): string => new RegExp(`^${name}=(.*)$`, 'm').exec(out)?.[1] ?? '';
  if (property('Transient') === 'yes') return `${unit} is transient, so systemd removes it when it stops`;
  if (property('CanStart') === 'no' || property('LoadState') === 'masked') return `systemd would refuse to start ${unit} again`;
  // Names with a backslash are shell-quoted.
  const names = DEPENDENT_PROPERTIES[signal]
    .flatMap((name) => property(name).match(/[^\s"]+/g) ?? [])
    .map((name) => name.replaceAll('\\\\', '\\'));
  for (const other of new Set(names))
    if ((await systemctl('is-active', other)).code === 0)
      return `systemd would stop ${other} along with ${unit}, and would not start it again`;
  return null;
}

/** Returns the ID that systemd gives to each start of a unit, or null if it is unknown. */
export function invocationIdOf(unit: string | undefined): string | null {
  if (unit === undefined) return null;
  const linkBelow = (root: string): string | null => tryOr(null, () => readlinkSync(`${root}/run/systemd/units/invocation:${unit}`));
  // A scout in a container finds the link only below the host's root.
  return linkBelow('') ?? linkBelow(HOST_ROOT);
}
