// Resources shared by a group's H.323 participants in one worker: the H.323 stack, the packet engine with the group's
// media, and the server and gatekeeper addresses. They are created before the run and closed after it.

import { hostOf, uriHost } from '../../base/host-port.ts';
import { addressOf, prepareMedia } from '../../calls/media-group.ts';
import { countOfStack, createCallSeries, createRequestSeries } from '../../calls/metrics.ts';
import { Participant } from '../../calls/participant.ts';
import { addressText } from '../../h323/addresses.ts';
import { createH323Stack } from '../../h323/stack.ts';
import type { Address, H323Timers } from '../../h323/types.ts';
import type { EndpointFactory, GroupContext } from '../endpoint.ts';
import { createOffers } from './channels.ts';
import { compileH323, placesOf, portsOf, streamsOf } from './compile.ts';
import type { Place } from './dialling.ts';
import type { H323Options } from './options.ts';
import { type H323Group, RoomSystem } from './room-system.ts';

/** H.323 signals only IP addresses. An address that was resolved from a hostname is checked against the allowed targets under that name. */
function createAddressBook(admitTarget: (url: string) => void) {
  const names = new Map<string, string>();
  return {
    async resolve(place: Place): Promise<Address> {
      admitTarget(addressText(place));
      const host = await addressOf(place.host);
      names.set(host, place.host);
      return { host, port: place.port };
    },
    admit(hostPort: string): void {
      const name = names.get(hostOf(hostPort));
      admitTarget(name === undefined ? hostPort : `${uriHost(name)}${hostPort.slice(hostPort.lastIndexOf(':'))}`);
    },
  };
}

function timersOf({ timeouts = {}, answerTimeout }: H323Options): Partial<H323Timers> {
  const written = Object.entries(timeouts).map(([name, ms]) => [`${name}Ms`, ms]);
  // The stack's timer is longer, so that the participant times out first, with the cause that all calling types use.
  return { ...Object.fromEntries(written), ringMs: 2 * answerTimeout };
}

/** Prepares a group. The options must have passed check(), so the server address is valid. */
export async function prepareH323(context: GroupContext<H323Options>): Promise<EndpointFactory> {
  const { options, recorder, clock } = context;
  const compiled = compileH323(options);
  const streams = streamsOf(options);
  const places = placesOf(options);
  const serverPlace = places.server as Place;
  const { resolve, admit } = createAddressBook(context.admitTarget);
  const server = await resolve(serverPlace);
  const gatekeeper = places.gatekeeper === null ? null : await resolve(places.gatekeeper);
  const series = { ...createCallSeries(recorder, 'h323'), ...createRequestSeries(recorder, 'h323') };
  const media = await prepareMedia(
    { ...context, admitTarget: admit },
    { prefix: 'h323', server, isMuxed: false, media: { ...streams, ports: portsOf(options) } },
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
    onCount: (kind, count) => countOfStack(series, kind, count),
  });
  const group: H323Group = {
    ...compiled,
    options,
    series,
    clock,
    stack,
    media,
    serverPlace,
    server,
    gatekeeper,
    offers: createOffers(options, streams),
    procedures: { isFastConnect: options.fastConnect, isTunnelling: options.tunnelling, isEarlyH245: options.earlyH245 },
  };
  return {
    create: (endpoint) => new Participant(group, endpoint, new RoomSystem(group, endpoint)),
    flush: () => media.engine.flush(),
    async close() {
      await stack.close();
      media.close();
    },
  };
}
