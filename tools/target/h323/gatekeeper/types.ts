// The face of the target's gatekeeper, which `startGatekeeper` of gatekeeper.ts makes. It knows the bridge by its port
// and by which aliases are rooms; everybody else has to register.

import type { Alias, H323StackInit } from '../../../../node/h323/types.ts';

export interface GatekeeperInit extends Pick<H323StackInit, 'clock' | 'wallMs' | 'network' | 'host'> {
  /** UDP; 0 for any. */
  readonly port: number;
  /** Our address as this peer reaches it. */
  readonly localHost: (peerHost: string) => string;
  readonly bridgePort: number;
  /** Asked of aliases that nobody has registered. */
  readonly isRoom: (alias: Alias) => boolean;
  /** Call signalling goes through a TCP port of the gatekeeper. */
  readonly isRouted: boolean;
  /** H.235.1, the same for every user. */
  readonly password: string | null;
  /** For all calls and both directions together. */
  readonly bitsPerSecondMax: number | null;
  readonly registrationsMax: number;
  readonly callsMax: number;
  /** A request by its name ('RRQ'), a refusal by its reason ('duplicateAlias'), 'expired', 'malformed' or 'relayed'. */
  readonly onCount: (kind: string) => void;
}

export interface Gatekeeper {
  readonly port: number;
  gauges(): { readonly registrations: number; readonly calls: number; readonly bitsPerSecond: number };
  close(): Promise<void>;
}
