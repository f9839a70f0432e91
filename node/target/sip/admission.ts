// Applies injected faults and authentication to out-of-dialog REGISTER, OPTIONS and INVITE requests. As with HTTP, the
// outcome for the nth request derives from the seed.

import { callDisposition } from '../calls/seat.ts';
import { drawAt, RANDOM_STREAMS } from '../random.ts';
import { reply, type SipBridge } from './bridge.ts';
import { challengeOf, type NonceRules, readCredentials, verifyCredentials } from './digest-auth.ts';
import type { TargetServerTransaction } from './transactions.ts';

const RETRY_AFTER_S = 1;

function nonceRulesOf({ service }: SipBridge): NonceRules {
  return {
    secret: `${service.options.seed} ${service.options.sipPassword}`,
    nowMs: service.clock.nowMs(),
    nonceMs: service.settings.sipNonceMs,
  };
}

/** Returns true if the request may proceed. Otherwise it sends a challenge. */
function isAuthorized(bridge: SipBridge, transaction: TargetServerTransaction): boolean {
  const { settings, options, counters } = bridge.service;
  const isLoop = settings.sipAuthLoop === 'on';
  if (settings.sipAuth === 'off' && !isLoop) return true;
  const algorithm = settings.sipAuth === 'off' ? 'md5' : settings.sipAuth;
  const { method, uri, headers } = transaction.request;
  const rules = nonceRulesOf(bridge);
  const verdicts = headers
    .filter(({ name }) => name === 'authorization')
    .map(({ value }) => readCredentials(value))
    .map((credentials) =>
      credentials === null ? 'foreign' : verifyCredentials(credentials, { algorithm, rules, method, uri, password: options.sipPassword }),
    );
  if (isLoop) counters.sip.injected.authLoop += 1;
  else if (verdicts.includes('ok')) return true;
  if (verdicts.includes('wrong')) counters.sip.wrongCredentials += 1;
  counters.sip.challenges += 1;
  reply(bridge, transaction, 401, [{ name: 'www-authenticate', value: challengeOf(algorithm, rules, verdicts.includes('stale')) }]);
  return false;
}

/** Returns true if the request should be served. Otherwise it has been rejected or ignored. */
export function admitSipRequest(bridge: SipBridge, transaction: TargetServerTransaction): boolean {
  const { service } = bridge;
  const { method } = transaction.request;
  const draw = drawAt(service.options.seed, RANDOM_STREAMS.sipFate, bridge.arrivals++);
  const disposition = callDisposition(service, service.counters.sip, draw);
  if (disposition === 'silent') {
    bridge.transactions.scheduleRemoval(transaction);
    return false;
  }
  if (disposition === 'reject' || bridge.isStopping) {
    reply(bridge, transaction, 503, [{ name: 'retry-after', value: String(RETRY_AFTER_S) }]);
    return false;
  }
  return method === 'OPTIONS' || isAuthorized(bridge, transaction);
}
