// Coordinates faults that overlap on a host. A service cannot be judged while another fault may be keeping it down, so its check
// passes to a fault that ends later. Each fault has an inbox in the journal, with one line of JSON for each message.

import { rmSync } from 'node:fs';
import type { TargetService } from '../../fault.ts';
import type { FaultJournal } from '../journal.ts';
import { readTextOrEmpty } from '../processes.ts';
import { parseLine, writeJournalFile } from '../signal-log.ts';

interface Message {
  readonly check: TargetService;
  /** The service that a `kill` has left to its supervisor. */
  readonly killed: string;
  /** The fault has begun its own checks, and takes no more. */
  readonly isClosed: true;
}

export class Overlaps {
  readonly #journal: FaultJournal;
  readonly #tag: string;

  constructor(journal: FaultJournal, tag: string) {
    this.#journal = journal;
    this.#tag = tag;
  }

  /** Returns the checks that earlier faults have passed to this one. */
  close(): TargetService[] {
    this.#trySend(this.#tag, { isClosed: true });
    return this.#read(this.#tag).flatMap(({ check }) => check ?? []);
  }

  /** Returns the name of the fault that has taken the check, if any. */
  handOver(check: TargetService): string | undefined {
    // The inbox is read again, because its fault may have closed it meanwhile.
    return this.#others().find(({ tag }) => this.#isOpen(tag) && this.#trySend(tag, { check }) && this.#isOpen(tag))?.entry?.name;
  }

  /** Returns whether another fault may have stopped the service on purpose, and would then start it itself. */
  mayHoldDown(name: string): boolean {
    return this.#others().some(({ tag, entry }) => {
      const { confirmMs, services, isOpaque } = entry?.changes[0] ?? {};
      return this.#isOpen(tag) && (isOpaque || (confirmMs !== undefined && services?.[0]?.name === name));
    });
  }

  isAnyActive(): boolean {
    return this.#others().some(({ tag }) => this.#isOpen(tag));
  }

  announceKill(killed: string): void {
    for (const tag of [this.#tag, ...this.#others().map((other) => other.tag)]) this.#trySend(tag, { killed });
  }

  wasKilled(name: string): boolean {
    return this.#read(this.#tag).some(({ killed }) => killed === name);
  }

  #others() {
    return this.#journal.records().filter(({ kind, tag, owner }) => kind === 'fault' && tag !== this.#tag && owner !== null);
  }

  #isOpen(tag: string): boolean {
    return !this.#read(tag).some(({ isClosed }) => isClosed) && this.#others().some((other) => other.tag === tag);
  }

  #read(tag: string): Partial<Message>[] {
    return readTextOrEmpty(this.#journal.inboxPathOf(tag))
      .split('\n')
      .map(parseLine<Message>);
  }

  /** A full or read-only disk must not prevent healing. */
  #trySend(tag: string, message: Partial<Message>): boolean {
    const inboxPath = this.#journal.inboxPathOf(tag);
    try {
      writeJournalFile(inboxPath, `\n${JSON.stringify(message)}`, { flag: 'a' });
      // A fault removes its record before its inbox. If the record is gone, nobody else would remove this file.
      const hasEnded = tag !== this.#tag && !this.#journal.records().some((record) => record.tag === tag);
      if (hasEnded) rmSync(inboxPath, { force: true });
      return !hasEnded;
    } catch {
      return false;
    }
  }
}
