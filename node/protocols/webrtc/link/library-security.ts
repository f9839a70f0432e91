// Provides DTLS, SRTP and data channels through node-datachannel. The library only talks over loopback to what it sees
// as an ice-lite peer, and the link forwards its datagrams, so target checks, relays, restarts and ICE errors work as
// for any link. Its descriptions are synthetic, with one track that receives all RTP and RTCP. The library does not
// report rejected packets, its arrival times are callback times, and it does not always send close_notify.

import { createRequire } from 'node:module';
import type * as NodeDataChannel from 'node-datachannel';
import type { TimerEntry } from '../../../base/clock.ts';
import { succeeds } from '../../../base/results.ts';
import type { NetAddress } from '../../media/udp/udp.ts';
import { candidatePriority, formatCandidate } from './candidate.ts';
import { usableFingerprints } from './dtls.ts';
import { localDtlsSetup } from './parameters.ts';
import { type CheckHandler, type IceBase, type LinkSockets, randomText } from './ports.ts';
import {
  type DatagramCarrier,
  dtlsTimeoutFailure,
  EARLY_DATAGRAMS_MAX,
  fingerprintMismatch,
  isDtls,
  isMediaPacket,
  isRtcpPacket,
  type LinkSecurity,
  type LinkSecurityInit,
} from './security.ts';
import { ATTRIBUTE, CLASS, encodeStun, isAuthentic, METHOD } from './stun.ts';
import type { DataChannel, LinkInit, LinkParameters, NegotiatedChannel, NegotiatedChannelInit } from './types.ts';

type Library = typeof NodeDataChannel;

const LOOPBACK = '127.0.0.1';
const MEDIA_MID = 'media';
const PAYLOAD_TYPE = 96;
/** The library's highest SCTP stream ID. */
const UNUSED_STREAM = 1_023;
const CHANNELS_MAX = 256;
/** Maximum size of a message, and of a channel's send buffer. */
const MESSAGE_BYTES_MAX = 256 * 1024;

let loaded: Library | string | undefined;

/** Loads the library, or returns a message that explains why it is unavailable. */
export function dataChannelLibrary(): Library | string {
  try {
    // Uses require, so that a bundle finds the package next to itself.
    loaded ??= createRequire(import.meta.url)('node-datachannel') as Library;
  } catch {
    loaded = `node-datachannel cannot be loaded on ${process.platform}-${process.arch}: install quilt-swarm with its optional dependencies`;
  }
  return loaded;
}

/** Rejects if no socket can be opened, or with the code QUILT_NO_LIBRARY. */
export async function openLibrarySecurity(init: LinkSecurityInit, ports: LinkSockets, labels: LinkInit['channels']): Promise<LinkSecurity> {
  const library = dataChannelLibrary();
  if (typeof library === 'string') throw Object.assign(new Error(library), { code: 'QUILT_NO_LIBRARY' });
  const bridge = await ports.acquire(LOOPBACK, true);
  let connection: NodeDataChannel.PeerConnection | undefined;
  try {
    connection = new library.PeerConnection('link', { iceServers: [], bindAddress: LOOPBACK, disableAutoNegotiation: true });
    const media = new library.Video(MEDIA_MID, 'SendRecv');
    media.addVP8Codec(PAYLOAD_TYPE);
    return new LibrarySecurity(init, { ports, bridge, connection, track: connection.addTrack(media) }, labels);
  } catch (error) {
    connection?.close();
    bridge.close();
    // The library gives no error code, and a socket is the only resource that it has needed so far.
    throw Object.assign(error as Error, { code: 'EMFILE' });
  }
}

/** The library throws for objects that its threads have just closed. */
const tryCall = (call: () => void): boolean => succeeds(call);

const sendOn = (channel: NodeDataChannel.DataChannel, message: string | Uint8Array): boolean =>
  channel.isOpen() &&
  channel.bufferedAmount() < MESSAGE_BYTES_MAX &&
  tryCall(() => (typeof message === 'string' ? channel.sendMessage(message) : channel.sendMessageBinary(message)));

interface Components {
  readonly ports: LinkSockets;
  /** The loopback socket that faces the library. */
  readonly bridge: IceBase;
  readonly connection: NodeDataChannel.PeerConnection;
  readonly track: NodeDataChannel.Track;
}

class LibrarySecurity implements LinkSecurity {
  readonly fingerprints: LinkSecurity['fingerprints'];
  readonly #init: LinkSecurityInit;
  readonly #components: Components;
  readonly #labels: LinkInit['channels'];
  readonly #channels = new Set<NodeDataChannel.DataChannel>();
  /** MID of the application m-line, which the library chooses. */
  readonly #dataMid: string | undefined;
  readonly #ufrag: string;
  readonly #password = randomText(32);
  readonly #earlyDatagrams: Uint8Array[] = [];
  /** The library's address, known once its first check arrives. */
  #libraryAddress: NetAddress | null = null;
  #carrier: DatagramCarrier | null = null;
  #deadline: TimerEntry | null = null;
  #expectedFingerprint: string | undefined;
  #hasReceived = false;
  #hasChannels = false;
  /** The peer's parameters, once started. */
  #remote: LinkParameters | null = null;
  #state: 'securing' | 'secured' | 'closed' = 'securing';

