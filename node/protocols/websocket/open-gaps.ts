// The messages that one connection has skipped, and that may still arrive. They are kept as ranges of sequence numbers,
// so a long outage costs no more memory than one message.

/** Beyond this, the oldest gap counts as lost early. A full list takes about 20 kB. */
const GAPS_MAX = 256;

interface Gap {
  readonly sender: string;
  readonly from: number;
  readonly to: number;
  readonly openedMs: number;
}

export class OpenGaps {
  /** Oldest first. */
  readonly #gaps: Gap[] = [];
  #lost = 0;

  get isEmpty(): boolean {
    return this.#gaps.length === 0 && this.#lost === 0;
  }

  /** `from` and `to` are the first and last missing number. */
  open(sender: string, from: number, to: number, openedMs: number): void {
    this.#gaps.push({ sender, from, to, openedMs });
    this.#limit();
  }

  /** Returns false if the message was not missing. */
  fill(sender: string, number: number): boolean {
    const index = this.#gaps.findLastIndex((gap) => gap.from <= number && number <= gap.to && gap.sender === sender);
    const gap = this.#gaps[index];
    if (gap === undefined) return false;
    const remainders = [
      { ...gap, to: number - 1 },
      { ...gap, from: number + 1 },
    ];
    this.#gaps.splice(index, 1, ...remainders.filter(({ from, to }) => from <= to));
    this.#limit();
    return true;
  }

  /** Gives up the gaps that had opened by this time. Returns how many messages were lost since the last call. */
  takeLost(openedByMs: number): number {
    while (this.#gaps.length > 0 && this.#gaps[0]!.openedMs <= openedByMs) this.#giveUpOldest();
    const lost = this.#lost;
    this.#lost = 0;
    return lost;
  }

  #limit(): void {
    if (this.#gaps.length > GAPS_MAX) this.#giveUpOldest();
  }

  #giveUpOldest(): void {
    const { from, to } = this.#gaps.shift()!;
    this.#lost += to - from + 1;
  }
}
