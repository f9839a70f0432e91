// Keeps the way back from a registrar open over UDP. NATs and cloud firewalls forget an idle flow long before a registration is
// refreshed (EC2 after 30 to 180 s), and incoming calls would then be dropped. Like many phones, the stack sends CRLF CRLF, which
// a server ignores (RFC 3261, 7.5). Registrations that share a socket and a registrar share one keep-alive, unless each agent is
// configured to send its own, which can also be an OPTIONS or a STUN request (RFC 5626, 4.4.2).

import type { TimerEntry } from '../../../base/clock.ts';
import { CLASS, encodeStun, METHOD, STUN_ID_BYTES } from '../../webrtc/link/stun.ts';
import type { PathBinding, SipCore } from '../core.ts';
import type { AgentIdentity } from '../identity.ts';
import { sendOutOfDialogRequest } from '../out-of-dialog-request.ts';
import type { SipPath } from '../path.ts';
import { Stopwatch } from '../stopwatch.ts';
import { retransmissionWakeAtMs, startRetransmission, stepRetransmission } from '../transaction/retransmission.ts';
import type { SipKeepAlive, SipTiming } from '../types.ts';

/** The interval that RFC 5626, 4.4.2 recommends for UDP. */
const INTERVAL_MS_MIN = 24_000;
const INTERVAL_MS_MAX = 29_000;

export function startKeepAlive(core: SipCore, path: SipPath): void {
  const atMs = core.clock.nowMs() + INTERVAL_MS_MIN + core.random() * (INTERVAL_MS_MAX - INTERVAL_MS_MIN);
  const timer = core.clock.at(atMs, () => {
    path.send('\r\n\r\n');
    startKeepAlive(core, path);
  });
  core.keepAlives.set(path, timer);
}

export function stopKeepAlive(core: SipCore, path: SipPath): void {
  const timer = core.keepAlives.get(path);
  if (timer !== undefined) core.clock.cancel(timer);
  core.keepAlives.delete(path);
}

/** Each interval is shortened by up to this fraction (RFC 5626, 4.4.1). */
const JITTER_FRACTION = 0.2;

/** The keep-alives of one registration. A request without any response means that the flow has failed. */
export class AgentKeepAlive {
  readonly #identity: AgentIdentity;
  readonly path: SipPath;
  readonly #registrar: string;
  readonly #options: SipKeepAlive;
  readonly #binding: PathBinding;
  #timer: TimerEntry | null = null;
  #stunId = '';
  #isStopped = false;

  constructor(identity: AgentIdentity, path: SipPath, registrar: string, options: SipKeepAlive, binding: PathBinding) {
    this.#identity = identity;
    this.path = path;
    this.#registrar = registrar;
    this.#options = options;
    this.#binding = binding;
    // Phones that register together must not send their keep-alives together.
    this.#schedule(1);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #cancel(): void {
    const { clock, stunRequests } = this.#identity.core;
    if (this.#timer !== null) clock.cancel(this.#timer);
    stunRequests.delete(this.#stunId);
  }

  #schedule(jitterFraction: number): void {
    const { clock, random } = this.#identity.core;
    this.#timer = clock.at(clock.nowMs() + this.#options.intervalMs * (1 - jitterFraction * random()), () => this.#send(), 'load');
  }

  #send(): void {
    const { method } = this.#options;
    if (method === 'crlf') {
      this.path.send('\r\n\r\n');
      return this.#schedule(JITTER_FRACTION);
    }
    this.#options.onRequest?.();
    if (method === 'stun') return this.#sendStun();
    sendOutOfDialogRequest(this.#identity, {
      method: 'OPTIONS',
      target: this.#registrar,
      onResult: (result) => {
        // The stack has counted its own overload, which says nothing about the flow.
        if (result.cause !== 'overload') this.#onResult(result.status === null ? null : result);
        else if (!this.#isStopped) this.#schedule(JITTER_FRACTION);
      },
    });
  }

  #sendStun(): void {
    const { clock, random, timers, stunRequests } = this.#identity.core;
    const startedMs = clock.nowMs();
    const stopwatch = new Stopwatch(this.#identity.core, startedMs);
    this.#stunId = Buffer.from(Array.from({ length: STUN_ID_BYTES }, () => random() * 256)).toString('hex');
    stunRequests.set(this.#stunId, (atMs) => this.#onResult(stopwatch.read(atMs)));
    const request = encodeStun(METHOD.binding | CLASS.request, this.#stunId, [], null);
    const repeat = startRetransmission(startedMs, timers);
    const onTimer = (): void => {
      stopwatch.addLateness(clock.nowMs() - repeat.nextAtMs);
      step(stepRetransmission(repeat, clock.nowMs()));
    };
    const step = (action: ReturnType<typeof stepRetransmission>): void => {
      if (action === 'give-up') return this.#onResult(null);
      if (action === 'send') this.path.send(request);
      this.#timer = clock.at(retransmissionWakeAtMs(repeat), onTimer, 'timeout');
    };
    step('send');
    stopwatch.resume(startedMs, this.path.writeTime?.());
  }

  #onResult(timing: SipTiming | null): void {
    if (this.#isStopped) return;
    this.#cancel();
    this.#options.onResult(timing?.responseMs ?? null, timing ?? undefined);
    if (timing === null) this.#binding.onPathLost();
    else this.#schedule(JITTER_FRACTION);
  }
}
