// Harness that connects RAS clients and the target's gatekeeper over an in-memory UDP network. A packet takes one
// millisecond on a manual clock. Tests can also inject messages as the gatekeeper.

import type { H235Signer } from '../../../node/protocols/h323/codec/h235-auth.ts';
import { choiceName, decodePer } from '../../../node/protocols/h323/codec/per/codec.ts';
import { type RasBody, RasMessage } from '../../../node/protocols/h323/codec/ras.ts';
import { encodeRas } from '../../../node/protocols/h323/codec/ras-messages.ts';
import { RasClient } from '../../../node/protocols/h323/ras/client.ts';
import type { AdmissionInit } from '../../../node/protocols/h323/ras/types.ts';
import type { H323RegisterInit, H323RegistrationEvent } from '../../../node/protocols/h323/types.ts';
import { createAddressTable } from '../../../node/protocols/media/udp/addresses.ts';
import type { UdpNetwork, UdpSocketInit } from '../../../node/protocols/media/udp/udp.ts';
import { startGatekeeper } from '../../../node/target/h323/gatekeeper/gatekeeper.ts';
import type { Gatekeeper, GatekeeperInit } from '../../../node/target/h323/gatekeeper/types.ts';
import { ManualClock } from '../manual-clock.ts';

export const HOST = '127.0.0.1';
export const RAS_PORT = 1719;
/** The only port outside the run's targets. */
export const DISALLOWED_PORT = 9;
export const guid = (byte: number): Uint8Array => new Uint8Array(16).fill(byte);

const addresses = createAddressTable();

export class RasHarness {
  readonly clock = new ManualClock(0);
  readonly wallMs = (): number => 1_700_000_000_000 + this.clock.nowMs();
  readonly packets: { readonly bytes: Uint8Array; readonly message: RasMessage }[] = [];
  /** Counter events reported by the clients. */
  readonly counts: string[] = [];
  readonly gatekeeperCounts: string[] = [];
  readonly sockets = new Map<number, UdpSocketInit>();
  isLost: (message: RasMessage) => boolean = () => false;
  #nextPort = 20_000;
  #calls = 0;

  readonly network: UdpNetwork = {
    kind: 'dgram',
    address: addresses.intern,
    counters: () => ({ packetsSent: 0, packetsReceived: 0, sendFailures: new Map(), receiveDrops: 0 }),
    close() {},
    open: (init) => {
      const port = init.port || this.#nextPort++;
      this.sockets.set(port, init);
      const close = (): void => void this.sockets.delete(port);
      return {
        local: addresses.intern(HOST, port),
        send: (bytes, to) => this.deliver(Buffer.from(bytes), port, to.port),
        flush() {},
        close,
      };
    },
  };

  deliver(bytes: Uint8Array, fromPort: number, toPort: number): void {
    const decoded = decodePer(RasMessage, bytes);
    if (decoded.ok) this.packets.push({ bytes, message: decoded.value });
    if (decoded.ok && this.isLost(decoded.value)) return;
    const atMs = this.clock.nowMs() + 1;
    this.clock.at(atMs, () => this.sockets.get(toPort)?.onPacket(bytes, addresses.intern(HOST, fromPort), atMs));
  }

  settle(): Promise<void> {
    return this.clock.advance(20);
  }

  names(): string[] {
    return this.packets.map(({ message }) => choiceName(message));
  }

  all<Name extends keyof RasMessage>(name: Name): RasBody<Name>[] {
    return this.packets.map(({ message }) => message[name]).filter((body): body is RasBody<Name> => body !== undefined);
  }

  last<Name extends keyof RasMessage>(name: Name): RasBody<Name> {
    const body = this.all(name).at(-1);
    if (body === undefined) throw new Error(`no ${name} among ${this.names().join(', ')}`);
    return body;
  }

  gatekeeper(init: Partial<GatekeeperInit> = {}): Promise<Gatekeeper> {
    return startGatekeeper({
      ...this.#dependencies(),
      port: RAS_PORT,
      localHost: () => HOST,
      bridgePort: 1720,
      isRoom: ({ text }) => text === 'room',
      isRouted: false,
      password: null,
      bitsPerSecondMax: null,
      registrationsMax: 10,
      callsMax: 10,
      onCount: (kind) => this.gatekeeperCounts.push(kind),
      ...init,
    });
  }

  async terminal(name: string, init: Partial<H323RegisterInit> = {}, address = { host: HOST, port: this.#nextPort++ }) {
    const events: H323RegistrationEvent[] = [];
    const admit = (_host: string, port: number): void => {
      if (port === DISALLOWED_PORT) throw new Error('not invited');
    };
    const client = new RasClient(
      { ...this.#dependencies(), random: () => 0.5, product: 'lab', rasMs: 1_000, admit, onCount: (kind) => this.counts.push(kind) },
      { role: 'terminal', aliases: [{ kind: 'name', text: name }], address },
      {
        gatekeeper: { host: HOST, port: RAS_PORT },
        gatekeeperId: null,
        isDiscovering: false,
        timeToLiveS: 60,
        auth: null,
        dueMs: this.clock.nowMs(),
        onEvent: (event) => events.push(event),
        ...init,
      },
    );
    await this.settle();
    const hear = (message: RasMessage, signer: H235Signer | null = null, fromPort = RAS_PORT): Promise<void> => {
      this.deliver(encodeRas(message, signer), fromPort, client.channel.port);
      return this.settle();
    };
    return {
      client,
      events,
      address,
      hear,
      call: (to: string, overrides: Partial<AdmissionInit> = {}) => this.#call(client, to, overrides),
    };
  }

  /** Calls are numbered from 1. The number is used as the call reference and as every byte of the identifiers. */
  async #call(client: RasClient, text: string, overrides: Partial<AdmissionInit>) {
    const outcomes: unknown[] = [];
    const recordOutcome = (outcome: unknown): void => void outcomes.push(outcome);
    const callReference = ++this.#calls;
    const names = { callReference, callId: guid(callReference), conferenceId: guid(callReference) };
    const admission = client.admit(
      { ...names, direction: 'out', peerAliases: [{ kind: 'name', text }], peerAddress: null, bitsPerSecond: 384_000, ...overrides },
      { onAdmitted: recordOutcome, onRejected: recordOutcome, onBandwidth: recordOutcome, onDropped: recordOutcome },
    );
    await this.settle();
    return { admission, outcomes };
  }

  #dependencies() {
    return { clock: this.clock, wallMs: this.wallMs, network: this.network, host: HOST };
  }
}
