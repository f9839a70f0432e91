// The interface of the target's gatekeeper (`startGatekeeper` in gatekeeper.ts). The bridge is known by its port and
// its room aliases; all other terminals must register.

import type { H323Alias, H323StackInit } from '../../../protocols/h323/types.ts';

export interface GatekeeperInit extends Pick<H323StackInit, 'clock' | 'wallMs' | 'network' | 'host'> {
  /** The UDP port, or 0 for any. */
  readonly port: number;
  /** Returns the local address at which this peer reaches the gatekeeper. */
  readonly localHost: (peerHost: string) => string;
  readonly bridgePort: number;
  /** Called for aliases that no terminal has registered. */
  readonly isRoom: (alias: H323Alias) => boolean;
  /** Whether call signaling is routed through a TCP port of the gatekeeper. */
  readonly isRouted: boolean;
  /** The H.235.1 password, shared by all users. */
  readonly password: string | null;
  /** Total bandwidth of all calls in both directions. */
  readonly bitsPerSecondMax: number | null;
  readonly registrationsMax: number;
  readonly callsMax: number;
  /** Counts a request by name ('RRQ'), a rejection by reason ('duplicateAlias'), or 'expired', 'malformed' or 'relayed'. */
  readonly onCount: (kind: string) => void;
}

export interface Gatekeeper {
  readonly port: number;
  gauges(): { readonly registrations: number; readonly calls: number; readonly bitsPerSecond: number };
  close(): Promise<void>;
}
