// The messages that one connection has skipped, and that may still arrive. They are kept as ranges of sequence numbers,
// so a long outage costs no more memory than one message.

/** Beyond this, the oldest gap counts as lost early, and in `ws_msgs_untracked`. A full list takes about 20 kB. */
const GAPS_MAX = 256;

interface Gap {
  readonly sender: string;
  readonly from: number;
  readonly to: number;
  readonly openedMs: number;
}

const sizeOf = ({ from, to }: Gap): number => to - from + 1;

export class OpenGaps {
  /** Oldest first. */
  readonly #gaps: Gap[] = [];
  #lost = 0;
  #overdue = 0;
  #untracked = 0;
  /** The gaps that had opened by this time have been counted as overdue. */
  #overdueByMs = Number.NEGATIVE_INFINITY;

  get isEmpty(): boolean {
    return this.#gaps.length === 0 && this.#lost === 0;
  }

  /** `from` and `to` are the first and last missing number. */
  open(sender: string, from: number, to: number, openedMs: number): void {
    this.#gaps.push({ sender, from, to, openedMs });
    this.#limit();
  }

  /** Returns when the message's gap opened, or null if the message was not missing. */
  fill(sender: string, number: number): number | null {
    const index = this.#gaps.findLastIndex((gap) => gap.from <= number && number <= gap.to && gap.sender === sender);
    const gap = this.#gaps[index];
    if (gap === undefined) return null;
    const remainders = [
      { ...gap, to: number - 1 },
      { ...gap, from: number + 1 },
    ];
    this.#gaps.splice(index, 1, ...remainders.filter(({ from, to }) => from <= to));
    this.#limit();
    return gap.openedMs;
  }

  /** Gives up the gaps that had opened by this time. Returns how many messages were lost since the last call. */
  takeLost(openedByMs: number): number {
    while (this.#gaps.length > 0 && this.#gaps[0]!.openedMs <= openedByMs) this.#giveUpOldest();
    const lost = this.#lost;
    this.#lost = 0;
    return lost;
  }

  /** Like `takeLost`, but the gaps stay open. A message is returned once, at the latest when it is lost. */
  takeOverdue(openedByMs: number): number {
    let overdue = this.#overdue;
    for (const gap of this.#gaps) if (gap.openedMs > this.#overdueByMs && gap.openedMs <= openedByMs) overdue += sizeOf(gap);
    this.#overdueByMs = Math.max(this.#overdueByMs, openedByMs);
    this.#overdue = 0;
    return overdue;
  }

  /** Returns how many messages were given up early since the last call, because too many gaps were open. */
  takeUntracked(): number {
    const untracked = this.#untracked;
    this.#untracked = 0;
    return untracked;
  }

  #limit(): void {
    if (this.#gaps.length <= GAPS_MAX) return;
    this.#untracked += sizeOf(this.#gaps[0]!);
    this.#giveUpOldest();
  }

  #giveUpOldest(): void {
    const gap = this.#gaps.shift()!;
    this.#lost += sizeOf(gap);
    if (gap.openedMs > this.#overdueByMs) this.#overdue += sizeOf(gap);
  }
}
