// What a fault does on the callers' side, as plain data that a node hands to its workers, and whom it meets. Who is among
// "5% of the callers" follows from a seed and the endpoint's number alone, so it is the same on any number of nodes.

import { z } from 'zod';
import { fail, ok, type Result } from '../base/errors.ts';
import { keyedRng } from '../base/rng.ts';
import { IMPAIRED_TYPES, type Impairment, percentText } from './impairment.ts';

export interface Trouble {
  /** None = all that it can touch. */
  readonly groups: readonly string[];
  /** Of the endpoints of each. */
  readonly share: number;
  readonly what: Impairment | 'cut';
}

/** The endpoint types that have `Endpoint.cut`. */
const CUT_TYPES: readonly string[] = ['h323', 'hls', 'http', 'sip', 'viewer', 'webrtc', 'websocket'];

export const groupsShape = z
  .union([z.string().transform((name) => [name]), z.array(z.string()).min(1)])
  .meta({ description: 'A group, or a list of them. Default: all that it can touch.' });

/** The names of those that it touches, at least one. */
export function groupsInTrouble(trouble: Trouble, groups: readonly { readonly name: string; readonly type: string }[]): Result<string[]> {
  const types = trouble.what === 'cut' ? CUT_TYPES : IMPAIRED_TYPES;
  const refuse = (why: string): Result<string[]> => fail({ code: 'QUILT_FAULT_GROUPS', message: why });
  const reach = `${trouble.what === 'cut' ? 'a cut' : 'an impairment'} is for groups of the types ${types.join(', ')}`;
  for (const name of trouble.groups) {
    const group = groups.find((each) => each.name === name);
    if (group === undefined) return refuse(`there is no group '${name}': the scenario has ${groups.map((each) => each.name).join(', ')}`);
    if (!types.includes(group.type)) return refuse(`${reach}, and '${name}' is ${group.type}`);
  }
  const touched = groups.filter(({ name, type }) => (trouble.groups.length === 0 ? types.includes(type) : trouble.groups.includes(name)));
  return touched.length === 0 ? refuse(`${reach}, and the scenario has none`) : ok(touched.map(({ name }) => name));
}

export function whoText({ groups, share }: Pick<Trouble, 'groups' | 'share'>): string {
  return `${share === 1 ? 'all' : percentText(share)} of ${groups.length === 0 ? 'the callers' : groups.join(', ')}`;
}

/**
 * Steps round a circle by a number that fractions approach badly fall evenly: 5% of 100 endpoints are 5, give or take
 * one or two, where dice would give 1 to 10. Mixes and faults step differently, so that one says nothing of the other.
 */
const STEPS = { mix: (Math.sqrt(5) - 1) / 2, fault: Math.SQRT2 - 1 } as const;

/** Gives each endpoint of a group its place from 0 to 1: those below a share are in it. */
export function placesOf(purpose: keyof typeof STEPS, seed: number, groupIndex: number): (endpointIndex: number) => number {
  const first = keyedRng(seed, groupIndex).float();
  return (endpointIndex) => (first + endpointIndex * STEPS[purpose]) % 1;
}
