// Provisions and tears down the one meeting that `run --once` needs, through the worker's meeting code.

import type { MeetingFacts } from '../../../core/messages.ts';
import { createMeetingDesk, type MeetingDeskInit } from '../../../worker/meetings.ts';
import type { FromWorker } from '../../../worker/protocol.ts';
import type { EventLog } from './event-log.ts';

export interface SingleMeeting {
  /** Resolves with the reason for a failure, or with null. */
  readonly provision: () => Promise<string | null>;
  /** Null unless the meeting was provisioned. */
  readonly facts: () => MeetingFacts | null;
  /** Also releases the connections. Resolves with false if the meeting could not be removed. */
  readonly tearDown: () => Promise<boolean>;
}

/** These take the place of a group name in events. A group name cannot contain parentheses. */
export const PROVISION = '(provision)';
const TEARDOWN = '(teardown)';

export function createSingleMeeting(init: Omit<MeetingDeskInit, 'send' | 'trace'>, log: EventLog): SingleMeeting {
  let phase = PROVISION;
  const provisioned = Promise.withResolvers<string | null>();
  const tornDown = Promise.withResolvers<boolean>();
  const send = (message: FromWorker): void => {
    if (message.type === 'provisioned') provisioned.resolve(null);
    if (message.type === 'provision-failed') provisioned.resolve(message.message);
    if (message.type === 'torn-down') tornDown.resolve(message.failures === 0);
    if (message.type === 'note') log.add(phase, { kind: 'note', text: message.message });
  };
  const desk = createMeetingDesk({ ...init, send, trace: (event) => log.add(phase, event) });
  return {
    provision() {
      desk.provision('once', [0]);
      return provisioned.promise;
    },
    facts: () => desk.factsOf(0),
    async tearDown() {
      phase = TEARDOWN;
      const facts = desk.factsOf(0);
      if (facts === null) tornDown.resolve(true);
      else desk.teardown('once', [facts]);
      const isRemoved = await tornDown.promise;
      await desk.close();
      return isRemoved;
    },
  };
}
