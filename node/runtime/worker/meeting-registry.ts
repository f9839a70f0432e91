// A worker's registry of meetings: the facts received from the log, and its own requests to create or remove meetings.
// Results are sent in chunks, so that endpoints elsewhere can start while the remaining meetings are being created.

import type { MeetingFacts } from '../../plan/plan-types.ts';
import { type MeetingCall, meetingCalls, type ValidScenario } from '../../plan/scenario-types.ts';
import { meetingValues } from '../../plan/substitute.ts';
import type { ClaimId, FromWorker } from './protocol.ts';
import { createProvisioner, type ProvisionInit } from './provision.ts';
import type { SetupData } from './setup-data.ts';

export interface MeetingRegistryInit
  extends Pick<ProvisionInit, 'runValues' | 'redactor' | 'clock' | 'admitTarget' | 'readFile' | 'trace'> {
  readonly scenario: ValidScenario;
  readonly setupData?: Pick<SetupData, 'values'>;
  readonly send: (message: FromWorker) => void;
}

interface Provisioning {
  readonly created: number[];
  isHalted: boolean;
  /** Never rejects. */
  done?: Promise<void>;
}

/** Facts per message. Smaller chunks reach waiting endpoints sooner, but each costs a log entry. */
const FACTS_PER_MESSAGE = 25;

export function createMeetingRegistry({ scenario, setupData, send, ...shared }: MeetingRegistryInit) {
  const known = new Map<number, MeetingFacts>();
  const stopping = new AbortController();
  const warnedMeetings = new Set<number>();
  const warnOfDuplicate = (meeting: number, problem: string): void => {
    if (warnedMeetings.has(meeting)) return;
    warnedMeetings.add(meeting);
    send({ type: 'note', level: 'warn', message: `meeting ${meeting} may have a copy on the target that is not torn down: ${problem}` });
  };
  const provisionerOf = (calls: readonly MeetingCall[], isCreating: boolean) => {
    if (calls.length === 0) return null;
    const valuesOf = (meeting: number) =>
      Object.assign(meetingValues(scenario, meeting, isCreating ? null : (known.get(meeting) ?? null)), setupData?.values);
    const onUnanswered = isCreating ? warnOfDuplicate : undefined;
    return createProvisioner(
      { ...shared, calls, valuesOf, onUnanswered, settings: scenario, secretCaptures: scenario.secrets.meeting, signal: stopping.signal },
      isCreating,
    );
  };
  const creator = provisionerOf(meetingCalls(scenario.meetings?.provision), true);
  const remover = provisionerOf(meetingCalls(scenario.meetings?.teardown), false);

  const provisionings = new Map<ClaimId, Provisioning>();

  /** Tears down meetings whose response was unusable, as far as their values allow. Returns the others. */
  const removeIncomplete = async (accepted: readonly MeetingFacts[]): Promise<number[]> => {
    const left = new Set(accepted.map(({ meeting }) => meeting));
    for (const facts of accepted) known.set(facts.meeting, facts);
    await remover?.callAll([...left], ({ meeting }) => left.delete(meeting));
    for (const { meeting } of accepted) known.delete(meeting);
    return [...left];
  };
  const provisionMeetings = async (id: ClaimId, meetings: readonly number[], provisioning: Provisioning): Promise<void> => {
    let chunk: MeetingFacts[] = [];
    const flush = (): void => {
      if (chunk.length > 0) send({ type: 'provisioned', id, facts: chunk });
      chunk = [];
    };
    const recordFacts = (facts: MeetingFacts): void => {
      known.set(facts.meeting, facts);
      provisioning.created.push(facts.meeting);
      chunk.push(facts);
      if (chunk.length >= FACTS_PER_MESSAGE) flush();
    };
    if (creator === null) for (const meeting of meetings) recordFacts({ meeting, values: {} });
    const result = await creator?.callAll(meetings, recordFacts, () => provisioning.isHalted);
    flush();
    if (result?.message == null) return;
    const incomplete = await removeIncomplete(result.accepted);
    send({ type: 'provision-failed', id, message: result.message, ...(incomplete.length > 0 && { incomplete }) });
  };
  const removeMeetings = async (id: ClaimId, facts: readonly MeetingFacts[]): Promise<void> => {
    for (const entry of facts) if (!known.has(entry.meeting)) known.set(entry.meeting, entry);
    // If the run ends during provisioning, the log does not have the latest meetings yet.
    const provisioning = provisionings.get(id);
    if (provisioning !== undefined) {
      provisioning.isHalted = true;
      await provisioning.done;
    }
    const removed: number[] = [];
    const meetings = [...new Set([...facts.map(({ meeting }) => meeting), ...(provisioning?.created ?? [])])];
    const result =
      remover === null ? { failures: 0, message: null } : await remover.callAll(meetings, ({ meeting }) => removed.push(meeting));
    if (result.message !== null) send({ type: 'note', level: 'warn', message: `teardown: ${result.message}` });
    send({ type: 'torn-down', id, meetings: remover === null ? meetings : removed, failures: result.failures });
  };
  return {
    learn(facts: readonly MeetingFacts[]): void {
      for (const entry of facts) known.set(entry.meeting, entry);
    },
    factsOf: (meeting: number): MeetingFacts | null => known.get(meeting) ?? null,
    provision: (id: ClaimId, meetings: readonly number[]): void => {
      const provisioning: Provisioning = { created: [], isHalted: false };
      provisionings.set(id, provisioning);
      provisioning.done = provisionMeetings(id, meetings, provisioning).catch((error) =>
        send({ type: 'provision-failed', id, message: String(error) }),
      );
    },
    teardown: (id: ClaimId, meetings: readonly MeetingFacts[]): void => {
      removeMeetings(id, meetings).catch(() => send({ type: 'torn-down', id, meetings: [], failures: meetings.length }));
    },
    async close(): Promise<void> {
      stopping.abort();
      await Promise.allSettled([creator?.close(), remover?.close()]);
    },
  };
}

export type MeetingRegistry = ReturnType<typeof createMeetingRegistry>;
