// The state that the scripted users of one group share in a worker. Each client that a script can use, such as HTTP or
// SIP, keeps its part in a service, which is created when the first user needs it.

import type { GroupContext } from '../../api/endpoint.ts';
import { SCRIPT_METRIC, type SCRIPT_MISTAKES } from '../../stats/metrics/journey-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import type { ScriptOptions } from './options.ts';

export interface GroupService {
  /** Called once per second, before the recorder is read. */
  flush?(): void;
  close?(): unknown;
}

export class ScriptGroup {
  readonly context: GroupContext<ScriptOptions>;
  /** Each returns the number of its overdue responses. */
  readonly sessions = new Set<{ review(nowMs: number): number }>();
  operationsInFlight = 0;
  #hasHadOverdue = false;
  readonly #mistakes: Record<string, ReturnType<Recorder['counter']>> = {};
  readonly #services = new Map<unknown, GroupService>();

  constructor(context: GroupContext<ScriptOptions>) {
    this.context = context;
  }

  /** Returns the group's only instance of a service. `create` is also its key, so it must be a top-level function. */
  service<Service extends object>(create: (group: ScriptGroup) => Service & GroupService): Service {
    let service = this.#services.get(create);
    if (service === undefined) {
      service = create(this);
      this.#services.set(create, service);
    }
    return service as Service;
  }

  countMistake(kind: keyof typeof SCRIPT_MISTAKES): void {
    this.#mistakes[kind] ??= this.context.recorder.counter(SCRIPT_METRIC.mistakes, { kind });
    this.#mistakes[kind].add(1);
  }

  flush(): void {
    for (const service of this.#services.values()) service.flush?.();
    const nowMs = this.context.clock.nowMs();
    let overdue = 0;
    for (const session of this.sessions) overdue += session.review(nowMs);
    // The series is created only once a response has been overdue.
    this.#hasHadOverdue ||= overdue > 0;
    if (this.#hasHadOverdue) this.context.recorder.gauge('http_reqs_overdue').set(overdue);
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#services.values()].map(async (service) => service.close?.()));
  }
}
