// Manages the SIPp processes of one group in one worker. Each endpoint occupies a call slot, and a process runs as many
// concurrent calls as it has occupied slots. A new process starts when no slot is free for the destination. A process
// whose last endpoint leaves finishes its calls and exits.

import { createSocket } from 'node:dgram';
import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import type { Clock, TimerEntry } from '../../base/clock.ts';
import { withIdentifiers } from '../../base/trace/session-history.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { CallOutcomes } from './call-outcomes.ts';
import type { SippDestination } from './command.ts';
import type { SippOptions } from './options.ts';
import type { SippExitError } from './outcome.ts';
import { type InjectionPartition, SippProcess } from './process.ts';

interface Slot {
  readonly context: EndpointContext;
  readonly release: () => void;
  /** Number of statistics rows when the endpoint left. A later row shows whether its call has ended. */
  leftAtRow: number;
  /** Null until the process has the outcome of a call. */
  calls: Expectation | null;
}

interface PooledProcess {
  readonly key: string;
  readonly process: SippProcess;
  /** Occupied slots, which set the process's call limit. */
  readonly slots: Set<Slot>;
  /** Endpoints that have left and wait for their call to end. */
  readonly leaving: Set<Slot>;
  /** Occupied slots that have no answered call yet, in arrival order. */
  readonly unjoined: Set<Slot>;
  readonly startedMs: number;
  readonly outcomes: CallOutcomes;
  answered: number;
  /** The process accepts no more endpoints. */
  isClosing: boolean;
}

/** Endpoints that join or leave within one interval change the call limit in a single step. */
const POLL_MS = 200;
/** Deliveries are reported at every poll, which a busy worker may delay. */
const REPORT_INTERVAL_MS_MAX = 5_000;
/** Fraction of the grace period that SIPp may use to finish its calls before it is killed. */
const GRACE_FRACTION = 0.9;

export function createSippProcessPool(group: GroupContext<SippOptions>) {
  const { options, clock } = group;
  const control = createSocket('udp4').unref();
  const pooledProcesses = new Set<PooledProcess>();
  let startedCount = 0;
  let isClosed = false;

  const poll = (pooled: PooledProcess): void => {
    pooled.process.poll();
    updateSlots(pooled);
    reportDelivery(pooled, clock.nowMs());
    if (pooled.process.statistics.rows > 0 || clock.nowMs() - pooled.startedMs <= options.startTimeout) return;
    handleExit(pooled, {
      side: 'generator',
      cause: 'simulator-silent',
      example: `no statistics within ${options.startTimeout} ms of starting`,
    });
    pooled.process.kill();
  };
  /** Calls made by exited processes, per partition of the injection rows. */
  const used = new Map<number, number>();
  const spawnProcess = (destination: SippDestination, key: string, rowPartition: Omit<InjectionPartition, 'used'>): PooledProcess => {
    const slots = new Set<Slot>();
    const leaving = new Set<Slot>();
    const onFailedCall = (cause: string, response: string | null, callId: string | undefined): void => {
      const context = nextSlot(slots, leaving)?.context;
      const example = `${response === null ? '' : `${response}, in response to `}a SIPp call to ${destination.server}`;
      if (context !== undefined) withIdentifiers(context, { callId }, () => context.fail(cause, example));
    };
    const process = new SippProcess({
      group,
      destination,
      number: startedCount++,
      partition: { ...rowPartition, used: used.get(rowPartition.index) ?? 0 },
      control,
      slots: () => slots.size,
      onFailedCall,
    });
    const startedMs = clock.nowMs();
    const outcomes = new CallOutcomes(options.calls);
    const pooled: PooledProcess = { key, process, slots, leaving, unjoined: new Set(), startedMs, outcomes, answered: 0, isClosing: false };
    pooledProcesses.add(pooled);
    const timer = setInterval(() => poll(pooled), POLL_MS);
    process.ended.then((outcome) => {
      updateSlots(pooled);
      used.set(rowPartition.index, (used.get(rowPartition.index) ?? 0) + process.statistics.started);
      handleExit(pooled, outcome);
      pooledProcesses.delete(pooled);
      clearInterval(timer);
    });
    return pooled;
  };
  return {
    /** Resolves when the endpoint has left. */
    runSession(context: EndpointContext, destination: SippDestination): Promise<void> {
      const rowPartition = partitionFor(options, context);
      const key = JSON.stringify([destination, rowPartition.index]);
      const isFree = (pooled: PooledProcess): boolean =>
        !pooled.isClosing && pooled.key === key && pooled.slots.size < options.endpointsPerProcess;
      return occupySlot([...pooledProcesses].find(isFree) ?? spawnProcess(destination, key, rowPartition), context, clock);
    },
    flush: () => pooledProcesses.forEach(poll),
    async close() {
      const all = [...pooledProcesses];
      for (const { process } of all) process.kill();
      await Promise.all(all.map(({ process }) => process.ended));
      if (!isClosed) control.close();
      isClosed = true;
    },
  };
}

