// The rules for addresses that the operator already has, so that a target's allowlist can be written before the run.
//
// Teardown and `reap` release only addresses with a run's tags, and a launch tags only those that it allocates. An existing
// address is therefore kept, and the provider detaches it when its instance is deleted.

import { type CloudError, type CloudLaunchRequest, TAG_KEYS } from './cloud.ts';

/** An address as its provider lists it. */
export interface ListedAddress {
  readonly address: string;
  /** Set if a run allocated the address. */
  readonly runId: string | undefined;
  /** The resource that has the address, or null if it is free. */
  readonly usedBy: string | null;
}

export interface AddressScope {
  /** The provider and the region. */
  readonly place: string;
  /** The provider's name for such an address. */
  readonly noun: string;
  /** The provider's command that lists the addresses of the region. */
  readonly listCommand: string;
}

export const allocatesAddresses = ({ address, existingAddresses }: CloudLaunchRequest): boolean =>
  address === 'reserved' && existingAddresses === undefined;

export const addressError = (message: string, hint: string): CloudError => ({
  code: 'QUILT_LAUNCH_ADDRESS',
  message,
  hint,
  cause: 'invalid',
});

/** Returns the reason why a launch cannot use the address, or null if it can. `listed` holds all addresses of the region. */
export function checkExistingAddress(address: string, listed: readonly ListedAddress[], scope: AddressScope): CloudError | null {
  const { place, noun, listCommand } = scope;
  const found = listed.find((each) => each.address === address);
  if (found === undefined)
    return addressError(`${place} has no ${noun} ${address}`, `an address works only in its own region; list those with: ${listCommand}`);
  if (found.runId !== undefined) {
    const message = `${place}: the ${noun} ${address} belongs to run ${found.runId}, and is released with that run`;
    return addressError(message, `name an address that is not marked with ${TAG_KEYS.run}`);
  }
  if (found.usedBy === null) return null;
  const hint = 'name a free address or detach this one; if an earlier run has it, wait until its instances have terminated';
  return addressError(`${place}: the ${noun} ${address} is in use by ${found.usedBy}`, hint);
}

export const checkExistingAddresses = (addresses: readonly string[], listed: readonly ListedAddress[], scope: AddressScope): CloudError[] =>
  addresses.flatMap((address) => checkExistingAddress(address, listed, scope) ?? []);
