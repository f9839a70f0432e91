// The public types with which a script or a plug-in does the signaling of a WebRTC call itself, without SDP. The names are
// those of ORTC (https://draft.ortc.org). They are part of `quilt-swarm/script` and `quilt-swarm/plugin`.

export type MediaKind = 'audio' | 'video';

export interface IceParameters {
  readonly usernameFragment: string;
  readonly password: string;
  readonly iceLite?: boolean | undefined;
}

export interface IceCandidate {
  readonly foundation: string;
  readonly priority: number;
  /** Either `address` or its older name `ip` is required. */
  readonly address?: string | undefined;
  readonly ip?: string | undefined;
  readonly protocol: 'udp' | 'tcp';
  readonly port: number;
  readonly type: 'host' | 'srflx' | 'prflx' | 'relay';
  readonly tcpType?: 'active' | 'passive' | 'so' | undefined;
}

export interface DtlsParameters {
  /** The local side is the client, unless the remote role is `client`. */
  readonly role?: 'auto' | 'client' | 'server' | undefined;
  readonly fingerprints: readonly { readonly algorithm: string; readonly value: string }[];
}

export interface TransportParameters {
  readonly iceParameters: IceParameters;
  readonly iceCandidates: readonly IceCandidate[];
  readonly dtlsParameters: DtlsParameters;
}

export interface RtpCodec {
  /** Such as `audio/opus`, `video/VP8` or `video/rtx`. */
  readonly mimeType: string;
  readonly clockRate: number;
  readonly channels?: number | undefined;
  /** The format parameters. An RTX codec names the payload type that it repairs in `apt`. */
  readonly parameters?: Readonly<Record<string, string | number>> | undefined;
  readonly rtcpFeedback?: readonly { readonly type: string; readonly parameter?: string | undefined }[] | undefined;
}

export interface RtpCapabilities {
  readonly codecs: readonly (RtpCodec & { readonly kind: MediaKind; readonly preferredPayloadType: number })[];
  readonly headerExtensions: readonly { readonly kind: MediaKind; readonly uri: string; readonly preferredId: number }[];
}

export interface RtpEncoding {
  /** A sender chooses its own SSRCs. */
  readonly ssrc?: number | undefined;
  readonly rtx?: { readonly ssrc: number } | undefined;
  readonly rid?: string | undefined;
  readonly active?: boolean | undefined;
  /** In bits per second. */
  readonly maxBitrate?: number | undefined;
  readonly scaleResolutionDownBy?: number | undefined;
  /** Such as `L1T3`. A sender has one spatial layer, and one or three temporal layers. */
  readonly scalabilityMode?: string | undefined;
  readonly dtx?: boolean | undefined;
}

export interface RtpParameters {
  readonly mid?: string | undefined;
  /** A sender uses the first codec that it can send. */
  readonly codecs: readonly (RtpCodec & { readonly payloadType: number })[];
  readonly headerExtensions?: readonly { readonly uri: string; readonly id: number }[] | undefined;
  /** Smallest first. A sender has up to three. */
  readonly encodings?: readonly RtpEncoding[] | undefined;
  readonly rtcp?: { readonly cname?: string | undefined; readonly reducedSize?: boolean | undefined } | undefined;
}

/** Statistics by their `id`, with the types and member names of the W3C's `RTCStatsReport`. */
export type StatsReport = ReadonlyMap<string, Readonly<Record<string, string | number>>>;

/** Stands in for a `MediaStreamTrack`. It has no content that code can read. */
export interface MediaTrack extends EventTarget {
  readonly id: string;
  readonly kind: MediaKind;
  /** A disabled audio track sends silence, and a disabled video track sends nothing. */
  enabled: boolean;
  readonly readyState: 'live' | 'ended';
  readonly label: string;
  readonly muted: boolean;
  clone(): MediaTrack;
  /** Empty except for video from `createTrack`. */
  getSettings(): { readonly width?: number; readonly height?: number; readonly frameRate?: number };
  stop(): void;
}

export interface RtpSender {
  /** What is sent, including the SSRCs, for the server. */
  readonly parameters: RtpParameters;
  /** Null sends nothing. The encodings stay those of the first track. */
  replaceTrack(track: MediaTrack | null): void;
  /** Changes `active` and `maxBitrate` of the encodings, by their position. */
  setEncodings(encodings: readonly Pick<RtpEncoding, 'active' | 'maxBitrate'>[]): void;
  getStats(): StatsReport;
  stop(): void;
}

/** Until it is paused or stopped, missing media counts against the target. */
export interface RtpReceiver {
  readonly track: MediaTrack;
  pause(): void;
  resume(): void;
  getStats(): StatsReport;
  stop(): void;
}

/** The parameters of a data channel that the application negotiates. Both sides use the same SCTP stream `id`. */
export interface DataChannelParameters {
  readonly id: number;
  readonly label?: string | undefined;
  readonly protocol?: string | undefined;
  readonly ordered?: boolean | undefined;
  readonly maxPacketLifeTime?: number | undefined;
  readonly maxRetransmits?: number | undefined;
}

/** Has the events `open`, `message` and `close`. Binary data arrives as an `ArrayBuffer`. */
export interface OrtcDataChannel extends EventTarget {
  readonly label: string;
  readonly protocol: string;
  readonly readyState: 'connecting' | 'open' | 'closed';
  send(data: string | ArrayBuffer | ArrayBufferView): void;
  close(): void;
}

export interface TransportOptions {
  /** Used if the client has no `ice.servers`, as far as they are targets of the run. */
  readonly iceServers?:
    | readonly { readonly urls: string | readonly string[]; readonly username?: string; readonly credential?: string }[]
    | undefined;
  readonly iceTransportPolicy?: 'all' | 'relay' | undefined;
}

/** One ICE and DTLS connection, with all its media bundled. It has the event `statechange`. Its failure ends the call. */
export interface OrtcTransport extends EventTarget {
  readonly state: 'new' | 'connecting' | 'connected' | 'failed' | 'closed';
  /** Resolves when the candidates have been gathered. With `iceRestart`, the credentials are new. */
  getLocalParameters(options?: { readonly iceRestart?: boolean }): Promise<TransportParameters>;
  /** Starts connecting. A later call adds candidates, and restarts ICE if its credentials are new. */
  setRemoteParameters(parameters: TransportParameters): Promise<void>;
  send(track: MediaTrack, parameters: RtpParameters): Promise<RtpSender>;
  receive(kind: MediaKind, parameters: RtpParameters): Promise<RtpReceiver>;
  /** The client needs `ortc: { dataChannels: true }`. */
  createDataChannel(parameters: DataChannelParameters): Promise<OrtcDataChannel>;
  getStats(): StatsReport;
  close(): void;
}

/** The members of a call whose client has the signaling `ortc`. */
export interface OrtcCall {
  /** The codecs for sending are those of the client's `publish`. */
  getCapabilities(direction: 'send' | 'receive'): RtpCapabilities;
  /**
   * Stands in for `getUserMedia` with the client's `publish`, or for `getDisplayMedia` with the profile `screen`. The
   * result can be passed where a library's types ask for a `MediaStreamTrack`.
   */
  createTrack<Track = MediaTrack>(source: MediaKind | 'screen'): Track;
  createTransport(options?: TransportOptions): OrtcTransport;
}
