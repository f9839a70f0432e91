// Guards against checking a run with the wrong cloud account. A provider lists only the resources of the current
// credentials' account, so with other credentials a run would appear to have ended. The account that the provider
// reports is therefore recorded per region, and compared before an empty list is trusted.

import type { Problem } from '../node/base/errors.ts';
import { cloudOf, type FleetComponents, type FleetPlace } from './fleet-record.ts';

type Clouds = Pick<FleetComponents, 'clouds'>;

/** Adds the billed account to each region. A failed lookup is reported and does not block the launch. */
export function withAccounts(components: Clouds & Pick<FleetComponents, 'say'>, places: readonly FleetPlace[]): Promise<FleetPlace[]> {
  return Promise.all(
    places.map(async (place) => {
      const told = await cloudOf(components, place.cloud).account?.(place.region);
      if (told?.ok) return { ...place, account: told.value };
      const why = told?.problems.map(({ message }) => message).join('; ');
      if (why !== undefined) components.say?.(`${place.cloud} ${place.region}: the launch is recorded without its account: ${why}`);
      return place;
    }),
  );
}

/** Returns a problem if the current credentials are not those of the recorded account, or null if a list can be trusted. */
export async function foreignAccount(components: Clouds, { cloud, region, account }: FleetPlace): Promise<Problem | null> {
  if (account === undefined) return null;
  const told = await cloudOf(components, cloud).account?.(region);
  if (told === undefined || (told.ok && told.value === account)) return null;
  const now = told.ok ? `these credentials belong to ${told.value}` : `the account of these credentials is unknown`;
  const why = told.ok ? '' : `: ${told.problems.map(({ message }) => message).join('; ')}`;
  return {
    code: 'QUILT_REAP_ACCOUNT',
    message: `${cloud} ${region}: the run was launched in account ${account}, but ${now}${why}`,
    hint: `use the credentials of ${account}; only they can find its instances`,
  };
}
