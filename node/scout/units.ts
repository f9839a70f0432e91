// Whether systemd would take down only the unit that is meant, and could start it again. A stop passes on to the units that
// need this one, and a start does not bring those back (systemd.unit(5)); `scout.yaml` has allowed only the one.

import type { Host } from '../faults/fault.ts';

const FOLLOWERS = {
  SIGTERM: ['BoundBy', 'RequiredBy', 'RequisiteOf', 'ConsistsOf', 'PropagatesStopTo'],
  SIGKILL: ['BoundBy'],
} as const;

/** Null when nothing speaks against it. */
export async function whyNotDown(unit: string, signal: keyof typeof FOLLOWERS, host: Host): Promise<string | null> {
  const systemctl = (verb: string, name: string) => host.ask({ run: ['systemctl', '--no-ask-password', verb, '--', name] });
  const { code, out } = await systemctl('show', unit);
  if (code !== 0) return `systemd says nothing of ${unit}`;
  const property = (name: string): string => new RegExp(`^${name}=(.*)$`, 'm').exec(out)?.[1] ?? '';
  if (property('Transient') === 'yes') return `${unit} is transient, and systemd forgets it when it ends`;
  if (property('CanStart') === 'no' || property('LoadState') === 'masked') return `systemd would refuse to start ${unit} again`;
  // Names with a backslash are quoted as for a shell.
  const names = FOLLOWERS[signal].flatMap((name) => property(name).match(/[^\s"]+/g) ?? []).map((name) => name.replaceAll('\\\\', '\\'));
  for (const other of new Set(names))
    if ((await systemctl('is-active', other)).code === 0) return `systemd would stop ${other} with ${unit}, and not start it again`;
  return null;
}
