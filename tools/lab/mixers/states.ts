// The healthy and broken states into which the lab can put its mixers, each with the error cause that a run must report.

import type { MeetingCause } from '../../../node/stats/metrics/meeting-metrics.ts';
import { CONFBRIDGE_PIN, type ConfBridgeMode } from './confbridge.ts';

/** The lossy ConfBridge does not receive a fifth of the packets that are sent to it. */
export type MixerName = 'ConfBridge' | 'lossy ConfBridge' | 'AudioBridge';

export interface MixerState {
  readonly mixer: MixerName;
  readonly title: string;
  /** Null for a healthy state. */
  readonly cause: MeetingCause | null;
  /** How the room treats its members. AudioBridge supports only `healthy` and `muted`. */
  readonly mode: ConfBridgeMode;
  /** Replaces `mode` for the H.323 caller. */
  readonly h323Mode?: ConfBridgeMode;
  readonly pin?: string;
  /** The number of meetings that are sent to the one room. The default is 1. */
  readonly meetings?: number;
}

export const HEALTHY_STATES: readonly MixerState[] = [
  { mixer: 'ConfBridge', title: 'healthy', cause: null, mode: 'healthy' },
  { mixer: 'ConfBridge', title: 'healthy, with a PIN', cause: null, mode: 'pin', pin: CONFBRIDGE_PIN },
  { mixer: 'ConfBridge', title: 'healthy, with noise reduction', cause: null, mode: 'denoised' },
  { mixer: 'AudioBridge', title: 'healthy', cause: null, mode: 'healthy' },
];

export const BROKEN_STATES: readonly MixerState[] = [
  { mixer: 'ConfBridge', title: 'the mix is silent', cause: 'audio-silent', mode: 'muted' },
  { mixer: 'ConfBridge', title: 'everyone is on hold', cause: 'meeting-unheard', mode: 'holdMusic' },
  { mixer: 'ConfBridge', title: 'two meetings share a room', cause: 'crosstalk', mode: 'healthy', meetings: 2 },
  { mixer: 'ConfBridge', title: 'the audio is 2 s late', cause: 'audio-late', mode: 'late2000' },
  { mixer: 'ConfBridge', title: 'every caller is alone', cause: 'audio-silent', mode: 'alone' },
  { mixer: 'ConfBridge', title: 'nobody leaves the PIN menu', cause: 'meeting-unheard', mode: 'menu', pin: '9999' },
  { mixer: 'ConfBridge', title: 'one speaker is missing', cause: 'speaker-missing', mode: 'healthy', h323Mode: 'muted' },
  { mixer: 'ConfBridge', title: 'callers hear only themselves', cause: 'own-echo', mode: 'echo' },
  { mixer: 'lossy ConfBridge', title: 'the mixer loses 20% of its input', cause: 'audio-choppy', mode: 'healthy' },
  { mixer: 'AudioBridge', title: 'the room is muted', cause: 'audio-silent', mode: 'muted' },
  { mixer: 'AudioBridge', title: 'two meetings share a room', cause: 'crosstalk', mode: 'healthy', meetings: 2 },
];

/** Returns the state of each meeting in a scenario for these states. */
export const statesByMeeting = (states: readonly MixerState[]): MixerState[] =>
  states.flatMap((state) => Array.from({ length: state.meetings ?? 1 }, () => state));
