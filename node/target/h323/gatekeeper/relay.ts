// Gatekeeper-routed call signaling (H.323, 7.3.1). A connection whose Setup belongs to an admitted call is spliced to a
// new connection to the callee, and bytes are then piped without parsing, with backpressure. Media and a separate H.245
// connection bypass the relay.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { H323UserInformation, type Setup } from '../../../protocols/h323/codec/h225.ts';
import { H225_PROTOCOL } from '../../../protocols/h323/codec/h225-common.ts';
import { decodePer, encodePer } from '../../../protocols/h323/codec/per/codec.ts';
import { decodeQ931, encodeQ931, Q931_TYPE } from '../../../protocols/h323/codec/q931.ts';
import { encodeTpkt, TpktFramer } from '../../../protocols/h323/codec/tpkt.ts';
import type { PasswordCheck } from './password-check.ts';
import { callIdOf } from './ras-handlers.ts';
import type { GatekeeperInit } from './types.ts';
import type { GatekeeperZone, ZoneCall } from './zone.ts';

/** Time limit from the caller's connection until the connection to the callee is established. */
const CONNECT_TIMEOUT_MS = 10_000;
/** Maximum number of bytes buffered until the caller's Setup is complete. */
const OPENING_BYTES_MAX = 65_536;
const BACKLOG = 4_096;
/** Connections allowed beyond the admitted calls, for those being rejected or closed. */
const SPARE_CONNECTIONS = 256;

interface RelayContext {
  readonly init: GatekeeperInit;
  readonly zone: GatekeeperZone;
  readonly passwords: PasswordCheck | null;
  readonly sockets: Set<Socket>;
  /** An admission is valid for one connection, which also stops a call that loops back to the relay. */
  readonly relayed: WeakSet<ZoneCall>;
}

interface IncomingSetup {
  readonly callReference: number;
  readonly setup: Setup;
}

type Reason = 'noPermission' | 'securityDenied' | 'unreachableDestination';

export async function startRelay(init: GatekeeperInit, zone: GatekeeperZone, passwords: PasswordCheck | null) {
  const context: RelayContext = { init, zone, passwords, sockets: new Set(), relayed: new WeakSet() };
  const server = createServer({ noDelay: true }, (caller) => awaitSetup(context, caller));
  server.maxConnections = init.callsMax + SPARE_CONNECTIONS;
  await once(server.listen({ host: init.host, port: 0, backlog: BACKLOG }), 'listening');
  for (const event of ['drop', 'error']) server.on(event, () => init.onCount('gatekeeperResources'));
  return {
    port: (server.address() as AddressInfo).port,
    async close() {
      for (const socket of context.sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

function track({ sockets }: RelayContext, socket: Socket): Socket {
  sockets.add(socket);
  // Every error is followed by 'close', which does the cleanup.
  return socket.on('error', () => {}).on('close', () => sockets.delete(socket));
}

function awaitSetup(context: RelayContext, caller: Socket): void {
  const { clock, onCount } = context.init;
  const timer = clock.at(clock.nowMs() + CONNECT_TIMEOUT_MS, () => caller.destroy());
  const stopTimer = (): void => clock.cancel(timer);
  const chunks: Buffer[] = [];
  let first: Uint8Array | undefined;
  const framer = new TpktFramer({
    onPacket(payload) {
      first ??= Buffer.from(payload);
    },
  });
  const onData = (chunk: Buffer): void => {
    chunks.push(chunk);
    const failure = framer.push(chunk);
    if (first === undefined && failure === null && caller.bytesRead <= OPENING_BYTES_MAX) return;
    caller.off('data', onData).pause();
    caller.unshift(Buffer.concat(chunks.splice(0)));
    const incoming = first && parseIncomingSetup(first);
    if (first !== undefined && incoming !== undefined) return relayCall(context, caller, first, incoming, stopTimer);
    onCount('malformed');
    caller.destroy();
  };
  track(context, caller).on('data', onData).on('close', stopTimer);
}

function relayCall(context: RelayContext, caller: Socket, message: Uint8Array, incoming: IncomingSetup, onConnected: () => void): void {
  const { init, zone, passwords, relayed } = context;
  const reject = (reason: Reason): void => {
    init.onCount(reason);
    caller.resume().end(releaseOf(incoming, reason));
  };
  const call = zone.call(callIdOf(incoming.setup));
  if (call === undefined || relayed.has(call)) return reject('noPermission');
  if (passwords?.verify(message, incoming.setup.cryptoTokens) != null) return reject('securityDenied');
  relayed.add(call);
  const callee = track(context, connect({ ...call.destination, noDelay: true }));
  const onUnreachable = (): void => reject('unreachableDestination');
  caller.on('close', () => (callee.connecting ? callee.destroy() : callee.destroySoon()));
  callee.once('error', onUnreachable).once('connect', () => {
    init.onCount('relayed');
    onConnected();
    callee.off('error', onUnreachable).on('close', () => caller.destroySoon());
    caller.pipe(callee).pipe(caller);
  });
}

function parseIncomingSetup(bytes: Uint8Array): IncomingSetup | undefined {
  const message = decodeQ931(bytes);
  if (!message.ok || message.value.type !== Q931_TYPE.setup || message.value.userUser === undefined) return undefined;
  const information = decodePer(H323UserInformation, message.value.userUser);
  const setup = information.ok ? information.value.h323UuPdu.h323MessageBody.setup : undefined;
  return setup && { callReference: message.value.callReference, setup };
}

function releaseOf({ callReference, setup }: IncomingSetup, reason: Reason): Uint8Array {
  const releaseComplete = { protocolIdentifier: H225_PROTOCOL, reason: { [reason]: null }, callIdentifier: setup.callIdentifier };
  const userUser = encodePer(H323UserInformation, { h323UuPdu: { h323MessageBody: { releaseComplete }, h245Tunnelling: false } });
  return encodeTpkt([encodeQ931({ type: Q931_TYPE.releaseComplete, callReference, isFromCallee: true, userUser })]);
}
