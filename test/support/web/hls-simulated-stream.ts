// Simulates a network link and an HLS stream for player tests, without sockets or real time. Transfer times follow from
// the link rate, and playlists reflect the simulated time of the request.

import type { HlsLoader, LoadRequest, LoadResult } from '../../../node/protocols/hls/loader.ts';
import type { SplitUrl } from '../../../node/protocols/http/types.ts';
import type { ManualClock } from '../manual-clock.ts';

export interface SimulatedStreamInit {
  readonly segmentS: number;
  /** Bit rate in bit/s by rendition name, in the order of the multivariant playlist. */
  readonly rates: Readonly<Record<string, number>>;
  /** Number of segments in the live window, or the total number for VOD. */
  readonly window: number;
  readonly isLive: boolean;
  /** Number of partial segments per segment, or 0 for none. */
  readonly parts: number;
}

export interface SimulatedStreamLink {
  bps: number;
  firstByteMs: number;
  /** Overrides the response for a path with a status code or a body. */
  respond: (path: string) => number | string | undefined;
}

export class SimulatedHlsStream {
  readonly requests: { readonly path: string; readonly atMs: number }[] = [];
  readonly #init: SimulatedStreamInit;
  readonly #clock: ManualClock;
  readonly link: SimulatedStreamLink;

  constructor(init: SimulatedStreamInit, clock: ManualClock, linkOverrides: Partial<SimulatedStreamLink> = {}) {
    this.#init = init;
    this.#clock = clock;
    this.link = { bps: 10e6, firstByteMs: 20, respond: () => undefined, ...linkOverrides };
  }

  readonly openChannel = (): HlsLoader => {
    let abortCurrent: (() => void) | null = null;
    let startedMs = 0;
    const bytesReceivedAt = (nowMs: number, totalBytes: number): number => {
      const { bps, firstByteMs } = this.link;
      return Math.max(0, Math.min(totalBytes, ((nowMs - startedMs - firstByteMs) * bps) / 8000));
    };
    let totalBytes = 0;
    return {
      get: (request) =>
        new Promise((resolve) => {
          startedMs = this.#clock.nowMs();
          this.requests.push({ path: request.url.path, atMs: startedMs });
          const { text, status, bytes, heldMs } = this.#respond(request);
          totalBytes = bytes;
          const totalMs = this.link.firstByteMs + heldMs + (8000 * bytes) / this.link.bps;
          const end = (ended: LoadResult['ended']): void => {
            abortCurrent = null;
            this.#clock.cancel(entry);
            const endMs = this.#clock.nowMs();
            const received = ended === 'cut' ? bytesReceivedAt(endMs, bytes) : bytes;
            const times = { firstByteMs: this.link.firstByteMs + heldMs, totalMs: endMs - startedMs, uncertaintyMs: 0, endMs };
            const content = (): Uint8Array => new Uint8Array();
            resolve({ ended, status, bytes: received, ...times, url: request.url, ageS: 0, text, content });
          };
          abortCurrent = () => end('cut');
          const entry = this.#clock.at(startedMs + totalMs, () => end(status < 300 ? 'ok' : 'failed'));
        }),
      progress: () => ({ bytes: bytesReceivedAt(this.#clock.nowMs(), totalBytes), firstByteMs: this.link.firstByteMs }),
      abort: () => abortCurrent?.(),
    };
  };

  #respond({ url }: LoadRequest): {
    readonly text: () => string;
    readonly status: number;
    readonly bytes: number;
    readonly heldMs: number;
  } {
    const override = this.link.respond(url.path);
    if (typeof override === 'number') return { text: () => '', status: override, bytes: 0, heldMs: 0 };
    const [path = '', query = ''] = url.path.split('?');
    if (path.endsWith('.m3u8') || override !== undefined) {
      const heldMs = this.#heldMs(new URLSearchParams(query));
      const atMs = this.#clock.nowMs() + heldMs;
      const text = override ?? (path === '/main.m3u8' ? this.#main() : this.#media(path.slice(1, -5), atMs));
      return { text: () => text, status: 200, bytes: text.length, heldMs };
    }
    const [, name = '', , part] = /^\/([^/]+)\/(\d+)(?:\.(\d+))?\.ts$/.exec(path) ?? [];
    const { segmentS, parts, rates } = this.#init;
    const seconds = part === undefined ? segmentS : segmentS / parts;
    return { text: () => '', status: 200, bytes: ((rates[name] ?? 0) * seconds) / 8, heldMs: 0 };
  }

  /** Returns how long a blocking playlist reload waits for the requested segment or part. */
  #heldMs(query: URLSearchParams): number {
    const segment = query.get('_HLS_msn');
    if (segment === null) return 0;
    const { segmentS, parts } = this.#init;
    const partS = parts === 0 ? segmentS : (Number(query.get('_HLS_part') ?? parts - 1) + 1) * (segmentS / parts);
    return Math.max(0, 1000 * (Number(segment) * segmentS + partS) - this.#clock.nowMs());
  }

  #main(): string {
    const lines = Object.entries(this.#init.rates).map(([name, bps]) => `#EXT-X-STREAM-INF:BANDWIDTH=${bps}\n${name}.m3u8\n`);
    return `#EXTM3U\n${lines.join('')}`;
  }

  /** Builds a media playlist. The stream starts at clock time 0. */
  #media(name: string, atMs: number): string {
    const { segmentS, window, isLive, parts } = this.#init;
    const segmentCount = isLive ? Math.floor(atMs / 1000 / segmentS + 1e-6) : window;
    const first = Math.max(0, segmentCount - window);
    const lines = ['#EXTM3U', `#EXT-X-TARGETDURATION:${Math.ceil(segmentS)}`, `#EXT-X-MEDIA-SEQUENCE:${first}`];
    const partS = segmentS / parts;
    if (parts > 0) {
      lines.push(`#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,PART-HOLD-BACK=${3 * partS}`, `#EXT-X-PART-INF:PART-TARGET=${partS}`);
    }
    const appendParts = (number: number, count: number): void => {
      for (let part = 0; part < count; part++) lines.push(`#EXT-X-PART:DURATION=${partS},URI="${name}/${number}.${part}.ts"`);
    };
    for (let number = first; number < segmentCount; number++) {
      if (number >= segmentCount - 2) appendParts(number, parts);
      lines.push(`#EXTINF:${segmentS},`, `${name}/${number}.ts`);
    }
    if (parts > 0) appendParts(segmentCount, Math.floor((atMs / 1000 - segmentCount * segmentS) / partS + 1e-6));
    if (!isLive) lines.push('#EXT-X-ENDLIST');
    return `${lines.join('\n')}\n`;
  }
}

export const simulatedStreamUrl = (path: string): SplitUrl => ({ origin: 'http://stream.test', path });
