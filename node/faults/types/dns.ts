// Fault `dns`: makes name servers time out or refuse queries, including a stub resolver on loopback. Lookups that send
// no packet keep working: /etc/hosts, a program's own cache, and the caches of nscd or systemd-resolved behind their
// Unix sockets.

import * as z from 'zod';
import type { HostFaultType } from '../fault.ts';
import { blockService, missingModePrerequisite } from '../scout/network/drops.ts';
import {
  modeSchema,
  modeText,
  peersSchema,
  peersText,
  portsSchema,
  trafficScopeOf,
  withinSchema,
  withinText,
} from '../scout/network/options.ts';
import { withShortForm } from '../short-form.ts';

/** Plain DNS, and DNS over TLS or QUIC. */
const PORTS = [53, 853];

const options = withShortForm(
  'mode',
  modeSchema,
  z.strictObject({
    mode: modeSchema.default('silent'),
    peers: peersSchema.prefault('all'),
    ports: portsSchema.prefault(PORTS),
    within: withinSchema,
  }),
);

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'dns',
  actor: 'scout',
  summary: 'makes name servers time out or refuse queries',
  details: 'Caches and /etc/hosts still work. Loopback traffic is affected too.',
  options,
  example: 'silent',
  hitUnit: 'packets',
  describe: ({ peers, mode, within }) =>
    `DNS${peers === 'all' ? '' : ` at ${peersText(peers)}`} ${modeText(mode)}${withinText({ within })}`,
  scope: trafficScopeOf,
  missingPrerequisite: missingModePrerequisite,
  changes: (dns, context) => blockService(dns, dns.mode, context),
};
