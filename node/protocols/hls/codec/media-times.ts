// Reads the time range of a media segment from its timestamps, for MPEG transport streams (ISO 13818-1) and fragmented
// MP4 (ISO 14496-12). It decodes no media, and skips all other data by length.

/** Times on the stream's clock, whose origin is arbitrary. */
export interface MediaTimes {
  readonly fromS: number;
  readonly toS: number;
}

const PACKET_BYTES = 188;
const SYNC = 0x47;
const TICKS_PER_S = 90_000;
const WRAP_TICKS = 2 ** 33;

/**
 * Returns the time range, or an error message if the bytes are in neither format. `timescales` comes from
 * parseTimescales() on the initialization section.
 */
export function mediaTimes(bytes: Uint8Array, timescales: ReadonlyMap<number, number>): MediaTimes | string {
  if (bytes.length === 0) return 'nothing';
  return bytes[0] === SYNC ? transportTimes(bytes) : fragmentTimes(bytes, timescales);
}

/** Packed audio, which has no container, begins with an ID3 tag (RFC 8216, 3.4). Its times are not read. */
export const isPackedAudio = (bytes: Uint8Array): boolean => String.fromCharCode(...bytes.subarray(0, 3)) === 'ID3';

function transportTimes(bytes: Uint8Array): MediaTimes | string {
  const timestamps = new Map<number, number[]>();
  for (let at = 0; at + PACKET_BYTES <= bytes.length; at += PACKET_BYTES) {
    if (bytes[at] !== SYNC) return `not a transport stream from byte ${at} on`;
    const isStart = ((bytes[at + 1] as number) & 0x40) !== 0;
    if (!isStart) continue;
    const control = ((bytes[at + 3] as number) >> 4) & 3;
    const payload = at + 4 + (control === 3 ? 1 + (bytes[at + 4] as number) : 0);
    if ((control & 1) === 0 || payload + 14 > at + PACKET_BYTES) continue;
    const timestamp = readPts(bytes, payload);
    if (timestamp === null) continue;
    const stream = bytes[payload + 3] as number;
    const existing = timestamps.get(stream);
    if (existing === undefined) timestamps.set(stream, [timestamp]);
    else existing.push(timestamp);
  }
  // Prefer video, whose stream has the highest ID.
  const stream = Math.max(...timestamps.keys());
  return timestamps.size === 0 ? 'no timestamps' : spanOf(timestamps.get(stream) ?? []);
}

/** Returns the PTS of an audio or video PES packet that starts here, or null. */
function readPts(bytes: Uint8Array, at: number): number | null {
  const stream = bytes[at + 3] as number;
  const isMedia = bytes[at] === 0 && bytes[at + 1] === 0 && bytes[at + 2] === 1 && stream >= 0xc0 && stream <= 0xef;
  if (!isMedia || ((bytes[at + 7] as number) & 0x80) === 0) return null;
  const [a, b, c, d, e] = bytes.subarray(at + 9, at + 14) as unknown as [number, number, number, number, number];
  return ((a >> 1) & 7) * 2 ** 30 + (b << 22) + ((c >> 1) << 15) + (d << 7) + (e >> 1);
}

function spanOf(timestamps: readonly number[]): MediaTimes {
  const [first = 0] = timestamps;
  // Frames are not stored in presentation order, and the clock wraps every 26 hours.
  const offsets = timestamps.map((timestamp) => {
    const offset = timestamp - first;
    return offset > WRAP_TICKS / 2 ? offset - WRAP_TICKS : offset < -WRAP_TICKS / 2 ? offset + WRAP_TICKS : offset;
  });
  const low = offsets.reduce((min, offset) => Math.min(min, offset), 0);
  const high = offsets.reduce((max, offset) => Math.max(max, offset), 0);
  const step = timestamps.length > 1 ? (high - low) / (timestamps.length - 1) : 0;
  return { fromS: (first + low) / TICKS_PER_S, toS: (first + high + step) / TICKS_PER_S };
}

