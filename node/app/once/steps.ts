// Joins the events of one group of `run --once` into steps. A step is a request with its redirects, response, checks,
// captures and errors, or any other single message or event. Parallel requests interleave, so they are matched by URL.

import type { PrintedEvent, PrintedMessage, RequestEnd } from './events.ts';

type Message = PrintedEvent & PrintedMessage;

export interface Step {
  readonly events: PrintedEvent[];
  /** The latest request, which differs from the first one after a redirect. Null if the step is not a request. */
  request: Message | null;
  /** The response to `request`. */
  response: Message | null;
  /** The name in the scenario. Setup, provisioning and external programs do not report one. */
  name: string | null;
}

export const statusOf = ({ summary }: Message): number | null => Number(/^HTTP\S* (\d{3})/.exec(summary)?.[1]) || null;
export const isFailure = (event: PrintedEvent): boolean => event.kind === 'error' || (event.kind === 'check' && !event.passed);
export const hasReceived = ({ events }: Step): boolean =>
  events.some((event) => event.kind === 'message' && event.direction === 'received');

const stepOf = (event: PrintedEvent): Step => ({ events: [event], request: null, response: null, name: null });
const urlOf = ({ request }: Step): string | undefined => request?.summary.split(' ')[1];
const isRequest = ({ direction, protocol, headers }: Message): boolean =>
  direction === 'sent' && (protocol === 'http' || protocol === 'browser' || (protocol === 'websocket' && headers !== undefined));

function redirectUrlOf(step: Step): string | undefined {
  const location = step.response?.headers?.find(([name]) => name === 'location')?.[1];
  const isRedirect = step.response !== null && String(statusOf(step.response)).startsWith('3');
  return isRedirect && location !== undefined ? URL.parse(location, urlOf(step))?.href.replace(/#.*/, '') : undefined;
}

export class StepCollector {
  /** The requests without a response. */
  readonly #waiting = new Set<Step>();
  #finished: Step[] = [];
  /** The checks, captures and errors whose step is not known yet. */
  #findings: PrintedEvent[] = [];

  add(event: PrintedEvent | RequestEnd): void {
    if (event.kind === 'request-end') return this.#endRequest(event);
    if (event.kind === 'check' || event.kind === 'capture' || event.kind === 'error') return void this.#findings.push(event);
    this.#assignFindings();
    if (event.kind === 'message' && isRequest(event)) return this.#startRequest(event);
    if (event.kind === 'message' && statusOf(event) !== null && this.#addResponse(event)) return;
    this.#finished.push(stepOf(event));
  }

  /** Returns the steps that have ended. All findings of a response are reported in the turn of the event loop in which it arrives. */
  takeFinished(): Step[] {
    this.#assignFindings();
    return this.#finished.splice(0);
  }

  takeUnanswered(): Step[] {
    const steps = [...this.#waiting];
    this.#waiting.clear();
    return steps;
  }

  #startRequest(request: Message): void {
    const step: Step = { events: [], request, response: null, name: null };
    const redirected = this.#finished.find((each) => each.name === null && redirectUrlOf(each) === urlOf(step));
    this.#finished = this.#finished.filter((each) => each !== redirected);
    step.events.push(...(redirected?.events ?? []), request);
    this.#waiting.add(step);
  }

  /** k6 does not tell which request a response belongs to, so that is taken to be the oldest. */
  #addResponse(response: Message): boolean {
    const candidates = [...this.#waiting].filter(({ request }) => request?.protocol === response.protocol);
    const step = candidates.find((each) => urlOf(each) === response.peer) ?? candidates[0];
    if (step === undefined) return false;
    step.response = response;
    step.events.push(response);
    this.#finish(step);
    return true;
  }

  /** A journey reports this after the checks and captures of the request. */
  #endRequest({ name, url }: RequestEnd): void {
    const step = [...this.#finished, ...this.#waiting].find((each) => each.name === null && urlOf(each) === url);
    if (step === undefined) return;
    step.name = name;
    if (this.#waiting.has(step)) this.#finish(step);
    this.#assignFindings(step);
  }

  #finish(step: Step): void {
    this.#waiting.delete(step);
    this.#finished.push(step);
  }

  #assignFindings(step = this.#finished.findLast(hasReceived)): void {
    for (const finding of this.#findings.splice(0)) {
      const owner = finding.kind === 'error' ? this.#ownerOfError(finding.request, step) : step;
      if (owner !== undefined) owner.events.push(finding);
      else this.#finished.push(stepOf(finding));
    }
  }

  #ownerOfError(requestName: string | undefined, latest: Step | undefined): Step | undefined {
    // A request that has ended well is not to blame for what goes wrong next, such as an exception in a script.
    if (requestName === undefined) return latest?.name === null || latest?.events.some(isFailure) ? latest : undefined;
    // An unexpected status is reported before the request has its name.
    const named = this.#finished.findLast(({ name }) => name === requestName);
    return named ?? this.#finished.findLast(({ request, name }) => request !== null && name === null);
  }
}
