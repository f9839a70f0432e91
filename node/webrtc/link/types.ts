// A link is the one secured path of a peer connection: ICE (RFC 8445), DTLS-SRTP (RFC 5764), everything bundled and RTCP
// multiplexed. It takes and gives plain RTP and RTCP, and knows nothing of SDP's media or of what the packets mean.

import type { Clock } from '../../base/clock.ts';
import type { Mile } from '../../media/mile.ts';
import type { PacketNetwork } from '../../media/packet-batch.ts';
import type { RtcTransport } from '../../wire/sdp-webrtc.ts';

/** What one side's description says of its end. */
export type LinkParameters = RtcTransport;

export interface IceServer {
  /** `stun:host:port`, `turn:host:port?transport=tcp`, `turns:host:port` (RFC 7064, 7065). */
  readonly url: string;
  readonly username?: string | undefined;
  readonly credential?: string | undefined;
}

export interface LinkFailure {
  readonly side: 'target' | 'generator';
  /** From a small set, its phase first: `ice-no-answer`, `dtls-fingerprint`, `consent-expired`. */
  readonly cause: string;
  /** For a person: with whom, and what to look at. */
  readonly detail: string;
}

/** A data channel (RFC 8831). */
export interface Channel {
  readonly label: string;
  /** False: it is closed, or too much waits in it. */
  send(message: string | Uint8Array): boolean;
  onMessage: ((message: string | Uint8Array) => void) | null;
}

/** Never called from within `Links.open`, nor after `close`. Times are the clock's; those of packets are the kernel's. */
export interface LinkListener {
  /** One of our own, as in SDP without `a=`; null after the last. */
  candidate(line: string | null): void;
  /** A pair of candidates works; again after a restart. `kind`: of our own candidate. */
  reached(atMs: number, kind: 'host' | 'srflx' | 'relay'): void;
  /** Once: there are keys, and the peer is who its fingerprint says. */
  secured(atMs: number): void;
  /** Authentic, not seen before, and opened in bytes[start, end), which last until the call returns. */
  rtp(bytes: Uint8Array, start: number, end: number, atMs: number): void;
  rtcp(bytes: Uint8Array, start: number, end: number, atMs: number): void;
  /** A packet that was no use: `auth`, `replayed`, `malformed`. */
  rejected(kind: string): void;
  /** A channel is open, ours or the peer's. */
  channel(channel: Channel): void;
  /** Once; the link has closed itself. */
  failed(failure: LinkFailure): void;
}

export interface LinkInit {
  /** The peer's, where it has offered; null: we offer. */
  readonly offered: LinkParameters | null;
  /** A host near the peer, as its signalling server: the route to it decides the address of the host candidate. */
  readonly toward: string;
  readonly iceServers: readonly IceServer[];
  readonly isRelayOnly: boolean;
  /** `shared`: links share a socket as long as their peers' addresses differ. */
  readonly ports: 'shared' | 'own';
  /** Labels of the data channels that we open; null: the link carries none, also none of the peer's. */
  readonly channels: readonly string[] | null;
  /** For ICE, and again for DTLS. */
  readonly timeoutMs: number;
  /** Throws for a `host:port` that the run does not list (P7); nothing is sent there. */
  readonly admitTarget: (hostPort: string) => void;
  readonly listener: LinkListener;
  /** Of the participant whose link it is. */
  readonly mile?: Mile | undefined;
}

export interface Link {
  readonly local: LinkParameters;
  /** Of the last check that was answered; null before. */
  readonly roundTripMs: number | null;
  /** The answer, or any later description. Other credentials than before restart ICE, with new ones of ours unless `restart` made them. */
  setRemote(remote: LinkParameters): void;
  /** The peer's, with or without `a=`, also before `setRemote`; null after the last. What cannot be used is passed over. */
  addCandidate(line: string | null): void;
  /** New credentials in `local`, and candidates anew. Media keeps its path until there is another. */
  restart(): void;
  /** Protects and sends `Links.out` up to `length`, and may spoil it. Nothing happens unless the link is secured. */
  sendRtp(length: number): void;
  sendRtcp(length: number): void;
  /** Packets that the kernel threw away at this link's socket, so far. */
  drops(): number;
  close(): void;
}

export interface LinksInit {
  readonly clock: Clock;
  /** Of the links alone: they set its sink. Whoever made it closes it. */
  readonly network: PacketNetwork;
}

/** All links of a process. */
export interface Links {
  /** Where a packet is written, from 0 and 1,400 bytes at most, before it is sent. */
  readonly out: Uint8Array;
  /** Why a library carries all links here, and what that costs; null where none has to. */
  readonly fallback: string | null;
  /** Rejects, with a `code` as Node's sockets have it, where there is no socket or route; QUILT_NO_LIBRARY where one is needed. */
  open(init: LinkInit): Promise<Link>;
  /** Why not to trust what was measured since the last call; null: no reason. */
  takeTaint?(): string | null;
  close(): void;
}
