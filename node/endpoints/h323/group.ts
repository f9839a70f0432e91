// Resources shared by a group's H.323 participants in one worker: the H.323 stack, the packet engine with the group's
// media, and the server and gatekeeper addresses. They are created before the run and closed after it.

import type { GroupContext } from '../../api/endpoint.ts';
import { addressText } from '../../base/host-port.ts';
import { ControlledPhone } from '../../protocols/calls/controlled-phone.ts';
import { prepareMedia } from '../../protocols/calls/media-group.ts';
import { createCallSeries, createRequestSeries, recordStackCount } from '../../protocols/calls/metrics.ts';
import { admitUnderNames, NamedServer } from '../../protocols/calls/named-server.ts';
import { CallParticipant } from '../../protocols/calls/participant.ts';
import type { ClientFactory, PhoneControls } from '../../protocols/clients/types.ts';
import { createH323Stack } from '../../protocols/h323/stack.ts';
import type { H323Timers } from '../../protocols/h323/types.ts';
import { createOffers } from './channels.ts';
import { compileH323, h323StreamsOf, parseServerAddresses, portModeOf } from './compile.ts';
import type { H323HostPort } from './dial-string.ts';
import type { H323Options } from './options.ts';
import { type H323Group, RoomSystem } from './room-system.ts';

function timersOf({ timeouts = {}, answerTimeout }: H323Options): Partial<H323Timers> {
  const configured = Object.entries(timeouts).map(([name, ms]) => [`${name}Ms`, ms]);
  // The stack's timer is longer, so that the participant times out first, with the cause that all calling types use.
  return { ...Object.fromEntries(configured), ringMs: 2 * answerTimeout };
}

/** Prepares a group. The options must have passed check(), so the server address is valid. */
export async function prepareH323(context: GroupContext<H323Options>): Promise<ClientFactory<PhoneControls>> {
  const { options, recorder, clock } = context;
  const compiled = compileH323(options);
  const streams = h323StreamsOf(options);
  const addresses = parseServerAddresses(options);
  const configuredServer = addresses.server as H323HostPort;
  const server = await NamedServer.resolve(context, configuredServer);
  const gatekeeper = addresses.gatekeeper === null ? null : await NamedServer.resolve(context, addresses.gatekeeper);
  const admit = admitUnderNames(context.admitTarget, gatekeeper === null ? [server] : [server, gatekeeper]);
  const series = { ...createCallSeries(recorder, 'h323'), ...createRequestSeries(recorder, 'h323') };
  const media = await prepareMedia(
    { ...context, admitTarget: admit },
    { prefix: 'h323', server: server.first, isMuxed: false, media: { ...options.media, ...streams, ports: portModeOf(options) } },
  );
  const stack = createH323Stack({
    clock,
    wallMs: context.wallNowMs,
    random: media.random,
    network: media.engine.network,
    host: media.host,
    product: options.userAgent,
    trace: context.trace,
    timers: timersOf(options),
    admit: (host, port) => admit(addressText({ host, port })),
    onCount: (kind, count) => recordStackCount(series, kind, count),
  });
  const group: H323Group = {
    ...compiled,
    options,
    series,
    clock,
    stack,
    media,
    configuredServer,
    server,
    gatekeeper,
    offers: createOffers(options, streams),
    procedures: { isFastConnect: options.fastConnect, isTunnelling: options.tunnelling, isEarlyH245: options.earlyH245 },
  };
  return {
    create: (endpoint) => new CallParticipant(group, endpoint, new RoomSystem(group, endpoint)),
    createClient: (endpoint) => new ControlledPhone(group, endpoint, new RoomSystem(group, endpoint)),
    flush: () => media.engine.flush(),
    async close() {
      await stack.close();
      media.close();
    },
  };
}
