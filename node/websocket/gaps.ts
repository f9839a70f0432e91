// Finds messages that did not arrive, by the numbers at the end of their ids: each sender counts its messages, so a
// jump tells how many are missing. What was sent before this receiver first heard a sender is not counted, and order
// within one connection is kept by TCP. Most of a large audience hear one sender: only a second one needs a table.

import type { Recorder } from '../report/stats-types.ts';

/** Senders remembered by one receiver; beyond them arrivals are counted without looking for gaps. */
const SENDERS_MAX = 512;

/** Ids are `<sender>.<number>`. */
interface Id {
  readonly text: string;
  readonly sender: string;
  /** Negative when it has none. */
  readonly number: number;
}

/** What all receivers of a group share: the same message is heard by thousands, one after the other. */
export class SentIds {
  #last: Id = { text: '', sender: '', number: -1 };

  read(text: string): Id {
    if (text === this.#last.text) return this.#last;
    const dot = text.lastIndexOf('.');
    const number = Number(text.slice(dot + 1));
    const sender = text.slice(0, Math.max(0, dot));
    const isNumbered = dot > 0 && Number.isSafeInteger(number);
    this.#last = { text, sender: sender === this.#last.sender ? this.#last.sender : sender, number: isNumbered ? number : -1 };
    return this.#last;
  }
}

export class Gaps {
  readonly #ids: SentIds;
  readonly #ratio: ReturnType<Recorder['rate']>;
  #sender = '';
  #last = -1;
  #others: Map<string, number> | null = null;

  constructor(ids: SentIds, ratio: ReturnType<Recorder['rate']>) {
    this.#ids = ids;
    this.#ratio = ratio;
  }

  /** A message with this id arrived. */
  note(text: string): void {
    this.#ratio.add(true);
    const { sender, number } = this.#ids.read(text);
    if (number < 0) return;
    if (this.#last < 0) {
      this.#sender = sender;
      this.#last = number;
    } else if (sender === this.#sender) this.#last = this.#count(this.#last, number);
    else this.#noteOther(sender, number);
  }

  #noteOther(sender: string, number: number): void {
    this.#others ??= new Map();
    const last = this.#others.get(sender);
    if (last !== undefined) this.#others.set(sender, this.#count(last, number));
    else if (this.#others.size < SENDERS_MAX - 1) this.#others.set(sender, number);
  }

  /** The highest number heard. */
  #count(last: number, number: number): number {
    if (number > last + 1) this.#ratio.add(false, number - last - 1);
    return Math.max(last, number);
  }
}
