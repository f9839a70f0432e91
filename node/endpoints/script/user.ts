// The user object that a script receives. Its methods are on the prototype and only delegate, and its members are
// created on first use, so that an idle user costs little memory.

import type { ScriptSession } from './session.ts';

export class ScriptUser {
  readonly #session: ScriptSession;

  constructor(session: ScriptSession) {
    this.#session = session;
  }

  get index(): number {
    return this.#session.context.endpointIndex;
  }

  get signal(): AbortSignal {
    return this.#session.context.signal;
  }

  // Sockets

  // Calls and players
}
