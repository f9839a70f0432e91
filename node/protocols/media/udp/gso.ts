// The switch for UDP segmentation offload (GSO) in all networks of this process. Firewall rules and queues on the same
// machine handle coalesced packets as one, so a worker turns the offload off before a fault acts on them.

let isEnabled = true;

export const isGsoEnabled = (): boolean => isEnabled;

/** Also applies to sockets that are open already. */
export function setGsoEnabled(isNowEnabled: boolean): void {
  isEnabled = isNowEnabled;
}
