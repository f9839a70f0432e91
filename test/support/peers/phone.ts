// A third-party SIP phone that answers calls automatically.

import type { Daemon } from '../../../tools/lab/daemon.ts';

export interface Phone extends Daemon {
  readonly port: number;
  /** Returns the DTMF digits received. */
  readonly digits: () => string;
  readonly call: (to: string) => void;
  readonly hold: () => void;
  readonly resume: () => void;
  readonly hangUp: () => void;
}
