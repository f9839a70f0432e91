// Fault `port`: closes ports of this host to all peers, while the program behind them keeps running. Open connections
// break with their next packet. The same port on other hosts stays reachable; use `dependency` to block that.

import { z } from 'zod';
import { closeOwnPorts, lacksForMode } from '../scout/network/drops.ts';
import {
  modeShape,
  modeText,
  portShape,
  portsShape,
  protocolShape,
  reachOf,
  serviceText,
  withShortForm,
} from '../scout/network/options.ts';
import type { HostFault } from './fault.ts';

const options = withShortForm(
  'ports',
  z.union([portShape, z.array(portShape)]),
  z.strictObject({ ports: portsShape, protocol: protocolShape.optional(), mode: modeShape.default('refusing') }),
);

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'port',
  actor: 'scout',
  summary: 'closes ports of a host',
  options,
  example: 5060,
  describe: (port) => `the host ${modeText(port.mode)} on ${serviceText(port)}`,
  reach: reachOf,
  lacks: lacksForMode,
  changes: (port, context) => closeOwnPorts(port, port.mode, context),
};