  constructor(init: LinkSecurityInit, components: Components, labels: LinkInit['channels']) {
    const { ports, connection, track } = components;
    this.#init = init;
    this.#components = components;
    this.#labels = labels;
    this.#offer();
    const sdp = connection.localDescription()?.sdp ?? '';
    const [, algorithm = '', value = ''] = /a=fingerprint:(\S+) (\S+)/.exec(sdp) ?? [];
    this.fingerprints = [{ algorithm, value }];
    this.#dataMid = /m=application.*?a=mid:(\S+)/s.exec(sdp)?.[1];
    this.#ufrag = ports.register(this.#onCheck);
    connection.onDataChannel((channel) => this.#adopt(channel));
    // Each library object needs a close listener that references it. Without one it keeps the process alive, and if it
    // were garbage-collected early, the library would write to freed memory.
    connection.onStateChange((state) => this.#onStateChange(state));
    track.onClosed(() => track.close());
    track.onOpen(() => this.#maybeSecure());
    track.onMessage((packet) => {
      if (this.#maybeSecure()) init.listener[isRtcpPacket(packet, 0) ? 'rtcp' : 'rtp'](packet, 0, packet.length, init.clock.nowMs());
    });
  }

  /** The library always offers, so that it can take either DTLS role. */
  #offer(): void {
    const { connection } = this.#components;
    // A placeholder channel that the peer never sees. Without any channel, the library would not offer SCTP.
    if (this.#labels?.length === 0) this.#retainChannel(connection.createDataChannel('', { negotiated: true, id: UNUSED_STREAM }));
    for (const label of this.#labels ?? []) this.#adopt(connection.createDataChannel(label));
    connection.setLocalDescription('offer');
  }

  start(remote: LinkParameters, carrier: DatagramCarrier): void {
    const { clock, timeoutMs } = this.#init;
    const { connection } = this.#components;
    const isClient = localDtlsSetup(remote) === 'active';
    const [expected] = usableFingerprints(remote.fingerprints);
    this.#carrier = carrier;
    this.#deadline = clock.at(clock.nowMs() + timeoutMs, () =>
      carrier.ended(...dtlsTimeoutFailure(timeoutMs, this.#hasReceived, isClient)),
    );
    this.#expectedFingerprint = expected?.value;
    this.#remote = remote;
    this.#hasChannels ||= remote.hasChannels ?? true;
    if (!tryCall(() => connection.setRemoteDescription(this.#buildAnswer(remote), 'answer')))
      carrier.ended('dtls-no-fingerprint', 'has an a=fingerprint of the wrong length');
  }

  /** The library discards its channels when an answer has none, so a second exchange creates them again. */
  enableChannels(): void {
    if (this.#hasChannels) return;
    this.#hasChannels = true;
    const remote = this.#remote;
    if (remote === null || this.#labels === null) return;
    tryCall(() => {
      this.#offer();
      this.#components.connection.setRemoteDescription(this.#buildAnswer(remote), 'answer');
    });
  }

  createChannel(init: NegotiatedChannelInit): NegotiatedChannel | null {
    const { id, label, protocol, ordered, maxPacketLifeTime, maxRetransmits } = init;
    const reliability = { ...(maxPacketLifeTime != null && { maxPacketLifeTime }), ...(maxRetransmits != null && { maxRetransmits }) };
    let created: NegotiatedChannel | null = null;
    tryCall(() => {
      const channel = this.#components.connection.createDataChannel(label, {
        negotiated: true,
        id,
        protocol,
        unordered: !ordered,
        ...reliability,
      });
      this.#retainChannel(channel, init.onClosed);
      channel.onOpen(() => this.#maybeSecure() && init.onOpen());
      // The library's buffers may be slices of a pool, and the listener passes the whole buffer on.
      channel.onMessage(
        (message) => this.#maybeSecure() && init.onMessage(typeof message === 'string' ? message : new Uint8Array(message as ArrayBuffer)),
      );
      if (channel.isOpen()) init.onOpen();
      created = { send: (message) => sendOn(channel, message), close: () => channel.close() };
    });
    return created;
  }

  sendRtp(length: number): void {
    // The addon accepts any byte view as a Buffer.
    if (this.#state === 'secured') tryCall(() => this.#components.track.sendMessageBinary(this.#init.out.head(length) as Buffer));
  }

  sendRtcp(length: number): void {
    this.sendRtp(length);
  }

  receive(bytes: Uint8Array, start: number, end: number): void {
    this.#hasReceived = true;
    if (this.#libraryAddress !== null) this.#components.bridge.send(bytes.subarray(start, end), this.#libraryAddress);
    else if (this.#earlyDatagrams.length < EARLY_DATAGRAMS_MAX) this.#earlyDatagrams.push(new Uint8Array(bytes.subarray(start, end)));
  }

  close(): boolean {
    const wasSecured = this.#state === 'secured';
    this.#state = 'closed';
    if (this.#deadline !== null) this.#init.clock.cancel(this.#deadline);
    for (const channel of this.#channels) channel.close();
    this.#components.track.close();
    this.#components.connection.close();
    return !wasSecured;
  }

  free(): void {
    const { ports, bridge } = this.#components;
    ports.unregister(this.#ufrag);
    if (this.#libraryAddress !== null) bridge.release(this.#libraryAddress);
    bridge.close();
  }

  #onStateChange(state: string): void {
    const carrier = this.#carrier;
    if (carrier === null || this.#state === 'closed' || state === 'connecting' || state === 'connected') return;
    const presented = this.#components.connection.remoteFingerprint().value;
    if (presented !== '' && presented !== this.#expectedFingerprint) carrier.ended(...fingerprintMismatch(presented));
    else if (state !== 'failed') carrier.ended('dtls-closed', 'closed the connection (DTLS or SCTP)');
    else if (this.#state === 'secured')
      carrier.ended('sctp-failed', 'did not accept the SCTP association: check that it supports data channels');
    else carrier.ended('dtls-handshake', 'failed the DTLS handshake');
  }

  #buildAnswer(remote: LinkParameters): string {
    const [fingerprint] = usableFingerprints(remote.fingerprints);
    const { host, port } = this.#components.bridge.local;
    const lines = [
      'v=0',
      `o=- 0 0 IN IP4 ${host}`,
      's=-',
      't=0 0',
      `a=ice-ufrag:${this.#ufrag}`,
      `a=ice-pwd:${this.#password}`,
      `a=fingerprint:${fingerprint?.algorithm} ${fingerprint?.value}`,
      `a=setup:${localDtlsSetup(remote) === 'active' ? 'passive' : 'active'}`,
      `m=video 9 UDP/TLS/RTP/SAVPF ${PAYLOAD_TYPE}`,
      `a=mid:${MEDIA_MID}`,
      'a=sendrecv',
      `a=rtpmap:${PAYLOAD_TYPE} VP8/90000`,
      `a=${formatCandidate('host', { host, port, priority: candidatePriority('host') })}`,
    ];
    if (this.#hasChannels && this.#dataMid !== undefined)
      lines.push('m=application 9 UDP/DTLS/SCTP webrtc-datachannel', `a=mid:${this.#dataMid}`, `a=max-message-size:${MESSAGE_BYTES_MAX}`);
    return `${lines.join('\r\n')}\r\n`;
  }

  readonly #onCheck: CheckHandler = (request, base, sender) => {
    const librarySide = base === this.#components.bridge && isAuthentic(request, this.#password) ? sender() : null;
    if (librarySide === null || (this.#libraryAddress === null && !base.claim(librarySide, { receive: this.#forward }))) return;
    this.#libraryAddress ??= librarySide;
    base.send(
      encodeStun(METHOD.binding | CLASS.success, request.id, [[ATTRIBUTE.mappedAddress, librarySide]], this.#password),
      librarySide,
    );
    for (const datagram of this.#earlyDatagrams.splice(0)) base.send(datagram, librarySide);
  };

  readonly #forward = (bytes: Uint8Array, start: number, end: number): void => {
    const first = bytes[start] as number;
    if (isMediaPacket(first) || isDtls(first)) this.#carrier?.send(bytes.subarray(start, end));
  };

  /**
   * Returns whether the listener may be called. The library's callbacks arrive in any order, so the first of any kind
   * marks the link as secured.
   */
  #maybeSecure(): boolean {
    const { clock, listener } = this.#init;
    if (this.#state === 'securing') {
      this.#state = 'secured';
      if (this.#deadline !== null) clock.cancel(this.#deadline);
      listener.secured(clock.nowMs());
    }
    return this.#state === 'secured';
  }

  #retainChannel(librarySide: NodeDataChannel.DataChannel, onClosed?: () => void): void {
    this.#channels.add(librarySide);
    librarySide.onClosed(() => {
      this.#channels.delete(librarySide);
      onClosed?.();
    });
  }

  #adopt(librarySide: NodeDataChannel.DataChannel): void {
    this.#retainChannel(librarySide);
    if (this.#state === 'closed' || this.#channels.size > CHANNELS_MAX) return librarySide.close();
    const channel: DataChannel = {
      label: librarySide.getLabel(),
      onMessage: null,
      send: (message) => sendOn(librarySide, message),
    };
    let isAnnounced = false;
    const announceOnce = (): boolean => {
      if (!isAnnounced && this.#maybeSecure()) this.#init.listener.channel(channel);
      isAnnounced = true;
      return this.#state === 'secured';
    };
    librarySide.onOpen(announceOnce);
    librarySide.onMessage(
      (message) => announceOnce() && channel.onMessage?.(message instanceof ArrayBuffer ? new Uint8Array(message) : message),
    );
    if (librarySide.isOpen()) announceOnce();
  }
}
