// The target's gatekeeper, with a single zone and no neighbors. It authenticates RAS requests on a UDP socket and
// responds to their source address, expires registrations periodically, and runs the relay if calls are routed.

import { toTransport } from '../../../protocols/h323/addresses.ts';
import { choiceName, decodePer } from '../../../protocols/h323/codec/per/codec.ts';
import { RasMessage } from '../../../protocols/h323/codec/ras.ts';
import {
  encodeRas,
  isRasResponse,
  rasCommonFields,
  reasonName,
  unknownMessageResponseFor,
} from '../../../protocols/h323/codec/ras-messages.ts';
import type { NetAddress, UdpSocket } from '../../../protocols/media/udp/udp.ts';
import { PasswordCheck } from './password-check.ts';
import { denialOf, GATEKEEPER_ID, type GatekeeperContext, handleRasMessage } from './ras-handlers.ts';
import { startRelay } from './relay.ts';
import type { Gatekeeper, GatekeeperInit } from './types.ts';
import { GatekeeperZone } from './zone.ts';

/** Each sweep visits all registrations. */
const SWEEP_MS = 1_000;
const UNIT_BITS = 100;
const SEQUENCE_NUMBER_MAX = 65_535;

const REQUEST_ABBREVIATIONS: Readonly<Record<string, string>> = {
  gatekeeperRequest: 'GRQ',
  registrationRequest: 'RRQ',
  unregistrationRequest: 'URQ',
  admissionRequest: 'ARQ',
  bandwidthRequest: 'BRQ',
  disengageRequest: 'DRQ',
  infoRequestResponse: 'IRR',
};

/** Starts the gatekeeper. Rejects with the system error if a port is unavailable. */
export async function startGatekeeper(init: GatekeeperInit): Promise<Gatekeeper> {
  const { clock, wallMs, network, host, port, password } = init;
  const zone = new GatekeeperZone(Math.floor((init.bitsPerSecondMax ?? Infinity) / UNIT_BITS));
  const passwords = password === null ? null : new PasswordCheck({ password, senderId: GATEKEEPER_ID, wallMs });
  const relay = init.isRouted ? await startRelay(init, zone, passwords) : null;
  let socket: UdpSocket;
  try {
    socket = await network.open({ host, port, onPacket });
  } catch (error) {
    await relay?.close();
    throw error;
  }
  const context: GatekeeperContext = { init, zone, rasPort: socket.local.port, relayPort: relay?.port ?? null };
  /** Sequence number of the gatekeeper's last request. */
  let ownSeqNum = 0;
  let timer = clock.at(clock.nowMs() + SWEEP_MS, sweep);

  function onPacket(bytes: Uint8Array, from: NetAddress): void {
    const decoded = decodePer(RasMessage, bytes);
    if (!decoded.ok) return init.onCount('malformed');
    const message = decoded.value;
    const name = REQUEST_ABBREVIATIONS[choiceName(message)];
    if (name === undefined) {
      if (!isRasResponse(message)) socket.send(encodeRas(unknownMessageResponseFor(message, bytes), null), from);
      return;
    }
    init.onCount(name);
    const { requestSeqNum = 1, cryptoTokens, endpointIdentifier } = rasCommonFields(message);
    const check = name === 'GRQ' ? null : passwords;
    const securityError = check?.verify(bytes, cryptoTokens) ?? null;
    if (securityError !== null) {
      init.onCount(securityError);
      const denial = denialOf(message, requestSeqNum, securityError);
      // Send it unsigned, because a signature would allow an offline password attack.
      if (denial !== null) socket.send(encodeRas(denial, null), from);
      return;
    }
    const response = handleRasMessage(context, message, from);
    if (response === null) return;
    const { rejectReason, endpointIdentifier: receiverId = endpointIdentifier } = rasCommonFields(response);
    if (rejectReason !== undefined) init.onCount(reasonName(rejectReason));
    socket.send(encodeRas(response, check?.signerFor(receiverId) ?? null), from);
  }

  /** Notifies each expired terminal once. A terminal that misses the URQ finds out from the response to its next request. */
  function sweep(): void {
    for (const { id, signalAddress, rasAddress } of zone.expire(clock.nowMs())) {
      init.onCount('expired');
      ownSeqNum = (ownSeqNum % SEQUENCE_NUMBER_MAX) + 1;
      const unregistrationRequest = {
        requestSeqNum: ownSeqNum,
        callSignalAddress: [toTransport(signalAddress)],
        endpointIdentifier: id,
        gatekeeperIdentifier: GATEKEEPER_ID,
        reason: { ttlExpired: null },
      };
      socket.send(encodeRas({ unregistrationRequest }, passwords?.signerFor(id) ?? null), rasAddress);
    }
    timer = clock.at(clock.nowMs() + SWEEP_MS, sweep);
  }

  return {
    port: socket.local.port,
    gauges() {
      const { registrations, calls, units } = zone.counts();
      return { registrations, calls, bitsPerSecond: units * UNIT_BITS };
    },
    async close() {
      clock.cancel(timer);
      socket.close();
      await relay?.close();
    },
  };
}
