// Guards against checking a run with the wrong cloud account. A provider lists only the resources of the current
// credentials' account, so with other credentials a run would appear to have ended. The account that the provider
// reports is therefore recorded per region, and compared before an empty list is trusted.

import type { Problem } from '../node/base/errors.ts';
import { cloudOf, type FleetComponents, type FleetRegion } from './fleet-record.ts';
import { formatRegion, regionText } from './host-list.ts';

type Clouds = Pick<FleetComponents, 'clouds'>;

/** Adds the billed account to each region. A failed lookup is reported and does not block the launch. */
export function withAccounts(
  components: Clouds & Pick<FleetComponents, 'onProgress'>,
  regions: readonly FleetRegion[],
): Promise<FleetRegion[]> {
  return Promise.all(
    regions.map(async (fleetRegion) => {
      const result = await cloudOf(components, fleetRegion.cloud).account?.(fleetRegion.region);
      if (result?.ok) return { ...fleetRegion, account: result.value };
      const reason = result?.problems.map(({ message }) => message).join('; ');
      if (reason !== undefined)
        components.onProgress?.(`${formatRegion(fleetRegion)}: the launch is recorded without its account: ${reason}`);
      return fleetRegion;
    }),
  );
}

/** Returns a problem if the current credentials are not those of the recorded account, or null if a list can be trusted. */
export async function checkAccountMatches(components: Clouds, { cloud, region, account }: FleetRegion): Promise<Problem | null> {
  if (account === undefined) return null;
  const result = await cloudOf(components, cloud).account?.(region);
  if (result === undefined || (result.ok && result.value === account)) return null;
  const currentAccount = result.ok ? `these credentials belong to ${result.value}` : `the account of these credentials is unknown`;
  const reason = result.ok ? '' : `: ${result.problems.map(({ message }) => message).join('; ')}`;
  return {
    code: 'QUILT_REAP_ACCOUNT',
    message: `${cloud} ${regionText(region)}: the run was launched in account ${account}, but ${currentAccount}${reason}`,
    hint: `use the credentials of ${account}; only they can find its instances`,
  };
}
