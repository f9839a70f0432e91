// The pool of external processes for one group in one worker. Each process has up to `endpointsPerProcess` slots. A new
// process starts when no slot is free, and an idle process is shut down. One timer checks the heartbeats of all
// processes.

import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import type { ExecOptions } from './options.ts';
import { ExecProcess } from './program.ts';

const CHECK_INTERVAL_MS = 250;

export class ExecProcessPool {
  readonly #group: GroupContext<ExecOptions>;
  readonly #processes = new Set<ExecProcess>();
  #startedCount = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(group: GroupContext<ExecOptions>) {
    this.#group = group;
  }

  /** Resolves when the endpoint has finished or its process has exited. */
  async runSession(context: EndpointContext): Promise<void> {
    if (context.signal.aborted) return;
    const free = this.#processes.values().find((child) => child.hasFreeSlot);
    await (free ?? this.#spawn()).runSession(context);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#processes].map((child) => child.kill()));
    clearInterval(this.#timer);
  }

  #spawn(): ExecProcess {
    const child = new ExecProcess(this.#group, this.#startedCount++, () => {
      this.#processes.delete(child);
      if (this.#processes.size === 0) clearInterval(this.#timer);
    });
    if (this.#processes.size === 0) this.#timer = setInterval(() => this.#checkProcesses(), CHECK_INTERVAL_MS);
    this.#processes.add(child);
    return child;
  }

  #checkProcesses(): void {
    const nowMs = this.#group.clock.nowMs();
    for (const child of this.#processes) child.checkSilence(nowMs);
  }
}
