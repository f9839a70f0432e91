// Sends one out-of-dialog OPTIONS request (RFC 3261, 8.1 and 11), and answers any digest challenge.

import { SDP_TYPE } from './body.ts';
import { noResponseFailure } from './failure.ts';
import type { AgentIdentity } from './identity.ts';
import type { SipHop } from './next-hop.ts';
import { newRequest } from './outgoing-request.ts';
import { Stopwatch } from './stopwatch.ts';
import type { ClientTransactionOwner } from './transaction/client-transactions.ts';
import { transmit } from './transmit.ts';
import type { SipRequestInit } from './types.ts';

export function sendOutOfDialogRequest(identity: AgentIdentity, init: SipRequestInit): void {
  const { core } = identity;
  const hop: SipHop = {
    requestUri: init.target,
    routeLines: identity.routeLines,
    hopUri: identity.init.outboundProxy ?? init.target,
    from: `${identity.fromAddress};tag=${core.ids.tag()}`,
    to: `<${init.target}>`,
    callId: core.ids.callId(),
  };
  const first = newRequest(init.method, 1, `Accept: ${SDP_TYPE}\r\n${identity.lines}`, '', '', new Stopwatch(core));
  const owner: ClientTransactionOwner = {
    onResponse(request, response, atMs): void {
      const { status, reason } = response;
      if (status < 200) return;
      if (identity.credentials.learn(request, response)) {
        request.cseq++;
        return transmit(identity, hop, request, owner);
      }
      if (status < 300) identity.credentials.renew(request, response);
      init.onResult({ status, reason, cause: null, ...request.stopwatch.read(atMs) });
    },
    onNoResponse(request, cause, detail, atMs): void {
      init.onResult({ ...noResponseFailure(cause, detail, atMs, request.stopwatch.startedAtMs), status: null });
    },
  };
  transmit(identity, hop, first, owner);
}
