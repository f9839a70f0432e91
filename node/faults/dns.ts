// Fault `dns`: makes name servers time out or refuse queries, including a stub resolver on loopback. Lookups that send
// no packet keep working: /etc/hosts, a program's own cache, and the caches of nscd or systemd-resolved behind their
// Unix sockets.

import { z } from 'zod';
import { cutService, lacksForMode } from '../scout/network/drops.ts';
import { modeShape, modeText, peersShape, peersText, portsShape, reachOf, withShortForm } from '../scout/network/options.ts';
import type { HostFault } from './fault.ts';

/** Plain DNS, and DNS over TLS or QUIC. */
const PORTS = [53, 853];

const options = withShortForm(
  'mode',
  modeShape,
  z.strictObject({ mode: modeShape.default('silent'), peers: peersShape.prefault('all'), ports: portsShape.prefault(PORTS) }),
);

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'dns',
  actor: 'scout',
  summary: 'makes name servers time out or refuse queries',
  options,
  example: 'silent',
  describe: ({ peers, mode }) => `DNS${peers === 'all' ? '' : ` at ${peersText(peers)}`} ${modeText(mode)}`,
  reach: reachOf,
  lacks: lacksForMode,
  changes: (dns, context) => cutService(dns, dns.mode, context),
};
