// Observes the pages of one session and turns their script messages, connections and requests into metrics and errors.
// It attributes each failure to the target or to the generator. A request that was blocked by the target allowlist
// never counts against the target.

import type { Page, Request, Response } from 'playwright-core';
import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import { unreachable } from '../../base/assert.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import { messageOf, tryOr } from '../../base/errors.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { networkCause } from '../../base/network-cause.ts';
import { succeeds } from '../../base/results.ts';
import { mediaHistoryOf } from '../../protocols/media/history/media-history.ts';
import type { PairQuality } from '../../protocols/webrtc/types.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import type { AllowlistProxyInit } from './allowlist-proxy.ts';
import { pageMessageSchema } from './messages.ts';
import { OfferWatch } from './offer-watch.ts';
import { PageHistory, redactUrl } from './page-history.ts';
import { PeerMeter } from './peer-meter.ts';
import { InvalidStepError, PageLoadError } from './steps.ts';
import { TrackDelivery } from './track-delivery.ts';

/** Maximum number of hosts remembered to explain a later failure. */
const HOSTS_MAX = 100;
const HOSTS_LISTED_MAX = 3;

/** Maps Chromium's network errors to the causes of network-cause.ts. */
const CAUSES: readonly (readonly [RegExp, string])[] = [
  [/CERT|SSL/, 'tls'],
  [/TIMED_OUT/, 'timeout'],
  [/RESET|CLOSED|EMPTY_RESPONSE|LENGTH_MISMATCH|INCOMPLETE/, 'reset'],
  [/INVALID|PROTOCOL/, 'garbage'],
];

export const firstLineOf = (error: unknown): string => messageOf(error).split('\n', 1).join();

export class PageObserver implements AllowlistProxyInit {
  hasHadPeerConnection = false;
  readonly offers = new OfferWatch();
  readonly #group: Pick<GroupContext<unknown>, 'recorder' | 'admitTarget' | 'clock'>;
  readonly #context: EndpointContext;
  readonly #history = new PageHistory();
  readonly #meter: PeerMeter;
  readonly #tracks: TrackDelivery;
  #responses: Expectation | undefined;
  #hasGeneratorError = false;
  readonly #blockedHosts = new Set<string>();
  readonly #connectErrors = new Map<string, Error>();
  /** The Web Vitals that can still increase, for the current document of each tab. */
  readonly #vitals = new Map<Page, Map<string, number>>();
  #isEnded = false;

