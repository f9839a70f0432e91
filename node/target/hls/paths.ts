// Parses a path into a stream and one of its files. The stream name starts with its kind (live, event or vod), followed
// by features in any order, as in /live-cmaf-ll/master.m3u8. All variants are therefore available at the same time,
// without configuration.

import { type Container, RENDITIONS, type Rendition } from './renditions.ts';

export const STREAM_KINDS = ['live', 'event', 'vod'] as const;
export type StreamKind = (typeof STREAM_KINDS)[number];

export const STREAM_FEATURES = ['cmaf', 'll', 'aes', 'cuts', 'ranges', 'token', 'cookie'] as const;
export type StreamFeature = (typeof STREAM_FEATURES)[number];

export interface HlsStream {
  /** The canonical name, independent of the order of the features. */
  readonly name: string;
  readonly kind: StreamKind;
  readonly features: ReadonlySet<StreamFeature>;
  readonly container: Container;
}

export type StreamResource =
  | { readonly kind: 'master' }
  | { readonly kind: 'key'; readonly group: number }
  | { readonly kind: 'playlist' | 'init'; readonly rendition: Rendition }
  | { readonly kind: 'segment'; readonly rendition: Rendition; readonly number: number }
  | { readonly kind: 'part'; readonly rendition: Rendition; readonly number: number; readonly part: number }
  | { readonly kind: 'file'; readonly rendition: Rendition; readonly group: number };

/** Number of segments between key rotations, discontinuities and byte-range files. */
export const GROUP_SEGMENTS = 10;

/**
 * Features that cannot be combined with partial segments, because they encrypt or address whole segments. VOD has no
 * live edge and is excluded too.
 */
const INCOMPATIBLE_WITH_PARTS: readonly StreamFeature[] = ['aes', 'ranges'];

function streamOf(name: string): HlsStream | undefined {
  const [first = '', ...words] = name.split('-');
  const kind = STREAM_KINDS.find((each) => each === first);
  const features = STREAM_FEATURES.filter((each) => words.includes(each));
  if (kind === undefined || features.length !== words.length) return undefined;
  const featureSet = new Set(features);
  if (featureSet.has('ll') && (kind === 'vod' || INCOMPATIBLE_WITH_PARTS.some((each) => featureSet.has(each)))) return undefined;
  return { name: [kind, ...features].join('-'), kind, features: featureSet, container: featureSet.has('cmaf') ? 'm4s' : 'ts' };
}

function resourceOf(stream: HlsStream, file: string): StreamResource | undefined {
  if (file === 'master.m3u8') return { kind: 'master' };
  const key = /^key-(\d{1,12})$/.exec(file);
  if (key !== null) return stream.features.has('aes') ? { kind: 'key', group: Number(key[1]) } : undefined;
  const [folder, name = ''] = file.split('/', 2);
  const rendition = RENDITIONS.find((each) => each.name === folder);
  if (rendition === undefined) return undefined;
  if (name === 'index.m3u8') return { kind: 'playlist', rendition };
  if (name === 'init.mp4') return stream.container === 'm4s' ? { kind: 'init', rendition } : undefined;
  const [, group, number, part, container] = /^(?:file-(\d{1,12})|(\d{1,12})(?:\.(\d{1,4}))?)\.(ts|m4s)$/.exec(name) ?? [];
  if (container !== stream.container) return undefined;
  if (group !== undefined) return stream.features.has('ranges') ? { kind: 'file', rendition, group: Number(group) } : undefined;
  if (part === undefined) return { kind: 'segment', rendition, number: Number(number) };
  return stream.features.has('ll') ? { kind: 'part', rendition, number: Number(number), part: Number(part) } : undefined;
}

/** Returns the stream and resource that a path refers to, or undefined if there is none. */
export function resolveStreamPath(path: string): { readonly stream: HlsStream; readonly wanted: StreamResource } | undefined {
  const slash = path.indexOf('/', 1);
  const stream = streamOf(path.slice(1, slash));
  const resource = stream === undefined ? undefined : resourceOf(stream, path.slice(slash + 1));
  return stream === undefined || resource === undefined ? undefined : { stream, wanted: resource };
}

/** A quick prefix check, because most requests to the target are not for streams. */
export const isStreamPath = (url: string): boolean => /^\/(live|event|vod)[-/]/.test(url);
