// Keeps the secret values of one session known to the worker's redactor while the session lasts: its columns of a data
// table, the values of its meeting, and the latest value of each capture. Only sessions that use a secret have one.

import type { Redactor } from '../../base/redactor.ts';

export class SessionSecrets {
  readonly #redactor: Redactor;
  readonly #held = new Map<string, string>();

  constructor(redactor: Redactor) {
    this.#redactor = redactor;
  }

  /** Replaces the earlier value of this name. */
  set(name: string, value: string): void {
    const previous = this.#held.get(name);
    if (previous === value) return;
    this.#redactor.hold(value);
    this.#held.set(name, value);
    if (previous !== undefined) this.#redactor.release(previous);
  }

  release(): void {
    for (const value of this.#held.values()) this.#redactor.release(value);
    this.#held.clear();
  }
}
