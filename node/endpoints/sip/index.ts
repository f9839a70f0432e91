// Endpoint type `sip`: phones that register and place or answer calls, with quality measurement for audio and video.
// options.ts has the schema, phone.ts a participant's signaling, call-adapter.ts one call, and sdp-media.ts its SDP
// negotiation.

import type { EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { uriHost } from '../../base/host-port.ts';
import { ControlledPhone } from '../../protocols/calls/controlled-phone.ts';
import { callMediaWarnings, callMillicores, checkCallMedia, resolveCallMedia } from '../../protocols/calls/media-options.ts';
import { callOnce } from '../../protocols/calls/once.ts';
import { CallParticipant } from '../../protocols/calls/participant.ts';
import { callTraffic } from '../../protocols/calls/traffic.ts';
import type { ClientFactory, PhoneControls } from '../../protocols/clients/types.ts';
import { connectionSettingsProblems } from '../../protocols/http/transport/connection-settings.ts';
import { mediaMetrics } from '../../protocols/media/metrics.ts';
import { decoderNeeds } from '../../protocols/media/pictures/needs.ts';
import { codecsOf } from '../../protocols/media/stream-scripts.ts';
import { uriProblems } from '../../protocols/sip/endpoint/account.ts';
import { sipSignalingMetrics } from '../../protocols/sip/endpoint/metrics.ts';
import { MEETING_METRICS } from '../../stats/metrics/meeting-metrics.ts';
import { PICTURE_METRICS } from '../../stats/metrics/picture-metrics.ts';
import { parseServer } from './compile.ts';
import { prepareSipGroup } from './group.ts';
import { optionsSchema, type SipOptions } from './options.ts';
import { SipPhone } from './phone.ts';

function check(options: SipOptions, environment: ValidationEnvironment): Problem[] {
  const problems: Problem[] = [];
  const { server, call, register, from, media } = options;
  if (parseServer(server) === null) {
    const hint = 'use sip:HOST, sip:HOST:PORT or sip:HOST:PORT;transport=tcp, the same for the whole group';
    problems.push({ code: 'QUILT_SIP_SERVER', message: `not a SIP server: ${server}`, key: 'server', hint });
  }
  const transfers = options.do.flatMap((step, index) =>
    'transfer' in step ? [[`do[${index}].transfer.to`, step.transfer.to] as const] : [],
  );
  problems.push(...uriProblems({ call, from, 'register.registrar': register?.registrar, ...Object.fromEntries(transfers) }));
  problems.push(...connectionSettingsProblems(options, environment));
  return [...problems, ...checkCombinations(options), ...checkCallMedia(media, environment, 'QUILT_SIP_MEDIA')];
}

function checkCombinations(options: SipOptions): Problem[] {
  const { server, call, register, reject, expectRejections, media } = options;
  const problems: Problem[] = [];
  const addProblem = (key: string, message: string, hint: string): void =>
    void problems.push({ code: 'QUILT_SIP_OPTIONS', message, key, hint });
  if (register?.keepAlive?.method === 'stun' && (parseServer(server)?.transport ?? 'udp') !== 'udp')
    addProblem('register.keepAlive.method', 'STUN keep-alives need UDP', 'use crlf or options');
  if (options.tls !== undefined && (parseServer(server)?.transport ?? 'tls') !== 'tls')
    addProblem('tls', 'the server is not reached over TLS', 'add ;transport=tls to server');
  if (options.tls?.resumption === true) addProblem('tls.resumption', 'SIP connections always make a full handshake', 'remove it');
  if (reject !== undefined && call !== undefined)
    addProblem('reject', 'a phone that places calls does not take incoming ones', 'move reject to a group without call');
  if (expectRejections !== undefined && call === undefined)
    addProblem('expectRejections', 'a phone without call places no calls', 'move expectRejections to the calling group');
  if (media.dtmf === 'inband' && (media.audio === false || codecsOf(media.audio).some(({ name }) => name !== 'PCMU' && name !== 'PCMA')))
    addProblem('media.dtmf', 'in-band DTMF needs G.711 audio', 'offer only PCMU and PCMA, or use rfc4733 or info');
  if (options.delayedOffer === true && (options.reliableProvisional || options.pin?.early === true))
    addProblem('delayedOffer', 'a delayed offer is answered in the ACK, not earlier', 'remove reliableProvisional and pin.early');
  // The tolerance allows for the rounding of percentages.
  if ((reject ?? []).reduce((sum, { percentage }) => sum + percentage, 0) > 1 + 1e-9)
    addProblem('reject', 'the percentages exceed 100%', 'lower a percentage');
  return problems;
}

/**
 * Returns the server and all ports of its host, from which media usually comes. Other media servers must be listed
 * under the scenario's `targets`.
 */
function targetsOf({ server }: SipOptions): string[] {
  const address = parseServer(server);
  if (address === null) return [];
  const host = uriHost(address.host);
  return [`${host}:${address.port}`, `${host}:*`];
}

async function prepare(context: GroupContext<SipOptions>): Promise<ClientFactory<PhoneControls>> {
  const group = await prepareSipGroup(context);
  const { flush, close } = group;
  return {
    create: (endpoint) => new CallParticipant(group, endpoint, new SipPhone(group, endpoint)),
    createClient: (endpoint, { serial }) => new ControlledPhone(group, endpoint, new SipPhone(group, endpoint, `.${serial}`)),
    flush,
    close,
  };
}

export const endpointType: EndpointType<SipOptions> = {
  type: 'sip',
  summary: 'SIP phone: registers and places or answers calls, with quality metrics for audio and video',
  clientFaults: ['cut', 'impairment'],
  options: optionsSchema,
  // The single call of `run --once` has to be answered.
  once: (options, stayMs) => callOnce({ ...options, reject: undefined, expectRejections: undefined }, stayMs, 'sip'),
  resolve: resolveCallMedia,
  check,
  needs: ({ media }) => decoderNeeds(media),
  warnings: ({ media }, _rawOptions, files) => callMediaWarnings(media, files),
  targets: targetsOf,
  metrics: [...sipSignalingMetrics, ...mediaMetrics('sip'), ...MEETING_METRICS, ...PICTURE_METRICS],
  costMillicores: ({ media }) => callMillicores(media),
  traffic: (options, context) => callTraffic(options, options.media, context),
  prepare,
};