/** Returns the partition of injection rows for this endpoint and the others in its process. */
function partitionFor(
  { inject, endpointsPerProcess }: SippOptions,
  { endpointIndex, partition }: EndpointContext,
): Omit<InjectionPartition, 'used'> {
  if (inject.length === 0) return { index: 0, count: 1 };
  const { stripe, stripes, endpointsMax } = partition;
  const processCount = Math.max(1, Math.ceil(endpointsMax / endpointsPerProcess));
  const processIndex = Math.floor(Math.floor(endpointIndex / stripes) / endpointsPerProcess) % processCount;
  return { index: stripe + stripes * processIndex, count: stripes * processCount };
}

function occupySlot(pooled: PooledProcess, context: EndpointContext, clock: Clock): Promise<void> {
  const { process, slots, leaving, unjoined } = pooled;
  const { signal } = context;
  return new Promise((resolve) => {
    let deadline: TimerEntry | null = null;
    const release = (): void => {
      for (const set of [slots, leaving, unjoined]) set.delete(slot);
      signal.removeEventListener('abort', leave);
      if (deadline !== null) clock.cancel(deadline);
      resolve();
    };
    const slot: Slot = { context, release, leftAtRow: 0, calls: null };
    const leave = (): void => {
      slots.delete(slot);
      unjoined.delete(slot);
      const isLast = slots.size === 0;
      if (isLast) pooled.isClosing = true;
      if (signal.reason === 'now') {
        if (isLast && leaving.size === 0) process.kill();
        else if (isLast) process.finish();
        return release();
      }
      leaving.add(slot);
      slot.leftAtRow = process.statistics.rows;
      if (isLast) process.finish();
      deadline = clock.at(clock.nowMs() + context.graceMs * GRACE_FRACTION, () => {
        // The last endpoint stays until the process has exited.
        if (slots.size === 0 && leaving.size === 1) process.kill();
        else release();
      });
    };
    slots.add(slot);
    unjoined.add(slot);
    signal.addEventListener('abort', leave, { once: true });
  });
}

/** Picks the endpoint that reports a failed call, round robin, because calls are not tied to endpoints. */
function nextSlot(slots: Set<Slot>, leaving: Set<Slot>): Slot | undefined {
  const [first] = slots;
  if (first === undefined) return leaving.values().next().value;
  slots.delete(first);
  slots.add(first);
  return first;
}

/** Marks one endpoint as joined per answered call. Releases leaving endpoints once the active calls no longer exceed the occupied slots. */
function updateSlots(pooled: PooledProcess): void {
  const { process, slots, leaving, unjoined } = pooled;
  const newlyAnswered = process.statistics.answered - pooled.answered;
  pooled.answered += newlyAnswered;
  for (const slot of [...unjoined].slice(0, newlyAnswered)) {
    unjoined.delete(slot);
    slot.context.joined();
  }
  if (process.statistics.active > slots.size) return;
  // Skips the next row, which may have been written before the endpoint left.
  for (const slot of leaving) if (slots.size > 0 && process.statistics.rows > slot.leftAtRow + 1) slot.release();
}

function reportDelivery({ process, slots, outcomes }: PooledProcess, nowMs: number): void {
  const ratio = outcomes.update(process.statistics, slots.size, nowMs);
  if (ratio === null) return;
  for (const slot of slots) {
    slot.calls ??= slot.context.expect('call', { withinMs: 0, intervalMs: REPORT_INTERVAL_MS_MAX });
    slot.calls.measure(ratio);
  }
}

function handleExit(pooled: PooledProcess, outcome: SippExitError | null): void {
  pooled.isClosing = true;
  for (const { context, release, calls } of [...pooled.slots, ...pooled.leaving]) {
    if (outcome?.side === 'target') context.fail(outcome.cause, outcome.example);
    else if (outcome !== null) context.reportGeneratorError(outcome.cause, outcome.example);
    if (outcome?.side !== 'target') calls?.close();
    release();
  }
}