  constructor(group: GroupContext<unknown>, context: EndpointContext, onPair: (quality: PairQuality) => void) {
    this.#group = group;
    this.#context = context;
    context.addHistory?.(this.#history);
    this.#tracks = new TrackDelivery(context);
    const subscriber = context.values['endpoint.id'] ?? group.group;
    this.#meter = new PeerMeter(group.recorder, (quality) => {
      mediaHistoryOf(context)?.addQuality(quality.kind, { atMs: group.clock.nowMs(), score: quality.score });
      context.reportScore?.(quality.kind, quality.score);
      onPair({ ...quality, subscriber });
    });
  }

  readonly isAllowed = (hostPort: string): boolean => {
    const { recorder } = this.#group;
    recorder.counter('browser_connections').add(1);
    if (this.isTarget(hostPort)) return true;
    recorder.counter('browser_refused').add(1);
    this.#recordBlockedHost(hostPort);
    return false;
  };

  /** Counts a blocked connection if the URL is outside the targets. */
  countIfBlocked(url: string): void {
    const hostPort = /^(http|ws)/.test(url) ? hostPortOf(url) : null;
    if (hostPort !== null && !this.isTarget(hostPort)) this.isAllowed(hostPort);
  }

  readonly onFailed = (hostPort: string, error: Error): void => {
    if (this.#connectErrors.size >= HOSTS_MAX) this.#connectErrors.clear();
    this.#connectErrors.set(hostPort, error);
  };

  handleMessage(raw: unknown, page: Page): void {
    const { data: message } = pageMessageSchema.safeParse(raw);
    if (message === undefined || this.#isEnded) return;
    const { recorder } = this.#group;
    switch (message.what) {
      case 'vital':
        this.#updateVital(page, message.name, message.value);
        break;
      case 'phase':
        this.hasHadPeerConnection = true;
        if (message.name === 'join') this.offers.handleConnection();
        recorder.trend(`webrtc_${message.name}`).record(message.ms);
        break;
      case 'first-packet':
        recorder.trend('webrtc_first_packet', { media: message.media }).record(message.ms);
        break;
      case 'path':
        recorder.counter('webrtc_paths', { kind: message.kind }).add(1);
        break;
      case 'refused':
        this.#recordBlockedHost(message.hostPort);
        break;
      case 'failed':
        this.#reportPeerFailure(message.cause);
        break;
      case 'stats':
        this.#tracks.record(message.connection, this.#meter.record(message), page);
        break;
      case 'closed':
        this.#tracks.close(message.connection);
        break;
      default:
        unreachable(message);
    }
  }

  #reportPeerFailure(cause: string): void {
    this.reportError(cause === 'target-refused' ? 'generator' : 'target', cause, `a peer connection failed${this.#blockedHostsNote()}`);
    if (this.#context.leaving !== null) return;
    this.#tracks.lose();
    this.#context.session?.('lost');
    this.#context.disconnected();
  }

  handleResponse(response: Response): void {
    if (this.#context.addHistory !== undefined) this.#history.add(response, this.#group.clock.nowMs());
    this.offers.handleResponse(response.request(), response, this.#group.clock.nowMs());
    if (response.status() < 400) return;
    this.#history.subject = response;
    this.reportError('target', `status-${response.status()}`, redactUrl(response.url()));
    this.#history.subject = null;
  }

  requestFailed(request: Request): void {
    const errorText = request.failure()?.errorText ?? '';
    const hostPort = hostPortOf(request.url());
    // The page canceled the request, or its status has already been counted.
    if (hostPort === null || /ABORTED|RESPONSE_CODE_FAILURE/.test(errorText)) return;
    const connectError = errorText.includes('SOCKS') ? this.#connectErrors.get(hostPort) : undefined;
    if (this.isTarget(hostPort)) this.offers.handleFailure(request, connectError?.message ?? errorText, this.#group.clock.nowMs());
    if (connectError !== undefined) {
      const { side, cause } = networkCause(connectError);
      this.reportError(side, cause, `${hostPort}: ${connectError.message}`, { stage: 'connect', address: hostPort });
    } else if (this.isTarget(hostPort)) {
      this.reportError(
        'target',
        CAUSES.find(([pattern]) => pattern.test(errorText))?.[1] ?? 'request-failed',
        `${redactUrl(request.url())}: ${errorText}`,
      );
    } else if (isTopLevelNavigation(request)) this.reportError('generator', 'target-refused', `${hostPort} is not among the run's targets`);
  }

  /** From now on, the page must load and its steps must succeed. */
  expectResponses(withinMs: number): void {
    this.#responses ??= this.#context.expect('response', { withinMs });
  }

  /** Records the outcome of a step that ends now, and returns its duration. */
  recordStep(name: string, startMs: number, isOk: boolean): number {
    const { recorder, clock } = this.#group;
    const durationMs = clock.nowMs() - startMs;
    if (isOk) recorder.trend('browser_step_duration', { name }).record(durationMs);
    recorder.rate('browser_step_failed', { name }).add(!isOk, 1, durationMs);
    return durationMs;
  }

  stepSucceeded(): void {
    this.#responses?.attempt(true);
  }

  stepFailed(name: string, error: unknown): void {
    this.#reportStepError(name, error);
    if (!this.#hasGeneratorError) this.#responses?.attempt(false);
  }

  #reportStepError(name: string, error: unknown): void {
    if (error instanceof PageLoadError) return;
    const example = `${name}: ${firstLineOf(error)}`;
    if (error instanceof InvalidStepError) this.reportError('generator', error.cause, example);
    else if (/while parsing.* selector|not a valid/.test(example)) this.reportError('generator', 'invalid-selector', example);
    else if (error instanceof TypeError || error instanceof ReferenceError) this.reportError('generator', 'script-error', example);
    else this.reportError('target', `step-failed:${name}`, example + this.#blockedHostsNote());
  }

  /** Errors caused by leaving are not reported. */
  reportError(side: 'target' | 'generator', cause: string, example: string, fields?: ErrorFields): void {
    if (this.#isEnded || this.#context.leaving !== null) return;
    this.#hasGeneratorError ||= side === 'generator';
    if (side === 'target') this.#context.fail(cause, example, fields);
    else this.#context.reportGeneratorError(cause, example);
  }

  /** The tab was closed, or shows a new document. */
  endDocument(page: Page): void {
    if (this.#isEnded) return;
    this.#recordVitals(page);
    this.#tracks.closePage(page);
  }

  /** The session ends as intended before its planned end. */
  closeResponses(): void {
    this.#responses?.close();
  }

  end(): void {
    for (const page of this.#vitals.keys()) this.#recordVitals(page);
    this.#isEnded = true;
    // The target owes nothing to a session that the generator has ended.
    if (!this.#hasGeneratorError) return this.#reportFailedOffers();
    this.#responses?.suspend();
    this.#tracks.close();
  }

  #reportFailedOffers(): void {
    const failure = this.offers.failureAt(this.#group.clock.nowMs(), this.#context);
    if (failure === null || this.#context.leaving === 'now') return;
    this.#context.fail('offers-failed', failure);
    this.#context.disconnected();
  }

  isTarget(hostPort: string): boolean {
    return succeeds(() => this.#group.admitTarget(hostPort));
  }

  #recordBlockedHost(hostPort: string): void {
    if (this.#blockedHosts.size < HOSTS_MAX) this.#blockedHosts.add(hostPort);
  }

  #blockedHostsNote(): string {
    return this.#blockedHosts.size === 0
      ? ''
      : ` (not among the run's targets: ${[...this.#blockedHosts].slice(-HOSTS_LISTED_MAX).join(', ')})`;
  }

  #updateVital(page: Page, name: string, value: number): void {
    // TTFB is the first message from a new document.
    if (name === 'ttfb') this.endDocument(page);
    const vitals = this.#vitals.get(page) ?? new Map<string, number>();
    if (name === 'ttfb' || name === 'fcp') this.#group.recorder.trend(`browser_web_vital_${name}`).record(value);
    else this.#vitals.set(page, vitals.set(name, Math.max(value, vitals.get(name) ?? 0)));
  }

  #recordVitals(page: Page): void {
    for (const [name, value] of this.#vitals.get(page) ?? []) this.#group.recorder.trend(`browser_web_vital_${name}`).record(value);
    this.#vitals.delete(page);
  }
}

export function isTopLevelNavigation(request: Request): boolean {
  // The navigation request of a pop-up has no frame yet.
  return tryOr(false, () => request.isNavigationRequest() && request.frame().parentFrame() === null);
}
