// Tracks the publishers that the server reports for a room, and selects those that one participant subscribes to. The
// choice is random, to spread the load, and a publisher that leaves is replaced.

import type { Rng } from '../../base/rng.ts';

/** Further publishers are ignored. */
const MEMBERS_MAX = 5_000;

export class RoomRoster<Member> {
  readonly #members = new Map<string, Member>();
  readonly #chosen = new Set<string>();

  get members(): Member[] {
    return [...this.#members.values()];
  }

  /** A full roster stands for any number of publishers. */
  get size(): number {
    return this.#members.size < MEMBERS_MAX ? this.#members.size : Number.POSITIVE_INFINITY;
  }

  get chosen(): Member[] {
    return [...this.#chosen].map((id) => this.#members.get(id) as Member);
  }

  get(id: string): Member | undefined {
    return this.#members.get(id);
  }

  set(id: string, member: Member): void {
    if (this.#members.size < MEMBERS_MAX || this.#members.has(id)) this.#members.set(id, member);
  }

  delete(id: string): void {
    this.#members.delete(id);
    this.#chosen.delete(id);
  }

  /** Selects up to `count` matching members. Previous selections are kept. */
  choose(count: number, isEligible: (member: Member) => boolean, rng: Rng): Member[] {
    const chosen = this.#chosen;
    const candidates = chosen.size < count ? [...this.#members].filter(([id, member]) => !chosen.has(id) && isEligible(member)) : [];
    while (chosen.size < count && candidates.length > 0)
      for (const [id] of candidates.splice(rng.below(candidates.length), 1)) chosen.add(id);
    return this.chosen;
  }
}
