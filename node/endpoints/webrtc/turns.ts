// Who talks when. Turns are counted from the start of the run and go round the names that the server has told, so the
// participants of a meeting agree without a word, on whatever machines they are. Each measures its own switch, from its
// first word until the server names it: one clock is enough for that.

import type { Clock } from '../../base/clock.ts';
import type { Peer } from '../../webrtc/types.ts';
import type { EndpointContext } from '../endpoint.ts';
import type { Dialogue } from './dialogue.ts';
import type { Series } from './metrics.ts';

/** What goes on during a visit has of it. */
export interface VisitParts {
  readonly name: string;
  readonly dialogue: Pick<Dialogue, 'at'>;
  readonly context: Pick<EndpointContext, 'runStartMs' | 'rng' | 'fail'>;
  readonly clock: Clock;
  readonly series: Series;
}

interface TurnsOptions {
  readonly every: number;
  readonly share: number;
}

/** `talkers`: with or without `name`. */
export function isTurnOf(name: string, talkers: readonly string[], turn: number): boolean {
  const others = talkers.filter((other) => other !== name);
  return turn % (others.length + 1) === others.filter((other) => other < name).length;
}

export class Turns {
  /** As the server calls this participant. */
  name: string;
  /** Names of those in the meeting who have a microphone; null where the server does not tell. */
  talkers: (() => readonly string[]) | null = null;
  readonly #options: TurnsOptions;
  readonly #parts: VisitParts;
  #isTalking = true;
  /** Since when it talks, while the server has not noticed. */
  #unnamedMs: number | null = null;

  constructor(options: TurnsOptions, parts: VisitParts) {
    this.name = parts.name;
    this.#options = options;
    this.#parts = parts;
  }

  begin(peer: Pick<Peer, 'setTalking'>): void {
    const { clock, context } = this.#parts;
    this.#take(Math.floor((clock.nowMs() - context.runStartMs) / this.#options.every), peer);
  }

  /** The server says that this participant talks. */
  named(): void {
    const { series, clock } = this.#parts;
    if (this.#unnamedMs !== null) series.speakerSwitch.record(clock.nowMs() - this.#unnamedMs);
    this.#unnamedMs = null;
  }

  #take(turn: number, peer: Pick<Peer, 'setTalking'>): void {
    const { dialogue, context, clock } = this.#parts;
    const isOwn = this.talkers === null ? context.rng.float() < this.#options.share : isTurnOf(this.name, this.talkers(), turn);
    if (isOwn !== this.#isTalking) {
      this.#isTalking = isOwn;
      this.#unnamedMs = isOwn ? clock.nowMs() : null;
      peer.setTalking(isOwn);
    }
    dialogue.at(context.runStartMs + (turn + 1) * this.#options.every, () => this.#take(turn + 1, peer));
  }
}
