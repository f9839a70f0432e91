// Applies injected faults and authentication to out-of-dialog REGISTER, OPTIONS and INVITE requests. As with HTTP, the
// outcome for the nth request derives from the seed.

import { callDisposition } from '../calls/seat.ts';
import { drawAt, RANDOM_STREAMS } from '../random.ts';
import { RETRY_SOON, type SipBridge } from './bridge.ts';
import { challengeOf, verifyCredentials } from './digest-auth.ts';
import type { TargetServerTransaction } from './transactions.ts';

/** Returns true if the request may proceed. Otherwise it sends a challenge. */
function isAuthorized(bridge: SipBridge, transaction: TargetServerTransaction): boolean {
  const { service } = bridge;
  const { settings, counters } = service;
  const isLoop = settings.sipAuthLoop === 'on';
  if (settings.sipAuth === 'off' && !isLoop) return true;
  const { request } = transaction;
  const verdicts = request.headers.flatMap(({ name, value }) =>
    name === 'authorization' ? verifyCredentials(service, request, value) : [],
  );
  if (isLoop) counters.sip.injected.authLoop += 1;
  else if (verdicts.includes('ok')) return true;
  if (verdicts.includes('wrong')) counters.sip.wrongCredentials += 1;
  counters.sip.challenges += 1;
  bridge.reply(transaction, 401, [{ name: 'www-authenticate', value: challengeOf(service, verdicts.includes('stale')) }]);
  return false;
}

/** Returns true if the request should be served. Otherwise it has been rejected or ignored. */
export function admitSipRequest(bridge: SipBridge, transaction: TargetServerTransaction): boolean {
  const { service } = bridge;
  const draw = drawAt(service.options.seed, RANDOM_STREAMS.sipFate, bridge.arrivals++);
  const disposition = callDisposition(service, service.counters.sip, draw);
  if (disposition === 'silent') bridge.transactions.scheduleRemoval(transaction);
  else if (disposition === 'reject' || bridge.isStopping) bridge.reply(transaction, 503, [RETRY_SOON]);
  else return transaction.request.method === 'OPTIONS' || isAuthorized(bridge, transaction);
  return false;
}
