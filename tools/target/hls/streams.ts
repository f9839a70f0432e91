// Serves the target's HLS streams, bypassing Fastify. It authorizes viewers, checks availability, holds blocking
// requests and injects faults. Faults are tied to segments, so all viewers of a rendition see the same ones.

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { drawAt, STREAMS } from '../chance.ts';
import type { Service } from '../service.ts';
import { viewerOfToken, viewerToken } from '../webcast/tokens.ts';
import { findWanted, GROUP_SEGMENTS, isStreamPath, type Stream, type Wanted } from './address.ts';
import { type Kept, keyOf, MediaStore } from './media.ts';
import { encryptedBytes, masterPlaylist, mediaPlaylist, TOKEN_PLACE } from './playlists.ts';
import { bytesUntil, cutOf, FRAME_MS, partsOf, RENDITIONS, type Rendition } from './renditions.ts';
import { type Manner, type Parcel, rangeOf, Sender } from './sending.ts';
import { TextStore } from './texts.ts';
import { dueMs, type Span, spanAt, type Timeline } from './timeline.ts';
import { Waiting } from './waiting.ts';

const PLAYLIST = 'application/vnd.apple.mpegurl';
const COOKIE = 'viewer';

interface Call {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: URLSearchParams;
  readonly stream: Stream;
}

const AT_ONCE: Manner = { kbps: null, isShort: false };

export class Streams {
  readonly #service: Service;
  readonly #timeline: Timeline;
  readonly #media: MediaStore;
  readonly #sender: Sender;
  readonly #texts = new TextStore();
  readonly #waiting: Waiting;
  /** The time at which live playlists were stalled. */
  #stalledAtMs: number | null = null;

  constructor(service: Service) {
    const { options, clock, counters } = service;
    this.#service = service;
    const cut = cutOf(options.hlsSegmentMs, options.hlsPartMs);
    const lengths = { window: options.hlsWindow, event: options.hlsEventSegments, vod: options.hlsVodSegments };
    this.#timeline = { cut, lengths, startedAtMs: clock.epochMs + clock.nowMs() };
    this.#media = new MediaStore(cut, options.seed);
    this.#sender = new Sender(clock, counters.hls);
    this.#waiting = new Waiting(clock, counters.hls.held, cut.segmentFrames * FRAME_MS);
  }

  answer(request: IncomingMessage, response: ServerResponse): void {
    const [path = '', search = ''] = (request.url ?? '').split('?', 2);
    const found = findWanted(path);
    if (found === undefined) return this.#refuse({ request, response }, 404, 'no such stream, or no such file in it');
    if (request.method === 'OPTIONS') return this.#sender.allow(request, response);
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return this.#refuse({ request, response }, 405, 'only GET and HEAD are allowed');
    const call = { request, response, query: new URLSearchParams(search), stream: found.stream };
    if (this.#isLetIn(call, found.wanted)) this.#give(call, found.wanted);
    else this.#refuse(call, 403, 'this stream requires the token from the master playlist URL, or the cookie from its response');
  }

  stop(): void {
    this.#waiting.stop();
  }

  #nowMs(): number {
    return this.#service.clock.nowMs();
  }

