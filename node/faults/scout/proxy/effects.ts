// What a fault does to the connections of a proxy, as plain data that the journal stores.

export type Direction = 'upstream' | 'downstream';

/** A time since the fault reached a connection, or an amount of data that the connection has carried since then. */
export type CutPoint = { readonly ms: number } | { readonly bytes: number };

export interface ProxyEffects {
  readonly direction: Direction | 'both';
  /** The fraction of connections that are affected, or of requests if `status` is set. */
  readonly share: number;
  /** In milliseconds. */
  readonly delay?: number | undefined;
  readonly jitter?: number | undefined;
  readonly closeDelay?: number | undefined;
  /** In bits per second. */
  readonly bandwidth?: number | undefined;
  /** In bytes. */
  readonly slice?: number | undefined;
  readonly hang?: true | undefined;
  readonly refuse?: true | undefined;
  readonly resetAfter?: CutPoint | undefined;
  readonly closeAfter?: CutPoint | undefined;
  readonly status?: number | undefined;
}

export interface ProxyFault {
  readonly effects: ProxyEffects;
  readonly seed: number;
  /** Called once for each connection or request that the fault has affected. */
  readonly onHit: () => void;
}
