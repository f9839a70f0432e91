// Serves the target's HLS streams, bypassing Fastify. It authorizes viewers, checks availability, holds blocking
// requests and injects faults. Faults are tied to segments, so all viewers of a rendition see the same ones.

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { drawAt, RANDOM_STREAMS } from '../random.ts';
import type { TargetService } from '../service.ts';
import { viewerOfToken, viewerToken } from '../webcast/tokens.ts';
import { BlockingRequests } from './blocking-requests.ts';
import { type CachedMedia, encryptionKeyOf, MediaStore, ServedPlaylistCache } from './media.ts';
import { GROUP_SEGMENTS, type HlsStream, isStreamPath, resolveStreamPath, type StreamResource } from './paths.ts';
import { masterPlaylist, mediaPlaylist, segmentBytes, TOKEN_PLACEHOLDER } from './playlists.ts';
import { partsPerSegment, RENDITIONS, type Rendition } from './renditions.ts';
import { type HlsResponse, HlsSender, type HttpExchange, rangeOf } from './sender.ts';
import { HlsTimeline, type SegmentRange } from './timeline.ts';

const PLAYLIST_CONTENT_TYPE = 'application/vnd.apple.mpegurl';
const COOKIE_NAME = 'viewer';
const UNAUTHORIZED = 'this stream requires the token from the master playlist URL, or the cookie from its response';

interface StreamRequest extends HttpExchange {
  readonly query: URLSearchParams;
  readonly stream: HlsStream;
}

export class HlsStreams {
  readonly #service: TargetService;
  readonly #timeline: HlsTimeline;
  readonly #media: MediaStore;
  readonly #sender: HlsSender;
  readonly #playlists = new ServedPlaylistCache();
  readonly #blocked: BlockingRequests;
  /** The time at which live playlists were stalled. */
  #stalledAtMs: number | null = null;

  constructor(service: TargetService) {
    const { options, clock, counters } = service;
    this.#service = service;
    this.#timeline = new HlsTimeline(options, clock.epochMs + clock.nowMs());
    this.#media = new MediaStore(this.#timeline.segmentation, options.seed, clock);
    this.#sender = new HlsSender(clock, counters.hls);
    this.#blocked = new BlockingRequests(clock, counters.hls.held, this.#sender, this.#timeline.segmentMs);
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    const [path = '', search = ''] = (request.url ?? '').split('?', 2);
    const found = resolveStreamPath(path);
    if (found === undefined) return this.#sender.reject({ request, response }, 404, 'no such stream, or no such file in it');
    if (request.method === 'OPTIONS') return this.#sender.preflight({ request, response });
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return this.#sender.reject({ request, response }, 405, 'only GET and HEAD are allowed');
    const streamRequest = { request, response, query: new URLSearchParams(search), stream: found.stream };
    if (this.#isAuthorized(streamRequest, found.wanted)) this.#serve(streamRequest, found.wanted);
    else this.#sender.reject(streamRequest, 403, UNAUTHORIZED);
  }

  stop(): void {
    this.#blocked.stop();
  }

  #isAuthorized({ request, query, stream }: StreamRequest, resource: StreamResource): boolean {
    const { seed } = this.#service.options;
    if (stream.features.has('token') && viewerOfToken(seed, query.get('token')) === undefined) return false;
    if (!stream.features.has('cookie') || resource.kind === 'master') return true;
    const cookie = new RegExp(`(?:^|; )${COOKIE_NAME}=([^;]*)`).exec(request.headers.cookie ?? '')?.[1];
    return viewerOfToken(seed, cookie) !== undefined;
  }

