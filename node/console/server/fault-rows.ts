// Converts fault injections and fault types to API rows, with times relative to T0 and the same texts as in the terminal.

import { exampleText } from '../../app/faults/fault-commands.ts';
import { byUrgency, hostResultText, stateOfInjection } from '../../app/faults/injection-view.ts';
import type { Injection } from '../../core/fault-injection.ts';
import type { FaultType } from '../../faults/fault.ts';
import { missOf } from '../../results/measure/impact/hits.ts';
import { liveRecoveryOf } from '../../results/measure/impact/recovery.ts';
import type { FaultRow, FaultTypeRow } from '../protocol.ts';

/** Maximum number of hosts per fault, to keep the once-per-second state small. */
const HOSTS_MAX = 12;

export function faultRowOf(injection: Injection, t0SwarmMs: number): FaultRow {
  const { id, name, type, text, isByHand, round, dueSwarmMs, forMs, skipped } = injection;
  const settled = liveRecoveryOf(injection);
  const hosts = byUrgency(injection.hosts).slice(0, HOSTS_MAX);
  return {
    id,
    name,
    type,
    text,
    isByHand,
    round,
    when: injection.when ?? '',
    where: injection.where ?? '',
    atMs: dueSwarmMs === null ? null : dueSwarmMs - t0SwarmMs,
    forMs,
    state: stateOfInjection(injection),
    isSteady: settled?.isSteady ?? null,
    why: skipped?.why ?? missOf(injection)?.why ?? settled?.why ?? '',
    hosts: hosts.map((host) => ({ name: host.name, state: host.state, text: hostResultText(host, forMs === 0), commands: host.commands })),
    hostsLeftOut: injection.hosts.length - hosts.length,
  };
}

export const typeRowOf = (type: FaultType): FaultTypeRow => ({
  type: type.type,
  summary: type.summary,
  example: exampleText(type),
  isMoment: type.isInstantaneous?.(type.options.parse(type.example)) === true,
  isPlaced: type.actor === 'coordinator' || (type.actor === 'scout' && type.where !== undefined),
  needsScout: type.actor === 'scout',
});
