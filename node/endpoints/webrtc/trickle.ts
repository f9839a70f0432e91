// Buffers local ICE candidates until the server has the description they belong to.

export interface TrickleCandidate {
  /** Null marks the end of candidates. */
  readonly line: string | null;
  readonly mid: string;
}

type Send = (candidates: readonly TrickleCandidate[]) => void;

export class TrickleBuffer {
  readonly #send: Send;
  #held: TrickleCandidate[] | null = [];

  constructor(send: Send) {
    this.#send = send;
  }

  readonly add = (line: string | null, mid: string): void => {
    if (this.#held === null) this.#send([{ line, mid }]);
    else this.#held.push({ line, mid });
  };

  /** Starts buffering while a new description is created. */
  hold(): void {
    this.#held ??= [];
  }

  /** Sends the buffered candidates once the server has the description. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    if (held.length > 0) this.#send(held);
  }
}
