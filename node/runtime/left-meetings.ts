// Accounts for the meetings that a run created and did not tear down. A seed tears them down itself if no load
// node can (leftovers.ts). Whatever remains is listed in the summary.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createRunValues } from '../api/value-source.ts';
import { createRedactor } from '../base/redactor.ts';
import { provisionedMeetings, setupProgress } from '../core/provisioning.ts';
import type { NodeState } from '../core/state.ts';
import type { MeetingFacts } from '../plan/plan-types.ts';
import { meetingCalls } from '../plan/scenario-types.ts';
import { namesIn } from '../plan/substitute.ts';
import { plural, truncatedList } from '../stats/units.ts';
import type { RuntimeClock } from './dependencies.ts';
import type { LoadedRun } from './load-run.ts';
import type { ValueCipher } from './value-cipher.ts';
import { createTimers } from './worker/timers.ts';

/** Time allowed for the seed's own teardown. */
export const TEARDOWN_MS_MAX = 60_000;
const LISTED_MAX = 100;

export interface LeftMeetingsInit {
  readonly state: NodeState;
  readonly clock: RuntimeClock;
  readonly cipher: ValueCipher;
  readonly run: () => LoadedRun | null;
}

export class LeftMeetings {
  readonly #init: LeftMeetingsInit;
  readonly #removed = new Set<number>();
  readonly #stopping = new AbortController();

  constructor(init: LeftMeetingsInit) {
    this.#init = init;
  }

  #provisioned(): MeetingFacts[] {
    const { facts, torndown } = provisionedMeetings(this.#init.state);
    return [...facts.values()]
      .filter(({ facts: { meeting } }) => !torndown.has(meeting) && !this.#removed.has(meeting))
      .map((each) => this.#init.cipher.decrypt(each.facts));
  }

  isTeardownDue(): boolean {
    return Boolean(this.#init.run()?.scenario.meetings?.teardown) && this.#provisioned().length > 0;
  }

  /** Only for a node without which the run cannot continue. */
  async tearDown(): Promise<void> {
    const { clock, cipher, state } = this.#init;
    const { signal } = this.#stopping;
    const run = this.#init.run();
    if (run === null || !this.isTeardownDue() || signal.aborted) return;
    // Loaded lazily, because a node process otherwise sends no requests to the target.
    const [{ createMeetingRegistry }, { createAdmission }, { SetupData }] = await Promise.all([
      import('./worker/meeting-registry.ts'),
      import('./worker/target-allowlist.ts'),
      import('./worker/setup-data.ts'),
    ]);
    const done = Promise.withResolvers<readonly number[]>();
    const timers = createTimers({ nowMs: clock.nowMs, onFired: () => {}, onError: done.reject });
    const redactor = createRedactor(run.scenario.secrets.values);
    const setupData = new SetupData(redactor, run.scenario.secrets.setup);
    setupData.learn(cipher.decryptText(setupProgress(state).result?.data ?? '') ?? '');
    const registry = createMeetingRegistry({
      scenario: run.scenario,
      runValues: createRunValues(run.scenario, clock.wallMs, run.manifest.runId),
      setupData,
      redactor,
      clock: timers,
      admitTarget: createAdmission(run.manifest.targets),
      readFile: (path) => readFileSync(join(run.folder, path)),
      send: (message) => message.type === 'torn-down' && done.resolve(message.meetings),
    });
    signal.addEventListener('abort', () => void registry.close());
    const cancel = clock.after(TEARDOWN_MS_MAX, () => this.stop());
    registry.teardown('seed', this.#provisioned());
    for (const meeting of await done.promise) this.#removed.add(meeting);
    cancel();
    this.stop();
    timers.close();
  }

  /** Abandons the teardown. */
  stop(): void {
    this.#stopping.abort();
  }

  /** Returns the number of meetings that a node may have created without recording them, because it ended while provisioning. */
  #unrecordedCount({ plan }: LoadedRun): number {
    const { state } = this.#init;
    const owners = state.chain.t0SwarmMs === null ? (state.assignment?.owners ?? []) : [];
    const { facts } = provisionedMeetings(state);
    let count = 0;
    for (const [id, owner] of owners.entries()) {
      const shard = plan.shards[id];
      if (shard?.kind !== 'meetings' || owner === null || state.facts.done.has(owner)) continue;
      for (let index = 0; index < shard.meetingCount; index++) if (!facts.has(shard.meetingFirst + index)) count += 1;
    }
    return count;
  }

  /** Lists each meeting by its index and by the values in its teardown URL that are not secret. Empty if nothing is left. */
  describe(areProvisionedRemoved: boolean): string {
    const run = this.#init.run();
    const teardown = run?.scenario.meetings?.teardown;
    if (!run || !teardown) return '';
    const { secrets, meetings } = run.scenario;
    const namesInUrls = meetingCalls(teardown).flatMap(({ url }) => namesIn(url));
    const isShown = (name: string): boolean => namesInUrls.includes(`meeting.${name}`) && !secrets.meeting.includes(name);
    const incomplete = [...provisionedMeetings(this.#init.state).incomplete].map((meeting) => ({ meeting, values: {} }));
    const labels = [...(areProvisionedRemoved ? [] : this.#provisioned()), ...incomplete]
      .sort((one, other) => one.meeting - other.meeting)
      .map(({ meeting, values }) => {
        const shown = Object.entries(values).flatMap(([name, value]) => (isShown(name) ? `${name} ${value}` : []));
        return shown.length === 0 ? `#${meeting}` : `#${meeting} (${shown.join(', ')})`;
      });
    const unrecorded = meetings?.provision ? this.#unrecordedCount(run) : 0;
    const list = truncatedList(labels, LISTED_MAX, (rest) => ` and ${rest} more`);
    const parts = [
      ...(labels.length === 0 ? [] : [`${plural(labels.length, 'meeting')} may be left on the target: ${list}`]),
      ...(unrecorded === 0
        ? []
        : [`provisioning was cut off, so up to ${plural(unrecorded, 'unrecorded meeting')} may be left on the target`]),
    ];
    return createRedactor(secrets.values).values(parts.join('; '));
  }
}
