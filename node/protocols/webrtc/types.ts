// The parameters of a peer connection: what it publishes, how it reaches its server, and where it reports.

import type { Rng } from '../../base/rng.ts';
import type { Camera } from '../media/camera.ts';
import type { RtcVideoCodec } from '../media/codec/video/types.ts';
import type { AudioJudge } from '../media/emodel.ts';
import type { MediaHistory } from '../media/history/media-history.ts';
import type { AudioListener } from '../media/marks/audio-tap.ts';
import type { Voice } from '../media/marks/voice.ts';
import type { SampleVideo } from '../media/pictures/picture-sample.ts';
import type { WatchVideo } from '../media/pictures/watched-video.ts';
import type { RtcSection } from '../media/sdp/sdp-webrtc.ts';
import type { SendStamps } from '../media/send-stamp.ts';
import type { FrameLoop, PacketizedClip } from './clip-player.ts';
import type { TrackExpectations } from './expectations.ts';
import type { WebrtcHistory } from './history.ts';
import type { IceTransport } from './link/candidate.ts';
import type { DataChannel, LinkFailure, LinkInit, LinkParameters } from './link/types.ts';

export type RtcMediaKind = 'audio' | 'video';

export type RtcAudioCodec = 'opus' | 'G722' | 'PCMU' | 'PCMA';

export interface AudioProfile {
  /** In order of preference. The first that the peer accepts is sent. */
  readonly codecs: readonly RtcAudioCodec[];
  /** Payload bitrate. */
  readonly rateBps: number;
  /** With DTX, a silent participant sends only one Opus packet every 400 ms. */
  readonly hasDtx: boolean;
  /** The packets of a file in the only codec, which are sent in place of the tone. */
  readonly loop?: FrameLoop | undefined;
  /** Of a file. Default: 50. */
  readonly packetsPerSecond?: number;
}

export interface VideoLayer {
  /** A `FrameHeight`, unless the layer is a file. */
  readonly height: number;
  /** Of a file. The still image is 16:9 and has the profile's frame rate. */
  readonly width?: number;
  readonly framesPerSecond?: number;
  readonly clip?: PacketizedClip | undefined;
  /** Payload bitrate, if the link allows it. */
  readonly rateBps: number;
}

export interface VideoProfile {
  /** In order of preference. The first match in the peer's description is sent. */
  readonly codecs: readonly RtcVideoCodec[];
  /** Smallest first. Several layers are sent as simulcast, with the RIDs q, h and f. */
  readonly layers: readonly VideoLayer[];
  readonly framesPerSecond: number;
  /** Of H.264 files (RFC 6184, 8.1). */
  readonly profileLevelId?: string | undefined;
  readonly isLayered: boolean;
  /** If null, keyframes are sent only at the start and on request, as in browsers. */
  readonly keyEveryMs: number | null;
  /** Follows the bandwidth estimate. Otherwise the bitrate is constant. */
  readonly isAdaptive: boolean;
}

export interface PublishProfile {
  readonly audio: AudioProfile | null;
  readonly video: VideoProfile | null;
}

export interface LocalParty {
  /** Must be a valid SDP token. */
  readonly name: string;
  readonly sends: PublishProfile;
  /** The first of its SSRCs. */
  readonly ssrc: number;
  readonly hasChannels: boolean;
}

/** The negotiated parameters for receiving on one m-line. */
export interface ReceiveParameters extends Pick<RtcSection, 'mid' | 'codecs' | 'dtmf' | 'extensions' | 'source' | 'stream'> {
  readonly kind: RtcMediaKind;
  /** Only packets with the signaled SSRCs belong to it. */
  readonly isSourceFixed?: boolean;
  /** The server may leave it unused, although it has signaled an SSRC. */
  readonly isSpare?: boolean;
}

export interface PeerInit
  extends Pick<
    LinkInit,
    'toward' | 'iceServers' | 'isRelayOnly' | 'transport' | 'tls' | 'ports' | 'channels' | 'timeoutMs' | 'impairedLink'
  > {
  /** The participant's name, used as its CNAME and stream ID and in the worst pairs. */
  readonly name: string;
  readonly rng: Rng;
  /** The join phases are measured from this time. */
  readonly dueMs: number;
  readonly sends: PublishProfile;
  /** The streams that a local offer requests. The first of each kind shares its m-line with the sent track. An answer accepts all. */
  readonly receives: Readonly<Record<RtcMediaKind, number>>;
  /** It carries a telephone call: it negotiates DTMF, can be held, and accepts only the kinds in `receives`. */
  readonly isCall?: boolean | undefined;
  readonly history?: WebrtcHistory | undefined;
  /** The kinds that are undelivered if the server's first description sends nothing. */
  readonly requiredKinds?: readonly RtcMediaKind[];
  /**
   * Enables trickle ICE: descriptions do not wait for candidates, which are passed here afterwards for the first
   * m-line. Null marks the end.
   */
  readonly onCandidate?: (line: string | null, mid: string) => void;
  /** Receives the delivery of each sent and promised track. */
  readonly expectations?: TrackExpectations;
  /** If false, a sent track is expected only once the peer has reported on it. */
  readonly expectsReports?: boolean | undefined;
  /** Enables the end-to-end delay between participants of one run. */
  readonly stamps?: SendStamps;
  /** Offers each received video for decoding. */
  readonly sampleVideo?: SampleVideo;
  /** Connect the video to a member of a verified meeting. `watchVideo` needs `stamps`. */
  readonly camera?: Camera | undefined;
  readonly watchVideo?: WatchVideo | undefined;
  readonly judge?: AudioJudge | undefined;
  /** Connect the audio to a member of a meeting. */
  readonly voice?: Voice | undefined;
  readonly listener?: AudioListener | undefined;
  readonly mediaHistory?: MediaHistory | undefined;
  /** Called once, when ICE and DTLS have completed everywhere. `transport` is the tag of the connection's series, if they have one. */
  readonly onConnected: (transport: IceTransport | undefined) => void;
  /** Called when the first media packet arrives on a transport. */
  readonly onMedia?: () => void;
  /** Called with each stream's MOS or video score for each interval. */
  readonly onScore?: (kind: RtcMediaKind, score: number, publisher: string) => void;
  readonly onChannel?: (channel: DataChannel) => void;
  /** Reports a non-fatal problem: `no-media`, `no-key-frame`, `media-stopped`, `media-timeout`, `no-feedback` or `sdp-refused`. */
  readonly onProblem: (cause: string, detail: string, side?: LinkFailure['side']) => void;
  /** Called once, before or after `onConnected`, when the peer connection has closed itself. */
  readonly onFailed: (failure: LinkFailure) => void;
}

/** One side's transport, for signaling without descriptions. */
export interface PeerTransport {
  readonly parameters: LinkParameters;
  readonly candidates: readonly string[];
}

/** The quality that one subscriber received from one publisher in an interval. */
export interface PairQuality {
  readonly publisher: string;
  readonly subscriber: string;
  readonly kind: RtcMediaKind;
  /** MOS, or the video score. */
  readonly score: number;
}
