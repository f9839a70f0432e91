// Remembers the latest cookies that a session received, so that they are masked if the target repeats one without its name.
// A jar cannot serve for that: most journeys have none, and the others empty it after each iteration.

import { credentialsOfHeader, OBSERVED_LENGTH_MIN } from '../../base/secrets.ts';
import { headersOfHead, type ResponseHead } from './exchange.ts';

/** Their heads stay unparsed, because many servers set a cookie in every response to a request without one. */
const RESPONSES_MAX = 8;

const bySession = new WeakMap<object, ReceivedCookies>();

export class ReceivedCookies {
  readonly #heads: ResponseHead[] = [];
  #nextSlot = 0;

  static of(session: object): ReceivedCookies {
    const cookies = bySession.get(session) ?? new ReceivedCookies();
    bySession.set(session, cookies);
    return cookies;
  }

  static secretsOf(session: object | undefined): string[] {
    const cookies = session && bySession.get(session);
    if (cookies === undefined) return [];
    const lines = cookies.#heads.flatMap((head) => headersOfHead(head)['set-cookie'] ?? []);
    return lines.flatMap((line) => credentialsOfHeader('set-cookie', line)).filter(({ length }) => length >= OBSERVED_LENGTH_MIN);
  }

  add(head: ResponseHead): void {
    this.#heads[this.#nextSlot] = head;
    this.#nextSlot = (this.#nextSlot + 1) % RESPONSES_MAX;
  }
}