/** Stops silently at a truncated box. */
function findBoxes(view: DataView, wanted: string): DataView[] {
  const found: DataView[] = [];
  for (let at = 0; at + 8 <= view.byteLength;) {
    const size32 = view.getUint32(at);
    const hasLargeSize = size32 === 1 && at + 16 <= view.byteLength;
    const length = hasLargeSize ? Number(view.getBigUint64(at + 8)) : size32 === 0 ? view.byteLength - at : size32;
    const begin = at + (hasLargeSize ? 16 : 8);
    const end = at + length;
    if (end < begin || end > view.byteLength) break;
    const type = String.fromCharCode(view.getUint8(at + 4), view.getUint8(at + 5), view.getUint8(at + 6), view.getUint8(at + 7));
    if (type === wanted) found.push(new DataView(view.buffer, view.byteOffset + begin, end - begin));
    at = end;
  }
  return found;
}

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
const first = (view: DataView | undefined, type: string): DataView | undefined =>
  view === undefined ? undefined : findBoxes(view, type)[0];

/** Returns the timescale (ticks per second) of each track in an initialization section. */
export function parseTimescales(bytes: Uint8Array): Map<number, number> {
  const timescales = new Map<number, number>();
  for (const movie of findBoxes(viewOf(bytes), 'moov')) {
    for (const track of findBoxes(movie, 'trak')) {
      const header = first(track, 'tkhd');
      const media = first(first(track, 'mdia'), 'mdhd');
      if (header === undefined || media === undefined || header.byteLength < 24 || media.byteLength < 24) continue;
      // Version 1 has 64-bit times before the wanted field.
      timescales.set(header.getUint32(header.getUint8(0) === 1 ? 20 : 12), media.getUint32(media.getUint8(0) === 1 ? 20 : 12));
    }
  }
  return timescales;
}

function fragmentTimes(bytes: Uint8Array, timescales: ReadonlyMap<number, number>): MediaTimes | string {
  const spans = new Map<number, MediaTimes>();
  for (const fragment of findBoxes(viewOf(bytes), 'moof')) {
    for (const track of findBoxes(fragment, 'traf')) {
      const span = trackTimes(track, timescales);
      if (span === null) continue;
      const previous = spans.get(span.track);
      spans.set(span.track, { fromS: previous?.fromS ?? span.fromS, toS: span.toS });
    }
  }
  return spans.size === 0 ? 'neither a transport stream nor fragmented MP4 with known tracks' : (spans.values().next().value as MediaTimes);
}

function trackTimes(track: DataView, timescales: ReadonlyMap<number, number>): (MediaTimes & { readonly track: number }) | null {
  const header = first(track, 'tfhd');
  const time = first(track, 'tfdt');
  if (header === undefined || time === undefined || header.byteLength < 8 || time.byteLength < 8) return null;
  const id = header.getUint32(4);
  const timescale = timescales.get(id);
  if (timescale === undefined || timescale === 0) return null;
  const from = time.getUint8(0) === 1 ? Number(time.getBigUint64(4)) : time.getUint32(4);
  const defaultTicks = defaultSampleTicks(header);
  const ticks = findBoxes(track, 'trun').reduce((sum, run) => sum + runTicks(run, defaultTicks), 0);
  return { track: id, fromS: from / timescale, toS: (from + ticks) / timescale };
}

/** Returns the default sample duration. */
function defaultSampleTicks(header: DataView): number {
  const flags = header.getUint32(0) & 0xffffff;
  const at = 8 + ((flags & 1) !== 0 ? 8 : 0) + ((flags & 2) !== 0 ? 4 : 0);
  return (flags & 8) !== 0 && at + 4 <= header.byteLength ? header.getUint32(at) : 0;
}

function runTicks(run: DataView, defaultTicks: number): number {
  if (run.byteLength < 8) return 0;
  const flags = run.getUint32(0) & 0xffffff;
  const count = run.getUint32(4);
  if ((flags & 0x100) === 0) return count * defaultTicks;
  const step = 4 * [0x100, 0x200, 0x400, 0x800].filter((flag) => (flags & flag) !== 0).length;
  let at = 8 + ((flags & 1) !== 0 ? 4 : 0) + ((flags & 4) !== 0 ? 4 : 0);
  let ticks = 0;
  for (let sample = 0; sample < count && at + 4 <= run.byteLength; sample++, at += step) ticks += run.getUint32(at);
  return ticks;
}
