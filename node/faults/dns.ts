// dns: name servers do not answer, or refuse; also a stub on loopback. What is asked without a packet goes on working:
// /etc/hosts, a program's own cache, and that of nscd or systemd-resolved behind their Unix sockets.

import { z } from 'zod';
import { cutService, lacksForMode } from '../scout/network/drops.ts';
import { modeShape, modeText, peersShape, peersText, portsShape, reachOf, withShortForm } from '../scout/network/options.ts';
import type { HostFault } from './fault.ts';

/** Plain, and over TLS or QUIC. */
const PORTS = [53, 853];

const options = withShortForm(
  'mode',
  modeShape,
  z.strictObject({ mode: modeShape.default('silent'), peers: peersShape.prefault('all'), ports: portsShape.prefault(PORTS) }),
);

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'dns',
  actor: 'scout',
  summary: 'name servers do not answer, or refuse',
  options,
  example: 'silent',
  describe: ({ peers, mode }) => `DNS${peers === 'all' ? '' : ` at ${peersText(peers)}`} ${modeText(mode)}`,
  reach: reachOf,
  lacks: lacksForMode,
  changes: (dns, context) => cutService(dns, dns.mode, context),
};
