// Tells the time for which a stream has waited for its peer from the time for which it has waited for this process (P8).

export class StreamTiming {
  /**
   * The sum of the round trips so far. It is valid in `onOpen`, because the two sides take turns until then. It includes
   * neither name lookups nor the time that this side needs to respond.
   */
  waitedMs = 0;
  /** Right after a `write`, this is the time at which the bytes were handed to the network. A later arrival moves it on. */
  writtenMs: number;
  /** How much later than its model demands an impaired link has passed on the latest bytes. */
  writeLatenessMs = 0;
  /**
   * During `onOpen` and `onBytes`: whether the time of the last byte is that of its arrival. Otherwise it is an upper
   * bound, as it always is for the earlier bytes of a read, because the kernel merges segments that wait.
   */
  isExact = false;
  /** Whether the bytes cross an impaired link, which this process runs. */
  readonly isImpaired: boolean;

  constructor(startMs: number, isImpaired = false) {
    this.isImpaired = isImpaired;
    this.writtenMs = startMs;
  }

  noteArrival(atMs: number, isExact: boolean): void {
    this.isExact = isExact;
    if (atMs <= this.writtenMs) return;
    this.waitedMs += atMs - this.writtenMs;
    this.writtenMs = atMs;
  }
}
