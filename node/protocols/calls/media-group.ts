// Media resources shared by the calls of a group: the packet engine, the local address, packet scripts, metric series
// and local ports (one pair for the group, or one per participant). They are created before the run and closed after
// it.

import type { GroupContext } from '../../api/endpoint.ts';
import { createRng } from '../../base/rng.ts';
import { familyOf } from '../dns/address-rotation.ts';
import { preferFamily, resolverOf } from '../dns/resolver.ts';
import type { ClipSummary } from '../media/clip/types.ts';
import type { MediaEngine } from '../media/engine/engine.ts';
import type { MediaPort, MediaPortInit, MediaSeries } from '../media/engine/engine-types.ts';
import { acquireEngine } from '../media/engine/shared-engine.ts';
import { loadOpusDecoders } from '../media/marks/opus-decoders.ts';
import { audibleScriptOf } from '../media/marks/payloads.ts';
import { createMediaSeries } from '../media/metrics.ts';
import type { PicturesOption } from '../media/pictures/options.ts';
import { PictureSample } from '../media/pictures/picture-sample.ts';
import { clipOfStream } from '../media/stream-options.ts';
import { loadScripts, type ScriptSelector, sdpCodecsOf } from '../media/stream-scripts.ts';
import { localAddressToward } from '../media/udp/local-address.ts';
import { answersWithoutVideo, type CallStreamOptions, MEDIA_KINDS, type MediaKind, type WhenMuted } from './media-options.ts';

/** A group's codecs, packet scripts and series for one media kind. */
export interface MediaKindResources {
  /** In order of preference. */
  readonly codecs: ReturnType<typeof sdpCodecsOf>;
  /** The media file that is sent, if any. */
  readonly clip?: ClipSummary | undefined;
  readonly scriptFor: ScriptSelector;
  readonly series: MediaSeries;
}

export type MediaPorts = Readonly<Record<MediaKind, MediaPort | null>> & { readonly close: () => void };

export type MediaGroup = Awaited<ReturnType<typeof prepareMedia>>;

export interface MediaGroupInit {
  /** Prefix of the endpoint type's metric names. */
  readonly prefix: string;
  /** Its host is an IP literal. */
  readonly server: { readonly host: string; readonly port: number };
  /** Whether RTCP on the RTP port is offered (RFC 5761). */
  readonly isMuxed: boolean;
  readonly media: CallStreamOptions & {
    readonly ports: 'shared' | 'own';
    readonly pictures?: PicturesOption;
    readonly expectReports?: boolean | undefined;
    readonly whenMuted?: WhenMuted;
  };
}

/** Creates the group's media resources. Rejects with a network error, or with a descriptive error if a media file cannot be played. */
export async function prepareMedia(context: GroupContext<unknown>, init: MediaGroupInit) {
  const { clock, health, admitTarget } = context;
  const { server, isMuxed, media } = init;
  const host = await localAddressToward(server.host, server.port);
  // Seeded with the time and the process ID, so that two workers on a node draw different values.
  const random = createRng(Math.floor(clock.nowMs() * 1000) ^ process.pid).float;
  const { engine, release } = acquireEngine({ nowMs: clock.nowMs, random, health }, clock);
  try {
    const audio = createKindResources('audio', context, init);
    if (audio !== null && context.isInVerifiedMeeting) await measureRecordings(audio);
    const video = createKindResources('video', context, init);
    const content = createKindResources('content', context, init);
    const open = (): Promise<MediaPorts> => openPorts(engine, { host, isMuxed, hasFallback: true }, media);
    const shared = media.ports === 'shared' ? await open() : null;
    const borrowed = shared === null ? null : { ...shared, close: () => {} };
    return {
      /** Shared by all groups in the worker. */
      engine,
      nowMs: clock.nowMs,
      runId: context.runId,
      /** Returns a number in [0, 1), for signaling tags, keys and delays. */
      random,
      /** Local address on the route to the server. Media uses it too. */
      host,
      audio,
      video,
      content,
      expectsReports: media.expectReports,
      whenMuted: media.whenMuted,
      pictures: new PictureSample(context, media.pictures),
      /** The scenario's own callees decline video, which is then no fault of the target. */
      hasAudioOnlyCallees: video !== null && typeof context.plan?.firstStartMs(answersWithoutVideo) === 'number',
      /** Throws if the URL is not an allowed target of the run. */
      admitTarget,
      /** Resolves a media host in SDP. It does not rotate, because a repeated offer must not move a running stream. */
      resolveHost: async (name: string) => preferFamily(await resolverOf(clock).addressesOf(name), familyOf(host)).toSorted()[0] as string,
      /** Opens the ports of one participant. The caller must close them. */
      openPorts: borrowed === null ? open : () => Promise.resolve(borrowed),
      close(): void {
        shared?.close();
        release();
      },
    };
  } catch (error) {
    release();
    throw error;
  }
}

function createKindResources(
  kind: MediaKind,
  { recorder, scenarioFolder }: GroupContext<unknown>,
  { prefix, media }: MediaGroupInit,
): MediaKindResources | null {
  const configured = media[kind] ?? false;
  if (configured === false) return null;
  const scriptFor = loadScripts(configured, scenarioFolder);
  const series = createMediaSeries(recorder, prefix, kind);
  // Gaps and bitrate are not measured for content: a slide can be static for minutes, and the channel may stay open
  // with no presenter.
  const seriesOverrides = kind === 'content' ? { gapMs: UNMEASURED, bitrateRatio: UNMEASURED } : {};
  return { codecs: sdpCodecsOf(configured), clip: clipOfStream(configured), scriptFor, series: { ...series, ...seriesOverrides } };
}

/** Fills the cache of recordings that are fitted to a mix. Decoding one during the first call would make its packets late. */
async function measureRecordings({ codecs, scriptFor }: MediaKindResources): Promise<void> {
  await loadOpusDecoders();
  for (const { name } of codecs) {
    const script = scriptFor(name, null);
    if (script !== null) audibleScriptOf(script, true);
  }
}

const UNMEASURED = { record: (): void => {} };

async function openPorts(engine: MediaEngine, portInit: MediaPortInit, streams: CallStreamOptions): Promise<MediaPorts> {
  const ports: Record<MediaKind, MediaPort | null> = { audio: null, video: null, content: null };
  const close = (): void => {
    for (const kind of MEDIA_KINDS) ports[kind]?.close();
  };
  try {
    for (const kind of MEDIA_KINDS) if (streams[kind]) ports[kind] = await engine.openPort(portInit);
    return { ...ports, close };
  } catch (error) {
    close();
    throw error;
  }
}
