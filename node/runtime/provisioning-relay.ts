// Carries the setup's result and the meetings' values between the core, whose log holds them encrypted, and the
// workers, which need them in plain text.

import type { EventDraft, StartEffect } from '../core/events.ts';
import { provisionedMeetings } from '../core/provisioning.ts';
import type { NodeState } from '../core/state.ts';
import { meetingFactsOf } from '../core/view.ts';
import type { ValueCipher } from './value-cipher.ts';
import type { WorkerPool } from './worker-pool/worker-pool.ts';

type ProvisioningEffect = Extract<StartEffect, { what: 'provision' | 'teardown' | 'run-hook' | 'stop-setup' | 'share-setup' }>;

export class ProvisioningRelay {
  readonly #state: NodeState;
  readonly #cipher: ValueCipher;
  readonly #pool: WorkerPool;
  readonly #meetingsSent = new Set<number>();

  constructor(state: NodeState, cipher: ValueCipher, pool: WorkerPool) {
    this.#state = state;
    this.#cipher = cipher;
    this.#pool = pool;
  }

  perform(start: ProvisioningEffect): void {
    switch (start.what) {
      case 'provision':
        return this.#pool.provision(start.claim, start.meetings);
      case 'teardown': {
        const { facts } = provisionedMeetings(this.#state);
        const meetings = start.meetings.flatMap((meeting) => facts.get(meeting)?.facts ?? []);
        return this.#pool.teardown(start.claim, meetings.map(this.#cipher.decrypt));
      }
      case 'run-hook':
        return this.#pool.runHook(start.hook);
      case 'stop-setup':
        return this.#pool.stopSetup();
      case 'share-setup':
        return this.#pool.shareSetup(this.#cipher.decryptText(start.data) ?? '');
    }
  }

  /** Sends each meeting's facts to the workers once. They never change. */
  forwardMeetings(): void {
    const added = meetingFactsOf(this.#state).filter(({ meeting }) => !this.#meetingsSent.has(meeting));
    for (const { meeting } of added) this.#meetingsSent.add(meeting);
    if (added.length > 0) this.#pool.meetings(added.map(this.#cipher.decrypt));
  }
}

/** Returns a worker's event with the values encrypted that the core will append to the log. */
export function encryptedEvent(event: EventDraft, cipher: ValueCipher): EventDraft {
  if (event.type === 'meetings-provisioned') return { ...event, facts: event.facts.map(cipher.encrypt) };
  return event.type === 'hook-finished' && event.data !== '' ? { ...event, data: cipher.encryptText(event.data) } : event;
}
