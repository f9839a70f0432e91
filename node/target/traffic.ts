// Applies the decision of gate.ts to every load request: counts it, and delays, fails, hangs or resets it. A single
// listener on the response's `close` event records the end of a request, however it ended.

import type { FastifyReply, FastifyRequest } from 'fastify';
import { beginRequest, endRequest } from './counters.ts';
import { admitRequest, type GateDecision } from './gate.ts';
import type { TargetService } from './service.ts';

/** A body that is invalid in every format. */
export const GARBAGE = '{"id": <<\u0000garbage>>, [';

/** Counts an HTTP or upgrade request and decides how to treat it. */
export function decideRequest(service: TargetService): GateDecision {
  const nowMs = service.clock.nowMs();
  beginRequest(service.counters, nowMs);
  if (service.counters.requests.active > service.options.requestsMax) {
    service.counters.refused.requests += 1;
    return { disposition: 'over_capacity', delayMs: 0, retryAfterSeconds: 1 };
  }
  if (service.isStoreDown) return { disposition: 'store_gone', delayMs: 0, retryAfterSeconds: 1 };
  const decision = admitRequest(service.gate, service.settings, service.options.seed, nowMs);
  if (decision.disposition === 'over_capacity') service.counters.injected.overCapacity += 1;
  else if (decision.disposition !== 'serve' && decision.disposition !== 'store_gone') service.counters.injected[decision.disposition] += 1;
  return decision;
}

export const errorBody = (error: string, message: string): string => JSON.stringify({ error, message });

/** The responses that the gate sends itself. A transient one has a Retry-After header. */
export const GATE_RESPONSES = {
  store_gone: { status: 503, isTransient: true, body: errorBody('store_gone', 'the store is not responding') },
  error: { status: 503, isTransient: true, body: errorBody('injected_error', 'this error was injected by errorRate') },
  over_capacity: { status: 429, isTransient: true, body: errorBody('over_capacity', 'more requests than capacity, try again later') },
  garbage: { status: 200, isTransient: false, body: GARBAGE },
} as const;

function outcomeOf(reply: FastifyReply, disposition: GateDecision['disposition']): string {
  if (reply.raw.writableFinished) return String(reply.raw.statusCode);
  if (disposition === 'hang') return 'hung';
  return disposition === 'reset' ? 'reset' : 'aborted';
}

/** Fastify's onRequest hook for all load routes. */
export function gateHook(service: TargetService) {
  return (request: FastifyRequest, reply: FastifyReply, proceed: () => void): void => {
    const decision = decideRequest(service);
    const url = request.routeOptions.url;
    const route = url === undefined ? 'other' : `${request.method} ${url}`;
    reply.raw.once('close', () => endRequest(service.counters, route, outcomeOf(reply, decision.disposition)));
    service.clock.after(decision.delayMs, () => applyDecision(decision, request, reply, proceed));
  };
}

function applyDecision(decision: GateDecision, request: FastifyRequest, reply: FastifyReply, proceed: () => void): void {
  if (decision.disposition === 'serve') return proceed();
  if (decision.disposition === 'reset') return void request.raw.socket.resetAndDestroy();
  if (decision.disposition === 'hang') return;
  const { status, isTransient, body } = GATE_RESPONSES[decision.disposition];
  if (isTransient) reply.header('retry-after', decision.retryAfterSeconds);
  reply.code(status).type('application/json').send(body);
}
