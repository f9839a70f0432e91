// The subset of the browser's window API that in-page.ts uses. The project is compiled without the DOM types, because
// they would let any file refer to globals that Node does not have.

import type { PageMessage } from './messages.ts';

export interface PageRtcStats {
  readonly id: string;
  readonly timestamp: number;
  readonly type: string;
  readonly kind: 'audio' | 'video';
  readonly mid?: string;
  readonly trackIdentifier?: string;
  readonly codecId?: string;
  readonly mimeType?: string;
  readonly clockRate?: number;
  readonly ssrc?: number;
  readonly packetsReceived?: number;
  readonly packetsSent?: number;
  readonly framesSent?: number;
  readonly jitter?: number;
  readonly remoteId?: string;
  readonly fractionLost?: number;
  readonly lastPacketReceivedTimestamp?: number;
  readonly framesDecoded?: number;
  readonly selectedCandidatePairId?: string;
  readonly localCandidateId?: string;
  readonly candidateType?: string;
  readonly currentRoundTripTime?: number;
}
export type PageRtcStatsReport = ReadonlyMap<string | undefined, PageRtcStats>;

export interface PageRtcConfiguration {
  readonly iceServers?: readonly { readonly urls: string | readonly string[] }[];
}

export interface TrackEvent {
  readonly track: { readonly id: string };
  readonly streams: readonly { readonly id: string }[];
}

export interface PagePeerConnection {
  readonly signalingState: string;
  readonly iceConnectionState: string;
  readonly connectionState: string;
  readonly remoteDescription: { readonly sdp: string } | null;
  addEventListener(name: string, listener: (event: TrackEvent) => void): void;
  getStats(): Promise<PageRtcStatsReport>;
  getSenders(): { readonly track: object | null }[];
  getTransceivers(): {
    readonly mid: string | null;
    readonly currentDirection: string | null;
    readonly receiver: {
      readonly track: { readonly id: string; readonly kind: 'audio' | 'video' };
      getSynchronizationSources(): { readonly source: number; readonly timestamp: number; readonly rtpTimestamp: number }[];
    };
  }[];
  setConfiguration(configuration?: PageRtcConfiguration): void;
  setRemoteDescription(description: { type: string; sdp?: string | undefined }, ...callbacks: unknown[]): Promise<void>;
  addIceCandidate(candidate?: { candidate?: string } | null, ...callbacks: unknown[]): Promise<void>;
  close(): void;
}

export interface PagePerformanceEntry {
  readonly name: string;
  readonly startTime: number;
  readonly duration: number;
  readonly responseStart: number;
  readonly value: number;
  readonly hadRecentInput: boolean;
  readonly interactionId: number;
}

export interface PageWindow {
  readonly top: unknown;
  addEventListener(name: string, listener: () => void): void;
  readonly location: { readonly protocol: string };
  readonly performance: { now(): number; readonly timeOrigin: number; getEntriesByType(type: string): PagePerformanceEntry[] };
  readonly PerformanceObserver: new (
    callback: (list: { getEntries(): PagePerformanceEntry[] }) => void,
  ) => { observe(options: object): void };
  RTCPeerConnection: { new (configuration?: PageRtcConfiguration): PagePeerConnection; readonly prototype: PagePeerConnection };
  webkitRTCPeerConnection: unknown;
  /** Sends a message to the worker. */
  quiltReport(message: { readonly what: PageMessage['what']; readonly [field: string]: unknown }): Promise<void>;
  /** Sends all data that has not been reported yet. */
  quiltFlush(): Promise<unknown>;
}
