// Turns fault injections into run events, which also appear as bands on the charts. A band lasts from when the first
// host applied the fault until the last one healed it. Every node derives the events from its own copy of the log.

import { formatDuration } from '../../base/duration.ts';
import { type Injection, type InjectionHost, mayBeBroken } from '../../core/fault-injection.ts';
import { missOf } from '../../results/measure/impact/hits.ts';
import type { Note, SpanMark } from '../../results/measure/notes.ts';
import { formatElapsed } from '../../stats/units.ts';
import { injectionEndMs, wasApplied } from './injections.ts';

const NAMES_MAX = 3;

function formatHostNames(hosts: readonly InjectionHost[]): string {
  const names = hosts.slice(0, NAMES_MAX).map(({ name }) => name);
  return `${names.join(', ')}${hosts.length > NAMES_MAX ? ` and ${hosts.length - NAMES_MAX} more` : ''}`;
}

const PROBLEM_STATES = [
  ['refused', 'warning', 'is refused by'],
  ['stuck', 'error', 'COULD NOT BE HEALED on'],
  ['unconfirmed', 'warning', 'has no confirmation of healing from'],
] as const;

/** Returns all events of an injection so far, each under a key that is used to emit it only once. */
export function injectionEventsOf(injection: Injection, nowSwarmMs: number): Map<string, Note> {
  const { id, name, round, hosts, skipped, settled, relapses = [], forMs, dueSwarmMs } = injection;
  const notes = new Map<string, Note>();
  const subject = `fault ${name}${round === null ? '' : ` (round ${round})`}`;
  const emit = (key: string, level: Note['level'], text: string, atMs: number | null): void => {
    const isEdge = (key === 'begin' || key === 'end') && atMs !== null;
    const spans: SpanMark[] = isEdge ? [{ kind: 'fault', key: id, is: key, agoMs: Math.round(nowSwarmMs - atMs) }] : [];
    notes.set(`${id} ${key}`, { kind: 'fault', level, text: `${subject} ${text}`, spans, ...(atMs !== null && { occurredSwarmMs: atMs }) });
  };
  if (skipped !== null)
    emit('skipped', 'warning', `is not applied: ${skipped.cause === 'unsteady' ? 'not steady, ' : ''}${skipped.why}`, dueSwarmMs);
  if (wasApplied(injection)) {
    const startMs = Math.min(...hosts.flatMap(({ appliedSwarmMs }) => appliedSwarmMs ?? []));
    const hostNames = formatHostNames(hosts.filter(({ state }) => state !== 'refused'));
    emit('begin', 'warning', `begins on ${hostNames}${forMs > 0 ? `, for ${formatElapsed(forMs)}` : ''}: ${injection.text}`, startMs);
  }
  const endMs = injectionEndMs(injection);
  for (const [state, level, text] of PROBLEM_STATES) {
    const matchingHosts = hosts.filter((host) => host.state === state);
    if (matchingHosts[0] !== undefined)
      emit(
        state,
        level,
        `${text} ${formatHostNames(matchingHosts)}${matchingHosts[0].why === '' ? '' : `: ${matchingHosts[0].why}`}`,
        state === 'refused' ? dueSwarmMs : endMs,
      );
  }
  if (endMs !== null && wasApplied(injection) && !hosts.some(mayBeBroken)) {
    const isHealed = forMs > 0 && hosts.every(({ state }) => state !== 'unconfirmed');
    const why = hosts.find((host) => host.state === 'healed' && host.why !== '')?.why;
    const endText = forMs > 0 && endMs > nowSwarmMs ? `over in ${formatElapsed(endMs - nowSwarmMs)} at the latest` : 'over';
    const text = `is ${isHealed ? 'healed' : endText}${why === undefined ? '' : `: ${why}`}`;
    const miss = missOf(injection);
    emit('end', miss === undefined ? 'info' : 'warning', miss === undefined ? text : `was not applied: ${miss.why}`, endMs);
  }
  if (settled?.isSteady === false)
    emit('settled', 'error', `is over, but the target has not returned to its steady state: ${settled.why}`, settled.atSwarmMs);
  if (relapses[0] !== undefined)
    emit('relapse', 'warning', `is over, and the target has left its steady state since: ${relapses[0].why}`, relapses[0].atSwarmMs);
  return notes;
}

/** Says what the healing of a fault on a host waits for. */
export const healingWaitText = (subject: string, { touched, graceMs }: Pick<InjectionHost, 'touched' | 'graceMs'>): string =>
  `waiting for ${subject} to be healed${graceMs === undefined ? '' : `: it hit ${touched.join(', ')}, and the service may need ${formatDuration(graceMs)} to come back`}`;

/** Describes the active faults for the live dashboard, or returns null if there are none. */
export function formatActiveFaults(injections: readonly Injection[], nowSwarmMs: number, isDraining = false): string | null {
  const lines = injections.flatMap(({ name, hosts, dueSwarmMs, forMs }) => {
    const hostsInState = (state: InjectionHost['state']): InjectionHost[] => hosts.filter((host) => host.state === state);
    if (hostsInState('stuck').length > 0) return [`fault ${name} COULD NOT BE HEALED on ${formatHostNames(hostsInState('stuck'))}`];
    const remainingMs = Math.max(0, Math.ceil(((dueSwarmMs ?? 0) + forMs - nowSwarmMs) / 1000) * 1000);
    const [first] = hostsInState('applied');
    if (first === undefined) return [];
    const subject = `fault ${name} on ${formatHostNames(hostsInState('applied'))}`;
    return [isDraining || remainingMs === 0 ? healingWaitText(subject, first) : `${subject}, ${formatElapsed(remainingMs)} left`];
  });
  return lines.length === 0 ? null : lines.join('; ');
}
