// One transport of a peer connection: a link, and the media session that starts on it once it is secured. A connection
// has one transport for each BUNDLE group of the peer, and one for each m-line outside them (RFC 9143, 7.4).

import type { SessionAddress } from '../../base/trace/session-history.ts';
import type { RtcBundle, RtcDescription, RtcSection } from '../media/sdp/sdp-webrtc.ts';
import type { IceTransport } from './link/candidate.ts';
import { localDtlsSetup } from './link/parameters.ts';
import type { DataChannel, LinkFailure, LinkListener, LinkParameters, WebrtcLink } from './link/types.ts';
import type { MediaSession } from './media-session.ts';
import type { NegotiatedMedia } from './negotiation.ts';
import type { PeerSeries } from './series.ts';

export interface TransportOwner extends Pick<LinkListener, 'candidate' | 'channel' | 'failed'> {
  readonly series: PeerSeries;
  reached(transport: MediaTransport, ...path: Parameters<LinkListener['reached']>): void;
  secured(transport: MediaTransport, atMs: number): void;
}

export class MediaTransport implements LinkListener {
  /** The positions of its m-lines. */
  indexes: readonly number[];
  link: WebrtcLink | null = null;
  session: MediaSession | null = null;
  remote: LinkParameters | null = null;
  hasPath = false;
  isRestartingIce = false;
  readonly #owner: TransportOwner;

  constructor(owner: TransportOwner, indexes: readonly number[]) {
    this.#owner = owner;
    this.indexes = indexes;
  }

  /** Returns the parameters for a local description, or null without a link. */
  localParameters(type: 'offer' | 'answer'): LinkParameters | null {
    return this.link && { ...this.link.local, setup: type === 'offer' ? 'actpass' : localDtlsSetup(this.remote) };
  }

  /** The DTLS roles never change, whichever side offers later. */
  setRemote(remote: LinkParameters): void {
    this.remote = { ...remote, setup: this.remote?.setup ?? remote.setup };
    this.link?.setRemote(this.remote);
  }

  close(): void {
    this.link?.close();
    this.link = null;
    this.session = null;
    this.isRestartingIce = false;
  }

  candidate(line: string | null): void {
    this.#owner.candidate(line);
  }

  reached(atMs: number, kind: 'host' | 'srflx' | 'relay', transport: IceTransport, address: SessionAddress): void {
    this.#owner.reached(this, atMs, kind, transport, address);
  }

  secured(atMs: number): void {
    this.#owner.secured(this, atMs);
  }

  rtp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    this.session?.onRtp(bytes, start, end, atMs);
  }

  rtcp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    this.session?.onRtcp(bytes.subarray(start, end), atMs);
  }

  rejected(kind: string): void {
    this.#owner.series.reject(kind);
  }

  unsent(): void {
    this.#owner.series.countUnsent();
  }

  channel(channel: DataChannel): void {
    this.#owner.channel(channel);
  }

  failed(failure: LinkFailure): void {
    this.#owner.failed(failure);
  }
}

/** Returns the peer's side of each transport that an exchange needs. */
export function remoteTransportsOf(ours: readonly RtcSection[], theirs: RtcDescription): RtcBundle[] {
  const accepted = (theirs.bundles ?? []).flatMap((bundle) => {
    const indexes = bundle.indexes.filter((index) => ours[index]?.isRejected === false);
    return indexes.length === 0 ? [] : { ...bundle, indexes };
  });
  if (accepted.length > 0) return accepted;
  return [{ ...theirs, indexes: theirs.sections.flatMap(({ isRejected }, index) => (isRejected ? [] : index)) }];
}

/** Returns the part of the negotiated media that belongs to these m-lines. */
export function negotiatedOn({ sending: { audio, video }, receiving }: NegotiatedMedia, sections: readonly RtcSection[]): NegotiatedMedia {
  const isCarried = (line: { readonly mid: string } | null): boolean => sections.some(({ mid }) => mid === line?.mid);
  return {
    sending: { audio: isCarried(audio) ? audio : null, video: isCarried(video) ? video : null },
    receiving: receiving.filter(isCarried),
  };
}
