// What the ORTC objects of a call need from its visit.

import type { TrackExpectations } from '../../../protocols/webrtc/expectations.ts';
import type { VisitContext } from '../speaker-turns.ts';
import type { SignalingHost } from '../types.ts';

export interface OrtcHost extends VisitContext, Pick<SignalingHost, 'openPeer' | 'expectMedia'> {
  readonly expectations: TrackExpectations;
  readonly timeoutMs: number;
  readonly isActive: () => boolean;
}
