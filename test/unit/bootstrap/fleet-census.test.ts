// Tests that an instance counts as gone only if its own region has responded without it.

import { expect, it } from 'vitest';
import { areAllGone, type FleetCensus, isKnownGone } from '../../../bootstrap/fleet-census.ts';

const INSTANCE = { cloud: 'one', region: 'here', id: 'i-1' };

it.each<[string, Partial<FleetCensus>, boolean, boolean]>([
  ['nothing', {}, true, true],
  ['the instance', { alive: [INSTANCE] }, false, false],
  ['another instance', { alive: [{ ...INSTANCE, id: 'i-2' }] }, true, false],
  ['its ID at another provider', { alive: [{ ...INSTANCE, cloud: 'two' }] }, true, false],
  ['its region silent', { silentRegions: [{ cloud: 'one', region: 'here', errors: [] }] }, false, false],
  ['another region silent', { silentRegions: [{ cloud: 'one', region: 'there', errors: [] }] }, true, false],
])('decides what is gone if a census finds %s', (_, found, isGone, isEmpty) => {
  const census: FleetCensus = { alive: [], silentRegions: [], silentHosts: [], ...found };
  expect([isKnownGone(census, INSTANCE), areAllGone(census)]).toEqual([isGone, isEmpty]);
});
