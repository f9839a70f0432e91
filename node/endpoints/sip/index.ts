// Endpoint type `sip`: phones that register and place or answer calls, with quality measurement for audio and video.
// options.ts has the schema, phone.ts a participant's signaling, call-adapter.ts one call, and sdp-media.ts its SDP
// negotiation.

import type { EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { uriHost } from '../../base/host-port.ts';
import { ControlledPhone } from '../../protocols/calls/controlled-phone.ts';
import { callMediaWarnings, callMillicores, callUplinkBps, checkCallMedia, resolveCallMedia } from '../../protocols/calls/media-options.ts';
import { callOnce } from '../../protocols/calls/once.ts';
import { CallParticipant } from '../../protocols/calls/participant.ts';
import type { ClientFactory, PhoneControls } from '../../protocols/clients/types.ts';
import { mediaMetrics } from '../../protocols/media/metrics.ts';
import { parseServer } from './compile.ts';
import { prepareSipGroup } from './group.ts';
import { sipSignalingMetrics } from './metrics.ts';
import { optionsSchema, type SipOptions } from './options.ts';
import { SipPhone } from './phone.ts';

function check(options: SipOptions, environment: ValidationEnvironment): Problem[] {
  const problems: Problem[] = [];
  const { server, call, register, from, media } = options;
  if (parseServer(server) === null) {
    const hint = 'use sip:HOST, sip:HOST:PORT or sip:HOST:PORT;transport=tcp, the same for the whole group';
    problems.push({ code: 'QUILT_SIP_SERVER', message: `not a SIP server: ${server}`, key: 'server', hint });
  }
  for (const [key, uri] of Object.entries({ call, from, 'register.registrar': register?.registrar })) {
    if (uri !== undefined && !/^(sips?:|tel:|\$\{)/.test(uri)) {
      problems.push({ code: 'QUILT_SIP_URI', message: `not a SIP URI: ${uri}`, key, hint: 'use sip:USER@HOST' });
    }
  }
  return [...problems, ...checkCallMedia(media, environment, 'QUILT_SIP_MEDIA')];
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
  once: (options, stayMs) => callOnce(options, stayMs, 'sip'),
  resolve: resolveCallMedia,
  check,
  warnings: ({ media }) => callMediaWarnings(media),
  targets: targetsOf,
  metrics: [...sipSignalingMetrics, ...mediaMetrics('sip')],
  costMillicores: ({ media }) => callMillicores(media),
  uplinkBps: ({ media }) => callUplinkBps(media),
  prepare,
};
