// Formats the state of a fault injection and the result on each of its hosts, for `break`, `heal` and the console.

import type { Play, PlayHost } from '../../goblin/types.ts';

/** States that most need the operator's attention come first. */
const BY_URGENCY: readonly PlayHost['state'][] = ['stuck', 'applied', 'cued', 'unconfirmed', 'healed', 'refused'];

export const byUrgency = (hosts: readonly PlayHost[]): PlayHost[] =>
  hosts.toSorted((a, b) => BY_URGENCY.indexOf(a.state) - BY_URGENCY.indexOf(b.state));

export function stateOfPlay({ skipped, hosts, forMs }: Play): PlayHost['state'] | 'waiting' | 'skipped' | 'done' {
  if (skipped !== null) return 'skipped';
  const state = byUrgency(hosts)[0]?.state ?? 'waiting';
  return state === 'healed' && forMs === 0 ? 'done' : state;
}

export type HostDeed = Pick<PlayHost, 'state' | 'touched' | 'why' | 'commands'>;

/** `isInstant` means that the fault has nothing to revert. */
export function deedText({ state, touched, why }: HostDeed, isMoment: boolean): string {
  const what = touched.length === 0 ? '' : `: ${touched.join(', ')}`;
  switch (state) {
    case 'cued':
      return 'has not responded yet';
    case 'applied':
      return `${isMoment ? 'done' : 'applied'}${what}`;
    case 'healed':
      return `${isMoment ? 'done' : 'healed'}${what}${why === '' ? '' : ` (${why})`}`;
    case 'refused':
      return `refused: ${why}`;
    case 'stuck':
      return `NOT HEALED: ${why}`;
    case 'unconfirmed':
      return 'lost before it confirmed the heal; to be sure, run on that host: quilt-swarm heal --here';
  }
}

export function deedLines(who: string, deed: HostDeed, isMoment = false): string[] {
  const commands = deed.commands.length === 0 ? [] : ['  on that host, as root:', ...deed.commands.map((command) => `    ${command}`)];
  return [`${who}: ${deedText(deed, isMoment)}`, ...commands];
}
