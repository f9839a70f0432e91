// Formats the state of a fault injection and the result on each of its hosts, for `break`, `heal` and the console.

import type { Injection, InjectionHost } from '../../core/fault-injection.ts';
import { hitsText } from '../../results/measure/impact/hits.ts';

/** States that most need the operator's attention come first. */
const BY_URGENCY: readonly InjectionHost['state'][] = ['stuck', 'applied', 'cued', 'unconfirmed', 'healed', 'refused'];

export const byUrgency = (hosts: readonly InjectionHost[]): InjectionHost[] =>
  hosts.toSorted((a, b) => BY_URGENCY.indexOf(a.state) - BY_URGENCY.indexOf(b.state));

export function stateOfInjection({ skipped, hosts, forMs }: Injection): InjectionHost['state'] | 'waiting' | 'skipped' | 'done' {
  if (skipped !== null) return 'skipped';
  const state = byUrgency(hosts)[0]?.state ?? 'waiting';
  return state === 'healed' && forMs === 0 ? 'done' : state;
}

export type HostFaultResult = Pick<InjectionHost, 'state' | 'touched' | 'hits' | 'why' | 'commands' | 'killed'>;

/** `isInstant` means that the fault has nothing to revert. */
export function hostResultText({ state, touched, hits, why, killed }: HostFaultResult, isInstant: boolean): string {
  const touchedText = touched.length === 0 ? '' : `: ${touched.join(', ')}`;
  switch (state) {
    case 'cued':
      return 'has not responded yet';
    case 'applied':
      return `${isInstant ? 'done' : 'applied'}${touchedText}`;
    case 'healed':
      return `${isInstant ? 'done' : 'healed'}${touchedText}${hits === undefined || hits.count === null ? '' : `; it hit ${hitsText(hits)}`}${why === '' ? '' : ` (${why})`}${killed === undefined ? '' : `; ${killed}`}`;
    case 'refused':
      return `refused: ${why}`;
    case 'stuck':
      return `NOT HEALED: ${why}`;
    case 'unconfirmed':
      return 'lost before it confirmed healing';
  }
}

export function hostResultLines(subject: string, result: HostFaultResult, isInstant = false): string[] {
  const user = result.state === 'stuck' ? 'root' : "the scout's user";
  const commands =
    result.commands.length === 0 ? [] : [`  on that host, as ${user}:`, ...result.commands.map((command) => `    ${command}`)];
  return [`${subject}: ${hostResultText(result, isInstant)}`, ...commands];
}
