// Keeps the secret values of one session known to the worker's redactor while the session lasts: its columns of a data
// table, the values of its meeting, and the latest value of each capture. Only sessions that use a secret have one.
// It also remembers a few earlier values, because an example shows earlier messages.

import type { Clock } from '../../base/clock.ts';
import { percentDecode } from '../../base/percent-decode.ts';
import type { Redactor, SecretHolder } from '../../base/redactor.ts';

/** For each name. It matches the number of requests that a session remembers. */
const REPLACED_MAX = 8;

export class SessionSecrets {
  /** `recent` returns every value that was in use at this time or later. */
  knownFromMs = Number.NEGATIVE_INFINITY;
  holder: SecretHolder | undefined;
  readonly #redactor: Redactor;
  readonly #clock: Pick<Clock, 'nowMs'> | undefined;
  readonly #held = new Map<string, string>();
  #replaced: Map<string, { readonly value: string; readonly atMs: number }[]> | undefined;
  #isReleased = false;

  /** Without a clock, it remembers no earlier values. */
  constructor(redactor: Redactor, clock?: Pick<Clock, 'nowMs'>) {
    this.#redactor = redactor;
    this.#clock = clock;
  }

  /** Replaces the earlier value of this name, or its earlier candidate. */
  set(name: string, value: string, isCandidate = false): void {
    const slot = isCandidate ? `${name} candidate` : name;
    this.#replace(slot, value);
    // The filter `urldecode` sends this form.
    if (value.includes('%')) this.#replace(`${slot} decoded`, percentDecode(value));
  }

  #replace(name: string, value: string): void {
    const previous = this.#held.get(name);
    if (previous === value) return;
    this.#redactor.hold(value);
    this.#held.set(name, value);
    const unused = this.#isReleased ? value : previous;
    if (unused !== undefined) this.#redactor.release(unused);
    if (previous === undefined || this.#clock === undefined) return;
    this.#replaced ??= new Map();
    const replaced = this.#replaced.get(name) ?? [];
    this.#replaced.set(name, replaced);
    replaced.push({ value: previous, atMs: this.#clock.nowMs() });
    if (replaced.length > REPLACED_MAX) this.knownFromMs = Math.max(this.knownFromMs, replaced.shift()!.atMs);
  }

  recent(): string[] {
    const replaced = [...(this.#replaced?.values() ?? [])].flat();
    return [...this.#held.values(), ...replaced.map(({ value }) => value), ...(this.holder?.secrets ?? [])];
  }

  release(): void {
    if (!this.#isReleased) for (const value of this.#held.values()) this.#redactor.release(value);
    this.#isReleased = true;
  }
}
