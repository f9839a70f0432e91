// Fault `partition`: drops all traffic between this host and some peers, in one or both directions. With `from: all`,
// the other hosts see the failure of a host or its switch. Connections are not reset, so each side detects the
// partition through its own timeouts.

import * as z from 'zod';
import type { HostFaultType } from '../fault.ts';
import { dropOnPath, missingDropPrerequisite } from '../scout/network/drops.ts';
import { directionSchema, peersSchema, trafficFilterFields, trafficScopeOf, trafficText } from '../scout/network/options.ts';
import { withShortForm } from '../short-form.ts';

const options = withShortForm(
  'from',
  z.union([z.string(), z.array(z.unknown())]),
  z.strictObject({ from: peersSchema, direction: directionSchema, ...trafficFilterFields }),
).transform(({ from, ...rest }) => ({ peers: from, ...rest }));

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'partition',
  actor: 'scout',
  summary: 'partitions a host from addresses, names or labels, in one or both directions',
  details: '`all` simulates the failure of the host or its switch.',
  options,
  example: { from: '192.0.2.0/24' },
  hitUnit: 'packets',
  describe: (traffic) => `all traffic is dropped ${trafficText(traffic)}`,
  scope: trafficScopeOf,
  missingPrerequisite: (host) => missingDropPrerequisite(host),
  changes: dropOnPath,
};
