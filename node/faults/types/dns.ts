// Fault `dns`: makes name servers time out or refuse queries, including a stub resolver on loopback. Lookups that send
// no packet keep working: /etc/hosts, a program's own cache, and the caches of nscd or systemd-resolved behind their
// Unix sockets.

import { z } from 'zod';
import type { HostFaultType } from '../fault.ts';
import { blockService, missingModePrerequisite } from '../scout/network/drops.ts';
import { modeSchema, modeText, peersSchema, peersText, portsSchema, trafficScopeOf, withShortForm } from '../scout/network/options.ts';

/** Plain DNS, and DNS over TLS or QUIC. */
const PORTS = [53, 853];

const options = withShortForm(
  'mode',
  modeSchema,
  z.strictObject({ mode: modeSchema.default('silent'), peers: peersSchema.prefault('all'), ports: portsSchema.prefault(PORTS) }),
);

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'dns',
  actor: 'scout',
  summary: 'makes name servers time out or refuse queries',
  options,
  example: 'silent',
  hitUnit: 'packets',
  describe: ({ peers, mode }) => `DNS${peers === 'all' ? '' : ` at ${peersText(peers)}`} ${modeText(mode)}`,
  scope: trafficScopeOf,
  missingPrerequisite: missingModePrerequisite,
  changes: (dns, context) => blockService(dns, dns.mode, context),
};
