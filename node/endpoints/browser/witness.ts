// Observes the pages of one session and turns their script messages, connections and requests into metrics and errors.
// It attributes each failure to the target or to the generator. A request that was blocked by the target allowlist
// never counts against the target.

import type { Request, Response } from 'playwright-core';
import { unreachable } from '../../base/assert.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { networkCause } from '../../base/network-cause.ts';
import type { PairQuality } from '../../webrtc/types.ts';
import type { EndpointContext, GroupContext } from '../endpoint.ts';
import type { GateInit } from './gate.ts';
import { messageShape } from './messages.ts';
import { PeerMeter } from './peer-meter.ts';
import { PageMissing, StepUnusable } from './steps.ts';

/** Maximum number of hosts remembered to explain a later failure. */
const HOSTS_MAX = 100;
const HOSTS_NAMED = 3;

/** Maps Chromium's network errors to the causes of network-cause.ts. */
const CAUSES: readonly (readonly [RegExp, string])[] = [
  [/CERT|SSL/, 'tls'],
  [/TIMED_OUT/, 'timeout'],
  [/RESET|CLOSED|EMPTY_RESPONSE|LENGTH_MISMATCH|INCOMPLETE/, 'reset'],
  [/INVALID|PROTOCOL/, 'garbage'],
];

/** Removes the credentials and the query, which may contain secrets. */
const shown = (url: string): string => url.replace(/[?#].*/, '').replace(/\/\/[^/]*@/, '//');

export const firstLineOf = (error: unknown): string => (error instanceof Error ? error.message : String(error)).split('\n', 1).join();

export class Witness implements GateInit {
  readonly #group: Pick<GroupContext<unknown>, 'recorder' | 'admitTarget'>;
  readonly #context: EndpointContext;
  readonly #meter: PeerMeter;
  readonly #refused = new Set<string>();
  readonly #unreached = new Map<string, Error>();
  /** Web Vitals of the current document that can still increase. */
  readonly #vitals = new Map<string, number>();
  #isOver = false;

  constructor(group: GroupContext<unknown>, context: EndpointContext, onPair: (quality: PairQuality) => void) {
    this.#group = group;
    this.#context = context;
    const subscriber = context.values['endpoint.id'] ?? group.group;
    this.#meter = new PeerMeter(group.recorder, (quality) => {
      context.scored?.(quality.kind, quality.score);
      onPair({ ...quality, subscriber });
    });
  }

  readonly admits = (hostPort: string): boolean => {
    const { recorder } = this.#group;
    recorder.counter('browser_connections').add(1);
    if (this.#isTarget(hostPort)) return true;
    recorder.counter('browser_refused').add(1);
    this.#noteRefused(hostPort);
    return false;
  };

  readonly onFailed = (hostPort: string, error: Error): void => {
    if (this.#unreached.size >= HOSTS_MAX) this.#unreached.clear();
    this.#unreached.set(hostPort, error);
  };

  hear(told: unknown): void {
    const { data: message } = messageShape.safeParse(told);
    if (message === undefined || this.#isOver) return;
    const { recorder } = this.#group;
    switch (message.what) {
      case 'vital':
        this.#noteVital(message.name, message.value);
        break;
      case 'phase':
        recorder.trend(`webrtc_${message.name}`).record(message.ms);
        break;
      case 'first-packet':
        recorder.trend('webrtc_first_packet', { media: message.media }).record(message.ms);
        break;
      case 'path':
        recorder.counter('webrtc_paths', { kind: message.kind }).add(1);
        break;
      case 'refused':
        this.#noteRefused(message.hostPort);
        break;
      case 'failed':
        this.blame(
          message.cause === 'target-refused' ? 'generator' : 'target',
          message.cause,
          `a peer connection failed${this.#refusals()}`,
        );
        if (this.#context.leaving !== null) break;
        this.#context.session?.('lost');
        this.#context.thrownOut();
        break;
      case 'stats':
        this.#meter.take(message);
        break;
      default:
        unreachable(message);
    }
  }

  answered(response: Response): void {
    if (response.status() >= 400) this.blame('target', `status-${response.status()}`, shown(response.url()));
  }

  requestFailed(request: Request): void {
    const said = request.failure()?.errorText ?? '';
    const hostPort = hostPortOf(request.url());
    // The page canceled the request, or its status has already been counted.
    if (hostPort === null || /ABORTED|RESPONSE_CODE_FAILURE/.test(said)) return;
    const unreached = said.includes('SOCKS') ? this.#unreached.get(hostPort) : undefined;
    if (unreached !== undefined) {
      const { side, cause } = networkCause(unreached);
      this.blame(side, cause, `${hostPort}: ${unreached.message}`, { stage: 'connect', address: hostPort });
    } else if (this.#isTarget(hostPort)) {
      this.blame('target', CAUSES.find(([pattern]) => pattern.test(said))?.[1] ?? 'request-failed', `${shown(request.url())}: ${said}`);
    } else if (isOfWholePage(request)) this.blame('generator', 'target-refused', `${hostPort} is not among the run's targets`);
  }

  stepFailed(name: string, error: unknown): void {
    if (error instanceof PageMissing) return;
    const example = `${name}: ${firstLineOf(error)}`;
    if (error instanceof StepUnusable) this.blame('generator', error.cause, example);
    else if (/while parsing.* selector|not a valid/.test(example)) this.blame('generator', 'invalid-selector', example);
    else if (error instanceof TypeError || error instanceof ReferenceError) this.blame('generator', 'script-error', example);
    else this.blame('target', `step-failed:${name}`, example + this.#refusals());
  }

  /** Errors caused by leaving are not reported. */
  blame(side: 'target' | 'generator', cause: string, example: string, fields?: ErrorFields): void {
    if (this.#isOver || this.#context.leaving !== null) return;
    if (side === 'target') this.#context.fail(cause, example, fields);
    else this.#context.broken(cause, example);
  }

  end(): void {
    this.#recordVitals();
    this.#isOver = true;
  }

  #isTarget(hostPort: string): boolean {
    try {
      this.#group.admitTarget(hostPort);
      return true;
    } catch {
      return false;
    }
  }

  #noteRefused(hostPort: string): void {
    if (this.#refused.size < HOSTS_MAX) this.#refused.add(hostPort);
  }

  #refusals(): string {
    return this.#refused.size === 0 ? '' : ` (not among the run's targets: ${[...this.#refused].slice(-HOSTS_NAMED).join(', ')})`;
  }

  #noteVital(name: string, value: number): void {
    // TTFB is the first message from a new document.
    if (name === 'ttfb') this.#recordVitals();
    if (name === 'ttfb' || name === 'fcp') this.#group.recorder.trend(`browser_web_vital_${name}`).record(value);
    else this.#vitals.set(name, Math.max(value, this.#vitals.get(name) ?? 0));
  }

  #recordVitals(): void {
    for (const [name, value] of this.#vitals) this.#group.recorder.trend(`browser_web_vital_${name}`).record(value);
    this.#vitals.clear();
  }
}

function isOfWholePage(request: Request): boolean {
  try {
    return request.isNavigationRequest() && request.frame().parentFrame() === null;
  } catch {
    // The navigation request of a pop-up has no frame yet.
    return false;
  }
}
