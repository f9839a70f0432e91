// A worker's registry of meetings: the facts received from the log, and its own requests to create or remove meetings.
// Results are sent in chunks, so that endpoints elsewhere can start while the remaining meetings are being created.

import type { Clock } from '../../base/clock.ts';
import type { Redactor } from '../../base/redactor.ts';
import type { Trace } from '../../base/trace.ts';
import type { MeetingFacts } from '../../plan/plan-types.ts';
import type { MeetingCall, ValidScenario } from '../../plan/scenario-types.ts';
import { meetingValues } from '../../plan/substitute.ts';
import type { FileReader } from '../../protocols/http/request-body.ts';
import type { ClaimId, FromWorker } from './protocol.ts';
import { createProvisioner, type Provisioner } from './provision.ts';

export interface MeetingRegistry {
  readonly learn: (facts: readonly MeetingFacts[]) => void;
  readonly factsOf: (meeting: number) => MeetingFacts | null;
  readonly provision: (id: ClaimId, meetings: readonly number[]) => void;
  readonly teardown: (id: ClaimId, meetings: readonly MeetingFacts[]) => void;
  readonly close: () => Promise<void>;
}

export interface MeetingRegistryInit {
  readonly scenario: ValidScenario;
  readonly redactor: Redactor;
  readonly clock: Clock;
  readonly admitTarget: (url: string) => void;
  readonly send: (message: FromWorker) => void;
  readonly readFile: FileReader;
  readonly trace?: Trace | undefined;
}

/** Facts per message. Smaller chunks reach waiting endpoints sooner, but each costs a log entry. */
const FACTS_PER_MESSAGE = 25;

export function createMeetingRegistry({ scenario, send, ...shared }: MeetingRegistryInit): MeetingRegistry {
  const known = new Map<number, MeetingFacts>();
  const stopping = new AbortController();
  const provisionerOf = (call: MeetingCall | null | undefined, isCreating: boolean): Provisioner | null => {
    if (call === null || call === undefined) return null;
    const valuesOf = (meeting: number) => meetingValues(scenario, meeting, isCreating ? null : (known.get(meeting) ?? null));
    return createProvisioner({ ...shared, call, valuesOf, secretCaptures: scenario.secrets.meeting, signal: stopping.signal }, isCreating);
  };
  const creator = provisionerOf(scenario.meetings?.provision, true);
  const remover = provisionerOf(scenario.meetings?.teardown, false);

  const provisionMeetings = async (id: ClaimId, meetings: readonly number[]): Promise<void> => {
    let chunk: MeetingFacts[] = [];
    const flush = (): void => {
      if (chunk.length > 0) send({ type: 'provisioned', id, facts: chunk });
      chunk = [];
    };
    const recordFacts = (facts: MeetingFacts): void => {
      known.set(facts.meeting, facts);
      chunk.push(facts);
      if (chunk.length >= FACTS_PER_MESSAGE) flush();
    };
    if (creator === null) for (const meeting of meetings) recordFacts({ meeting, values: {} });
    const result = creator === null ? { message: null } : await creator.callAll(meetings, recordFacts);
    flush();
    if (result.message !== null) send({ type: 'provision-failed', id, message: result.message });
  };
  const removeMeetings = async (id: ClaimId, facts: readonly MeetingFacts[]): Promise<void> => {
    for (const entry of facts) if (!known.has(entry.meeting)) known.set(entry.meeting, entry);
    const removed: number[] = [];
    const meetings = facts.map(({ meeting }) => meeting);
    const result =
      remover === null ? { failures: 0, message: null } : await remover.callAll(meetings, ({ meeting }) => removed.push(meeting));
    if (result.message !== null) send({ type: 'note', level: 'warn', message: `teardown: ${result.message}` });
    send({ type: 'torn-down', id, meetings: remover === null ? meetings : removed, failures: result.failures });
  };
  return {
    learn(facts) {
      for (const entry of facts) known.set(entry.meeting, entry);
    },
    factsOf: (meeting) => known.get(meeting) ?? null,
    provision: (id, meetings) => {
      provisionMeetings(id, meetings).catch((error) => send({ type: 'provision-failed', id, message: String(error) }));
    },
    teardown: (id, meetings) => {
      removeMeetings(id, meetings).catch(() => send({ type: 'torn-down', id, meetings: [], failures: meetings.length }));
    },
    async close() {
      stopping.abort();
      await Promise.allSettled([creator?.close(), remover?.close()]);
    },
  };
}
