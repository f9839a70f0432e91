// Buffers local ICE candidates until the server has the description they belong to.

export interface TrickleCandidate {
  /** Null marks the end of candidates. */
  readonly line: string | null;
  readonly mid: string;
}

type Send = (candidates: readonly TrickleCandidate[]) => void;

export class TrickleBuffer {
  readonly #send: Send;
  #buffered: TrickleCandidate[] | null = [];

  constructor(send: Send) {
    this.#send = send;
  }

  readonly add = (line: string | null, mid: string): void => {
    if (this.#buffered === null) this.#send([{ line, mid }]);
    else this.#buffered.push({ line, mid });
  };

  /** Starts buffering while a new description is created. */
  hold(): void {
    this.#buffered ??= [];
  }

  /** Sends the buffered candidates once the server has the description. */
  release(): void {
    const buffered = this.#buffered ?? [];
    this.#buffered = null;
    if (buffered.length > 0) this.#send(buffered);
  }
}
