// Schedules speaker turns. Turns are counted from the start of the run and rotate through the names that the server
// reports, so participants on different machines agree without coordination. Each participant measures its own speaker
// switch, from when it starts talking until the server reports it, which needs only one clock.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Clock } from '../../base/clock.ts';
import type { PeerConnection } from '../../protocols/webrtc/peer.ts';
import type { VisitSeries } from './metrics.ts';
import type { SignalingClient } from './signaling-client.ts';

/** The parts of a visit that speaker turns and data messages use. */
export interface VisitContext {
  readonly name: string;
  readonly client: Pick<SignalingClient, 'at'>;
  readonly context: Pick<EndpointContext, 'runStartMs' | 'stopAtMs' | 'rng' | 'fail'>;
  readonly clock: Clock;
  readonly series: VisitSeries;
}

interface TurnsOptions {
  readonly every: number;
  readonly percentage: number;
}

/** `talkers` may or may not include `name`. */
export function isTurnOf(name: string, talkers: readonly string[], turn: number): boolean {
  const others = talkers.filter((other) => other !== name);
  return turn % (others.length + 1) === others.filter((other) => other < name).length;
}

export class SpeakerTurns {
  /** The participant's name on the server. */
  name: string;
  /** Returns the names of participants with a microphone. Null if the server does not report them. */
  talkers: (() => readonly string[]) | null = null;
  readonly #options: TurnsOptions;
  readonly #visit: VisitContext;
  #isTalking = true;
  /** When the participant started talking, until the server reports it. */
  #talkStartMs: number | null = null;

  constructor(options: TurnsOptions, visit: VisitContext) {
    this.name = visit.name;
    this.#options = options;
    this.#visit = visit;
  }

  begin(peer: Pick<PeerConnection, 'setTalking'>): void {
    const { clock, context } = this.#visit;
    this.#startTurn(Math.floor((clock.nowMs() - context.runStartMs) / this.#options.every), peer);
  }

  /** Called when the server reports this participant as the active speaker. */
  onActiveSpeaker(): void {
    const { series, clock } = this.#visit;
    if (this.#talkStartMs !== null) series.speakerSwitch.record(clock.nowMs() - this.#talkStartMs);
    this.#talkStartMs = null;
  }

  /** A mute delays the server's report, so the switch to this turn is not measured. */
  abandonSwitch(): void {
    this.#talkStartMs = null;
  }

  #startTurn(turn: number, peer: Pick<PeerConnection, 'setTalking'>): void {
    const { client, context, clock } = this.#visit;
    const isMyTurn = this.talkers === null ? context.rng.float() < this.#options.percentage : isTurnOf(this.name, this.talkers(), turn);
    if (isMyTurn !== this.#isTalking) {
      this.#isTalking = isMyTurn;
      this.#talkStartMs = isMyTurn ? clock.nowMs() : null;
      peer.setTalking(isMyTurn);
    }
    client.at(context.runStartMs + (turn + 1) * this.#options.every, () => this.#startTurn(turn + 1, peer));
  }
}
