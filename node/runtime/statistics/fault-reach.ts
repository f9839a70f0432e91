// Determines what the faults and impairments of a scenario can do to its endpoints, which limits what they excuse.

import { affectedGroups, clientFaultOf } from '../../plan/client-fault.ts';
import { type Fault, RECOVER_MS_DEFAULT } from '../../plan/fault-types.ts';
import { directionsOf, hasMildDelay, hasMildLoss, type Impairment } from '../../plan/impairment.ts';
import type { ValidGroup, ValidScenario } from '../../plan/scenario-types.ts';
import type { FaultReach, GroupFacts } from '../../results/measure/summary-facts.ts';

/** Allows for the handshakes of TCP, a proxy and TLS, and for redirects. */
const ROUND_TRIPS_PER_REQUEST = 10;

function isLossy(impairment: Impairment, { harmlessWaitMs = 0 }: ValidGroup): boolean {
  const links = directionsOf([impairment]);
  if (!links.every(hasMildLoss)) return true;
  const roundTripMs = links.reduce((total, { delayMs, jitterMs }) => total + delayMs + jitterMs, 0);
  return !links.every(hasMildDelay) && roundTripMs * ROUND_TRIPS_PER_REQUEST >= harmlessWaitMs;
}

export function impairmentFactsOf(group: ValidGroup): Pick<GroupFacts, 'isImpaired' | 'lossyNetworks'> {
  const { impairment: parts } = group;
  if (parts === undefined) return {};
  return { isImpaired: true, lossyNetworks: parts.filter((part) => isLossy(part, group)).map(({ name, share }) => ({ name, share })) };
}

export function faultReachOf(fault: Fault, { groups, faultSchedule }: ValidScenario): FaultReach {
  const recoverMsMax = faultSchedule?.faults.find(({ name }) => name === fault.name)?.recoverMsMax ?? RECOVER_MS_DEFAULT;
  const clientFault = clientFaultOf(fault);
  if (clientFault === undefined) return { effect: fault.actor === 'scout' ? 'any' : 'peers', share: 1, recoverMsMax };
  const affected = affectedGroups(clientFault, groups);
  const reach = { groups: affected.ok ? affected.value : [], recoverMsMax };
  // The endpoints of a cut reconnect at once, which can overload the target for the rest of their group.
  if (clientFault.what === 'cut') return { ...reach, effect: 'any', share: 1 };
  const { what, share } = clientFault;
  const harmed = reach.groups.filter((name) => groups.some((group) => group.name === name && isLossy(what, group)));
  return harmed.length === 0 ? { ...reach, effect: 'none', share } : { ...reach, groups: harmed, effect: 'network', share };
}
