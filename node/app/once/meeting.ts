// Provisions and tears down the one meeting that `run --once` needs, through the worker's meeting code.

import type { Trace } from '../../base/trace/trace.ts';
import type { MeetingFacts } from '../../plan/plan-types.ts';
import { createMeetingRegistry, type MeetingRegistryInit } from '../../runtime/worker/meeting-registry.ts';
import type { FromWorker } from '../../runtime/worker/protocol.ts';
import type { OnceEventLog } from './event-log.ts';

export type SingleMeeting = ReturnType<typeof createSingleMeeting>;

/** These take the place of a group name in events. A group name cannot contain parentheses. */
export const PROVISION = '(provision)';
const TEARDOWN = '(teardown)';

const NOT_TORN_DOWN = 'The target accepted the request, so the meeting may exist there; it was not torn down.';

export function createSingleMeeting(init: Omit<MeetingRegistryInit, 'send' | 'trace'>, log: OnceEventLog) {
  let phase = PROVISION;
  const provisioned = Promise.withResolvers<string | null>();
  const tornDown = Promise.withResolvers<boolean>();
  const send = (message: FromWorker): void => {
    if (message.type === 'provisioned') provisioned.resolve(null);
    if (message.type === 'provision-failed')
      provisioned.resolve(message.incomplete ? `${message.message}. ${NOT_TORN_DOWN}` : message.message);
    if (message.type === 'torn-down') tornDown.resolve(message.failures === 0);
    if (message.type === 'note') log.add(phase, { kind: 'note', text: message.message });
  };
  const trace: Trace = (event) => log.add(phase, event);
  const registry = createMeetingRegistry({ ...init, send, trace });
  return {
    /** Resolves with the reason for a failure, or with null. */
    provision(): Promise<string | null> {
      registry.provision('once', [0]);
      return provisioned.promise;
    },
    /** Null unless the meeting was provisioned. */
    facts: (): MeetingFacts | null => registry.factsOf(0),
    /** Also releases the connections. Resolves with false if the meeting could not be removed. */
    async tearDown(): Promise<boolean> {
      phase = TEARDOWN;
      const facts = registry.factsOf(0);
      if (facts === null) tornDown.resolve(true);
      else registry.teardown('once', [facts]);
      const isRemoved = await tornDown.promise;
      await registry.close();
      return isRemoved;
    },
  };
}
