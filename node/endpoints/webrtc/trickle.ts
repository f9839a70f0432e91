// Our candidates on their way to a server, which has no use for them before it has the description that they belong to.

export interface Candidate {
  /** Null after the last. */
  readonly line: string | null;
  readonly mid: string;
}

type Send = (candidates: readonly Candidate[]) => void;

export class Trickle {
  readonly #send: Send;
  #held: Candidate[] | null = [];

  constructor(send: Send) {
    this.#send = send;
  }

  readonly add = (line: string | null, mid: string): void => {
    if (this.#held === null) this.#send([{ line, mid }]);
    else this.#held.push({ line, mid });
  };

  /** A new description is being made. */
  hold(): void {
    this.#held ??= [];
  }

  /** The server has it. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    if (held.length > 0) this.#send(held);
  }
}
