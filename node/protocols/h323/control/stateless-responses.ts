// Builds responses to H.245 requests that do not change session state: round-trip delay, maintenance loops, channel
// rates, and an MCU's conference requests (H.243). Chair control and H.243 passwords are not supported.

import type { RequestMessage, ResponseMessage } from '../codec/h245.ts';
import type { H245Context } from './session-context.ts';

const TERMINAL_ID_BYTES_MAX = 128;

/** Returns null if the request is not supported. */
export function statelessResponse(request: RequestMessage, { terminalLabel, init }: H245Context): ResponseMessage | null {
  const { roundTripDelayRequest: roundTrip, maintenanceLoopRequest: loop, logicalChannelRateRequest: rate, conferenceRequest } = request;
  if (roundTrip) return { roundTripDelayResponse: { sequenceNumber: roundTrip.sequenceNumber } };
  if (loop && !loop.type.unknownExtension) return { maintenanceLoopReject: { type: loop.type, cause: { canNotPerformLoop: null } } };
  if (rate) {
    const { sequenceNumber, logicalChannelNumber } = rate;
    return { logicalChannelRateReject: { sequenceNumber, logicalChannelNumber, rejectReason: { undefinedReason: null } } };
  }
  if (conferenceRequest?.enterH243TerminalID === null) {
    const terminalID = new TextEncoder().encode(init.name || 'quilt-swarm').subarray(0, TERMINAL_ID_BYTES_MAX);
    return { conferenceResponse: { terminalIDResponse: { terminalLabel, terminalID } } };
  }
  if (conferenceRequest?.terminalListRequest === null) return { conferenceResponse: { terminalListResponse: [terminalLabel] } };
  if (conferenceRequest?.makeMeChair === null) return { conferenceResponse: { makeMeChairResponse: { deniedChairToken: null } } };
  return conferenceRequest?.dropTerminal ? { conferenceResponse: { terminalDropReject: null } } : null;
}