  #serve(streamRequest: StreamRequest, resource: StreamResource): void {
    const { stream } = streamRequest;
    const { options } = this.#service;
    switch (resource.kind) {
      case 'master': {
        const viewer = this.#service.nextViewer();
        const cookie = stream.features.has('cookie')
          ? `${COOKIE_NAME}=${viewerToken(options.seed, viewer)}; Path=/${stream.name}`
          : undefined;
        return this.#serveText(streamRequest, { rendition: 'all', kind: 'master', maxAgeSeconds: 60, cookie }, '', () =>
          masterPlaylist(stream),
        );
      }
      case 'key': {
        const cached = { bytes: encryptionKeyOf(options.seed, resource.group), madeAtMs: this.#service.clock.nowMs() };
        const content = { rendition: 'all', kind: 'key', type: 'application/octet-stream', cached, maxAgeSeconds: 0 };
        return this.#sender.send(streamRequest, content);
      }
      case 'playlist':
        return this.#servePlaylist(streamRequest, resource.rendition);
      case 'init': {
        const cached = this.#media.init(resource.rendition);
        return this.#sender.send(streamRequest, this.#responseOf(streamRequest, resource.rendition, 'init', cached));
      }
      default:
        return this.#serveMedia(streamRequest, resource);
    }
  }

  #serveText(streamRequest: StreamRequest, metadata: Omit<HlsResponse, 'type' | 'cached'>, version: string, write: () => string): void {
    const name = `${streamRequest.stream.name} ${metadata.rendition} ${metadata.kind} ${streamRequest.query.has('_HLS_skip')}`;
    const text = this.#playlists.get(name, version, this.#service.clock.nowMs(), write);
    const content = { ...metadata, type: PLAYLIST_CONTENT_TYPE, cached: text };
    const token = streamRequest.query.get('token');
    if (streamRequest.stream.features.has('token') && token !== null) {
      // Each viewer gets a different text, so compression is not worthwhile.
      const bytes = Buffer.from(text.bytes.toString().replaceAll(TOKEN_PLACEHOLDER, token));
      return this.#sender.send(streamRequest, { ...content, bytes });
    }
    const acceptsGzip = /\bgzip\b/.test(String(streamRequest.request.headers['accept-encoding'] ?? ''));
    this.#sender.send(streamRequest, acceptsGzip ? { ...content, cached: text.gzip, encoding: 'gzip' } : content);
  }

  /** Returns the range of segments that playlists list: the current one, or a frozen one while stalled. */
  #segmentRangeOf(stream: HlsStream): SegmentRange {
    const { settings, clock } = this.#service;
    const nowMs = clock.nowMs();
    if (settings.hlsStall === 'off') this.#stalledAtMs = null;
    else this.#stalledAtMs ??= nowMs;
    return this.#timeline.rangeAt(stream, clock.epochMs + (this.#stalledAtMs ?? nowMs));
  }

  #servePlaylist(streamRequest: StreamRequest, rendition: Rendition): void {
    const { stream, query } = streamRequest;
    const hasParts = stream.features.has('ll');
    const requestedMsn = hasParts && query.has('_HLS_msn') ? Number(query.get('_HLS_msn')) : null;
    const part = query.has('_HLS_part') ? Number(query.get('_HLS_part')) : null;
    const send = (): void => {
      const span = this.#segmentRangeOf(stream);
      if (this.#stalledAtMs !== null && stream.kind !== 'vod') this.#service.counters.hls.injected.stalled += 1;
      const write = (): string => mediaPlaylist({ timeline: this.#timeline, stream, rendition, span }, query.get('_HLS_skip') !== null);
      const maxAgeSeconds = span.isEnded ? 3_600 : hasParts ? 0 : 1;
      const version = `${span.end}.${hasParts ? span.parts : ''}`;
      this.#serveText(streamRequest, { rendition: rendition.name, kind: 'playlist', maxAgeSeconds }, version, write);
    };
    if (requestedMsn === null) return send();
    const span = this.#segmentRangeOf(stream);
    if (!(requestedMsn <= span.end + 2) || (part !== null && !(part >= 0)))
      return this.#sender.reject(streamRequest, 400, '_HLS_msn is too far ahead, or not a number');
    const isAvailable = (): boolean => {
      const { end: currentMsn, parts, isEnded } = this.#segmentRangeOf(stream);
      return isEnded || currentMsn > requestedMsn || (part !== null && currentMsn === requestedMsn && parts > part);
    };
    this.#blocked.hold(streamRequest, this.#timeline.availableAtMs(stream, requestedMsn, part), isAvailable, send);
  }

  #responseOf({ stream }: StreamRequest, { name, video }: Rendition, kind: string, cached: CachedMedia): HlsResponse {
    const type = stream.container === 'ts' ? 'video/mp2t' : `${video === null ? 'audio' : 'video'}/mp4`;
    return { rendition: name, kind, type, cached, maxAgeSeconds: 3_600, isMedia: true };
  }

  #serveMedia(streamRequest: StreamRequest, resource: Extract<StreamResource, { kind: 'segment' | 'part' | 'file' }>): void {
    const { stream } = streamRequest;
    const { rendition } = resource;
    const { clock } = this.#service;
    const span = this.#timeline.rangeAt(stream, clock.epochMs + clock.nowMs());
    if (resource.kind === 'file') {
      const first = resource.group * GROUP_SEGMENTS;
      const count = Math.min(GROUP_SEGMENTS, span.end - first);
      if (count <= 0 || first + GROUP_SEGMENTS <= span.oldest)
        return this.#sender.reject(streamRequest, 404, 'not yet or no longer available');
      const cached = this.#media.file(stream, rendition, resource.group, count);
      const [from = 0] = rangeOf(streamRequest.request.headers.range, cached.bytes.length) ?? [];
      const number = first + Math.floor(from / segmentBytes(this.#timeline, stream, rendition));
      const content = this.#responseOf(streamRequest, rendition, 'segment', cached);
      // A file that is still growing must not be cached for long.
      return this.#withFaults(streamRequest, number, count < GROUP_SEGMENTS ? { ...content, maxAgeSeconds: 1 } : content);
    }
    const { number } = resource;
    const part = resource.kind === 'part' ? resource.part : null;
    // Players request parts that playlists only hint at.
    const isNext = part !== null && !span.isEnded && number === span.end;
    if (number < span.oldest || (number >= span.end && !isNext) || (part ?? 0) >= partsPerSegment(this.#timeline.segmentation)) {
      return this.#sender.reject(streamRequest, 404, 'not yet or no longer available');
    }
    const send = (): void => {
      const cached = part === null ? this.#media.segment(stream, rendition, number) : this.#media.part(stream, rendition, number, part);
      this.#withFaults(streamRequest, number, this.#responseOf(streamRequest, rendition, resource.kind, cached));
    };
    if (!isNext) return send();
    const dueMs = this.#timeline.availableAtMs(stream, number, part);
    this.#blocked.hold(streamRequest, dueMs, () => clock.epochMs + clock.nowMs() >= dueMs, send);
  }

  #withFaults(streamRequest: StreamRequest, number: number, content: HlsResponse): void {
    const { settings, options, counters, clock } = this.#service;
    const index = number * RENDITIONS.length + RENDITIONS.findIndex(({ name }) => name === content.rendition);
    const draw = drawAt(options.seed, RANDOM_STREAMS.segmentFate, index);
    const { injected } = counters.hls;
    const lateFrom = settings.hlsMissingRate;
    const shortFrom = lateFrom + settings.hlsLateRate;
    const send = (isTruncated: boolean): void => {
      if (!streamRequest.response.destroyed) this.#sender.send(streamRequest, content, { kbps: settings.hlsKbps, isTruncated });
    };
    if (draw < lateFrom) {
      injected.missing += 1;
      this.#sender.reject(streamRequest, 404, 'this segment is missing: hlsMissingRate');
    } else if (draw < shortFrom) {
      injected.late += 1;
      clock.after(settings.hlsLateMs, () => send(false));
    } else {
      const isShort = draw < shortFrom + settings.hlsShortRate;
      if (isShort) injected.short += 1;
      send(isShort);
    }
  }
}

/** Intercepts stream requests before the HTTP server passes them to Fastify. */
export function openStreams(service: TargetService, server: Server): HlsStreams {
  const streams = new HlsStreams(service);
  const otherListeners = server.listeners('request') as ((request: IncomingMessage, response: ServerResponse) => void)[];
  server.removeAllListeners('request');
  server.on('request', (request, response) => {
    if (isStreamPath(request.url ?? '')) streams.handle(request, response);
    else for (const listener of otherListeners) listener(request, response);
  });
  return streams;
}
