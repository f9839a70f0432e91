// Starts and stops the target's H.323 side: the load generator's stack acting as an MCU, and optionally the gatekeeper.
// It decides which Setups are accepted and into which meeting; call.ts handles the rest.

import { createH323Stack } from '../../protocols/h323/stack.ts';
import type { H323Alias, H323IncomingCall, H323RejectReason, H323StackInit } from '../../protocols/h323/types.ts';
import { createTimers } from '../../runtime/worker/timers.ts';
import { createLocalHosts } from '../calls/local-host.ts';
import { callDisposition } from '../calls/seat.ts';
import { waitUntilDone } from '../clock.ts';
import { incrementCount } from '../counters.ts';
import type { CallComponents, CallServer } from '../dial-in.ts';
import { OPEN_MEETING, type TargetMeeting } from '../meetings.ts';
import { drawAt, RANDOM_STREAMS } from '../random.ts';
import type { TargetService } from '../service.ts';
import { type H323Bridge, H323BridgeCall } from './call.ts';
import { Floors } from './floors.ts';
import { startGatekeeper } from './gatekeeper/gatekeeper.ts';
import type { Gatekeeper } from './gatekeeper/types.ts';

type StackEnvironment = Pick<H323StackInit, 'clock' | 'wallMs' | 'network' | 'host'>;

/** Room systems dial `ID`, `ID@HOST` or `h323:ID@HOST`. A call to the bare address joins the open meeting. */
function meetingOf(service: TargetService, aliases: readonly H323Alias[]): TargetMeeting | undefined {
  const ids = aliases.length === 0 ? [OPEN_MEETING] : aliases.map(({ text }) => text.replace(/^h323:|@.*/gi, ''));
  return ids.map((id) => service.meetings.dial(id)).find((meeting) => meeting !== undefined);
}

function routeSetup(bridge: H323Bridge, incoming: H323IncomingCall): TargetMeeting | H323RejectReason | 'silent' {
  const { service } = bridge;
  const { options, counters } = service;
  const disposition = callDisposition(service, counters.h323, drawAt(options.seed, RANDOM_STREAMS.h323Fate, bridge.arrivals++));
  if (disposition === 'silent') return disposition;
  if (disposition === 'reject' || bridge.isStopping) return 'unavailable';
  const meeting = meetingOf(service, incoming.to);
  if (meeting === undefined) return 'not-found';
  return meeting.participants.size >= options.participantsMax ? 'busy' : meeting;
}

function receiveSetup(bridge: H323Bridge, incoming: H323IncomingCall): void {
  const verdict = routeSetup(bridge, incoming);
  if (typeof verdict === 'object') return void new H323BridgeCall(bridge, incoming, verdict).ring();
  if (verdict === 'silent') return incoming.listen(() => {});
  incrementCount(bridge.service.counters.h323.calls.rejected, verdict);
  incoming.reject(verdict);
}

function openGatekeeper(service: TargetService, environment: StackEnvironment, port: number, bridgePort: number): Promise<Gatekeeper> {
  const { options, counters } = service;
  return startGatekeeper({
    ...environment,
    port,
    bridgePort,
    localHost: createLocalHosts(environment.host),
    isRoom: (alias) => meetingOf(service, [alias]) !== undefined,
    isRouted: options.gatekeeperMode === 'routed',
    password: options.gatekeeperAuth === 'on' ? options.sipPassword : null,
    bitsPerSecondMax: options.gatekeeperKbps === null ? null : options.gatekeeperKbps * 1000,
    registrationsMax: options.sipBindingsMax,
    callsMax: options.sipCallsMax,
    onCount: (kind) => incrementCount(counters.h323.gatekeeper, kind),
  });
}

/** Starts the H.323 server. Rejects with the system error if a port is unavailable. */
export async function startH323({ service, network, media, host }: CallComponents): Promise<CallServer> {
  const { clock, options, counters, ports } = service;
  const timers = createTimers({
    nowMs: clock.nowMs,
    onFired: () => {},
    onError(error) {
      throw error;
    },
  });
  const environment: StackEnvironment = { clock: timers, wallMs: () => clock.epochMs + clock.nowMs(), network, host };
  const bridge: H323Bridge = { service, media, floors: new Floors(), calls: new Set(), arrivals: 0, isStopping: false };
  let draws = 0;
  const stack = createH323Stack({
    ...environment,
    random: () => drawAt(options.seed, RANDOM_STREAMS.h323Stack, draws++),
    product: 'quilt-swarm target',
    limits: { calls: options.sipCallsMax },
    onCount: (kind, count) => incrementCount(counters.h323.ignored, kind, count),
  });
  let gatekeeper: Gatekeeper | undefined;

  async function stop(): Promise<void> {
    bridge.isStopping = true;
    for (const call of bridge.calls) call.hangUp('stopped');
    await waitUntilDone(clock, options.drainMsMax, () => stack.gauges().connections === 0 && (gatekeeper?.gauges().calls ?? 0) === 0);
    await Promise.all([stack.close(), gatekeeper?.close()]);
    timers.close();
  }

  try {
    const terminal = await stack.createTerminal({
      role: 'mcu',
      aliases: [],
      displayName: 'bridge',
      procedures: { isFastConnect: options.h323FastConnect === 'on', isTunnelling: options.h323Tunnelling === 'on', isEarlyH245: false },
      listenPort: options.h323Port ?? 0,
      onCall: (incoming) => receiveSetup(bridge, incoming),
    });
    ports.h323 = terminal.address!.port;
    if (options.gatekeeperPort !== null) {
      gatekeeper = await openGatekeeper(service, environment, options.gatekeeperPort, ports.h323);
      ports.gatekeeper = gatekeeper.port;
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return { stop };
}
