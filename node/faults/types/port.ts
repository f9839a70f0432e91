// Fault `port`: closes ports of this host to all peers, while the program behind them keeps running. Open connections
// break with their next packet. The same port on other hosts stays reachable; use `dependency` to block that.

import * as z from 'zod';
import type { HostFaultType } from '../fault.ts';
import { blockLocalPorts, missingModePrerequisite } from '../scout/network/drops.ts';
import {
  modeSchema,
  modeText,
  portSchema,
  portsSchema,
  protocolSchema,
  serviceText,
  trafficScopeOf,
  withinSchema,
} from '../scout/network/options.ts';
import { withShortForm } from '../short-form.ts';

const options = withShortForm(
  'ports',
  z.union([portSchema, z.array(portSchema)]),
  z.strictObject({
    ports: portsSchema,
    protocol: protocolSchema.optional().describe('Affects only this transport protocol.'),
    mode: modeSchema.default('refusing'),
    within: withinSchema,
  }),
);

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'port',
  actor: 'scout',
  summary: 'closes ports of a host',
  details: 'This includes ports that are published for containers, and loopback traffic.',
  options,
  example: 5060,
  hitUnit: 'packets',
  describe: (port) => `${port.within ?? 'the host'} ${modeText(port.mode)} on ${serviceText(port)}`,
  scope: trafficScopeOf,
  missingPrerequisite: missingModePrerequisite,
  changes: (port, context) => blockLocalPorts(port, port.mode, context),
};