  #refuse({ request, response }: Pick<Call, 'request' | 'response'>, status: number, reason: string): void {
    this.#sender.refuse(request, response, status, reason);
  }

  #isLetIn({ request, query, stream }: Call, wanted: Wanted): boolean {
    const { seed } = this.#service.options;
    if (stream.has.has('token') && viewerOfToken(seed, query.get('token')) === undefined) return false;
    if (!stream.has.has('cookie') || wanted.kind === 'master') return true;
    const cookie = new RegExp(`(?:^|; )${COOKIE}=([^;]*)`).exec(request.headers.cookie ?? '')?.[1];
    return viewerOfToken(seed, cookie) !== undefined;
  }

  #give(call: Call, wanted: Wanted): void {
    const { stream } = call;
    const { options } = this.#service;
    switch (wanted.kind) {
      case 'master': {
        const viewer = this.#service.nextViewer();
        const cookie = stream.has.has('cookie') ? `${COOKIE}=${viewerToken(options.seed, viewer)}; Path=/${stream.name}` : undefined;
        return this.#giveText(call, { rendition: 'all', kind: 'master', maxAgeSeconds: 60, ...(cookie && { cookie }) }, '', () =>
          masterPlaylist(stream),
        );
      }
      case 'key': {
        const kept = { bytes: keyOf(options.seed, wanted.group), madeAtMs: this.#nowMs() };
        const parcel = { rendition: 'all', kind: 'key', type: 'application/octet-stream', kept, maxAgeSeconds: 0 };
        return this.#sender.send(call.request, call.response, parcel, AT_ONCE);
      }
      case 'playlist':
        return this.#givePlaylist(call, wanted.rendition);
      case 'init': {
        const kept = this.#media.init(wanted.rendition, this.#nowMs());
        return this.#sender.send(call.request, call.response, this.#parcelOf(call, wanted.rendition, 'init', kept), AT_ONCE);
      }
      default:
        return this.#giveMedia(call, wanted);
    }
  }

  #giveText(call: Call, about: Omit<Parcel, 'type' | 'kept'>, version: string, write: () => string): void {
    const name = `${call.stream.name} ${about.rendition} ${about.kind} ${call.query.has('_HLS_skip')}`;
    const text = this.#texts.get(name, version, this.#nowMs(), write);
    const parcel = { ...about, type: PLAYLIST, kept: text };
    const token = call.query.get('token');
    if (call.stream.has.has('token') && token !== null) {
      // Each viewer gets a different text, so compression is not worthwhile.
      const bytes = Buffer.from(text.bytes.toString().replaceAll(TOKEN_PLACE, token));
      return this.#sender.send(call.request, call.response, { ...parcel, bytes }, AT_ONCE);
    }
    const isPacked = /\bgzip\b/.test(String(call.request.headers['accept-encoding'] ?? ''));
    this.#sender.send(call.request, call.response, isPacked ? { ...parcel, kept: text.gzip, encoding: 'gzip' } : parcel, AT_ONCE);
  }

  /** Returns the range of segments that playlists list: the current one, or a frozen one while stalled. */
  #spanOf(stream: Stream): Span {
    const { settings, clock } = this.#service;
    const nowMs = clock.nowMs();
    if (settings.hlsStall === 'off') this.#stalledAtMs = null;
    else this.#stalledAtMs ??= nowMs;
    return spanAt(this.#timeline, stream, clock.epochMs + (this.#stalledAtMs ?? nowMs));
  }

  #givePlaylist(call: Call, rendition: Rendition): void {
    const { stream, query } = call;
    const hasParts = stream.has.has('ll');
    const asked = hasParts && query.has('_HLS_msn') ? Number(query.get('_HLS_msn')) : null;
    const part = query.has('_HLS_part') ? Number(query.get('_HLS_part')) : null;
    const send = (): void => {
      const span = this.#spanOf(stream);
      if (this.#stalledAtMs !== null && stream.kind !== 'vod') this.#service.counters.hls.injected.stalled += 1;
      const write = (): string => mediaPlaylist({ timeline: this.#timeline, stream, rendition, span }, query.get('_HLS_skip') !== null);
      const maxAgeSeconds = span.isEnded ? 3_600 : hasParts ? 0 : 1;
      const version = `${span.end}.${hasParts ? span.parts : ''}`;
      this.#giveText(call, { rendition: rendition.name, kind: 'playlist', maxAgeSeconds }, version, write);
    };
    if (asked === null) return send();
    const span = this.#spanOf(stream);
    if (!(asked <= span.end + 2) || (part !== null && !(part >= 0)))
      return this.#refuse(call, 400, '_HLS_msn is too far ahead, or not a number');
    const isThere = (): boolean => {
      const { end: made, parts, isEnded } = this.#spanOf(stream);
      return isEnded || made > asked || (part !== null && made === asked && parts > part);
    };
    this.#hold(call, dueMs(this.#timeline, stream, asked, part), isThere, send);
  }

  #hold(call: Call, due: number, isThere: () => boolean, then: () => void): void {
    const giveUp = (): void => this.#refuse(call, 503, 'the resource did not become available in time');
    this.#waiting.hold(call.response, { isThere, dueMs: due, then, giveUp });
  }

  #parcelOf({ stream }: Call, { name, picture }: Rendition, kind: string, kept: Kept): Parcel {
    const type = stream.container === 'ts' ? 'video/mp2t' : `${picture === null ? 'audio' : 'video'}/mp4`;
    return { rendition: name, kind, type, kept, maxAgeSeconds: 3_600, isMedia: true };
  }

  #giveMedia(call: Call, wanted: Extract<Wanted, { kind: 'segment' | 'part' | 'file' }>): void {
    const { stream } = call;
    const { rendition } = wanted;
    const nowMs = this.#nowMs();
    const span = spanAt(this.#timeline, stream, this.#service.clock.epochMs + nowMs);
    if (wanted.kind === 'file') {
      const first = wanted.group * GROUP_SEGMENTS;
      const count = Math.min(GROUP_SEGMENTS, span.end - first);
      if (count <= 0 || first + GROUP_SEGMENTS <= span.oldest) return this.#refuse(call, 404, 'not yet or no longer available');
      const kept = this.#media.file(stream, rendition, wanted.group, count, nowMs);
      const plain = bytesUntil(rendition, this.#timeline.cut.segmentFrames);
      const [from = 0] = rangeOf(call.request.headers.range, kept.bytes.length) ?? [];
      const number = first + Math.floor(from / (stream.has.has('aes') ? encryptedBytes(plain) : plain));
      const parcel = this.#parcelOf(call, rendition, 'segment', kept);
      // A file that is still growing must not be cached for long.
      return this.#withFaults(call, number, count < GROUP_SEGMENTS ? { ...parcel, maxAgeSeconds: 1 } : parcel);
    }
    const { number } = wanted;
    const part = wanted.kind === 'part' ? wanted.part : null;
    // Players request parts that playlists only hint at.
    const isNext = part !== null && !span.isEnded && number === span.end;
    if (number < span.oldest || (number >= span.end && !isNext) || (part ?? 0) >= partsOf(this.#timeline.cut)) {
      return this.#refuse(call, 404, 'not yet or no longer available');
    }
    const give = (): void => {
      const kept =
        part === null
          ? this.#media.segment(stream, rendition, number, this.#nowMs())
          : this.#media.part(stream, rendition, number, part, this.#nowMs());
      this.#withFaults(call, number, this.#parcelOf(call, rendition, wanted.kind, kept));
    };
    if (!isNext) return give();
    const { clock } = this.#service;
    const due = dueMs(this.#timeline, stream, number, part);
    this.#hold(call, due, () => clock.epochMs + clock.nowMs() >= due, give);
  }

  #withFaults(call: Call, number: number, parcel: Parcel): void {
    const { settings, options, counters, clock } = this.#service;
    const index = number * RENDITIONS.length + RENDITIONS.findIndex(({ name }) => name === parcel.rendition);
    const draw = drawAt(options.seed, STREAMS.segmentFate, index);
    const { injected } = counters.hls;
    const lateFrom = settings.hlsMissingRate;
    const shortFrom = lateFrom + settings.hlsLateRate;
    const send = (isShort: boolean): void => {
      if (!call.response.destroyed) this.#sender.send(call.request, call.response, parcel, { kbps: settings.hlsKbps, isShort });
    };
    if (draw < lateFrom) {
      injected.missing += 1;
      this.#refuse(call, 404, 'this segment is missing: hlsMissingRate');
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
export function openStreams(service: Service, server: Server): Streams {
  const streams = new Streams(service);
  const others = server.listeners('request') as ((request: IncomingMessage, response: ServerResponse) => void)[];
  server.removeAllListeners('request');
  server.on('request', (request, response) => {
    if (isStreamPath(request.url ?? '')) streams.answer(request, response);
    else for (const other of others) other(request, response);
  });
  return streams;
}
