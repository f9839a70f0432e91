// The format of examples.json, and the validation of examples that come from a file or from another node.

import {
  dataOf,
  eitherOf,
  flagShape,
  integerOf,
  listShape,
  nullOr,
  numberShape,
  oneOf,
  recordOf,
  type Shape,
  textOf,
  tupleOf,
} from '../../base/binary/shape-check.ts';
import { IDENTIFIER_KINDS } from '../../base/trace/session-history.ts';
import { EXAMPLE_BYTES_MAX, type ExampleHead } from './example-set.ts';
import type { Example, ExampleLog } from './example-types.ts';

export interface StoredExamples {
  readonly examples: readonly Example[];
  /** Says why examples are missing. Null if none are. */
  readonly flaw: string | null;
}

type Shapes = Readonly<Record<string, Shape>>;

/** Deeper than any decoded ASN.1 message, and shallow enough for recursive code. */
const plainData = dataOf(64);

/** Accepts unknown keys, because a later version may add some. */
function objectOf(required: Shapes, optional: Shapes = {}): Shape {
  const shapes = new Map(Object.entries({ ...required, ...optional }));
  const requiredKeys = Object.keys(required);
  return (value) =>
    typeof value === 'object' &&
    value !== null &&
    requiredKeys.every((key) => Object.hasOwn(value, key)) &&
    Object.entries(value).every(([key, item]) => (shapes.get(key) ?? plainData)(item));
}

const matching =
  (pattern: RegExp): Shape =>
  (value) =>
    typeof value === 'string' && pattern.test(value);
const listOf = (shape: Shape): Shape => listShape(shape, EXAMPLE_BYTES_MAX);
const text = textOf(EXAMPLE_BYTES_MAX);
const count = integerOf(0, Number.MAX_SAFE_INTEGER);
const base64 = matching(/^[A-Za-z0-9+/]*={0,2}$/);
/** The sum of two such times is still a valid date. */
const time: Shape = (value) => typeof value === 'number' && Math.abs(value) < 1e14;
const mediaKind = oneOf('audio', 'video');
const errorFields = { kind: oneOf('error'), side: oneOf('target', 'generator'), cause: text, text };
const findingFields = { atMs: time, name: text, source: text, found: nullOr(text) };

const reason = eitherOf(
  objectOf(errorFields, { request: text }),
  objectOf({ kind: oneOf('slow'), request: text, durationMs: time }),
  objectOf({ kind: oneOf('quality'), media: mediaKind, score: numberShape }),
  objectOf({ kind: oneOf('healthy') }),
);

const event = eitherOf(
  objectOf(
    { kind: oneOf('message'), atMs: time, protocol: matching(/^[a-z0-9.-]+$/), direction: oneOf('sent', 'received'), summary: text },
    {
      peer: text,
      local: text,
      headers: listOf(tupleOf([text, text])),
      body: text,
      bodyBytes: count,
      bodyHex: text,
      wireBase64: base64,
      timingsMs: recordOf(time, 32),
    },
  ),
  objectOf({ kind: oneOf('state'), atMs: time, protocol: text, text }),
  objectOf({ kind: oneOf('check'), ...findingFields, passed: flagShape }),
  objectOf({ kind: oneOf('capture'), ...findingFields }),
  objectOf({ ...errorFields, atMs: time }),
);

const headFields = { id: matching(/^[a-z0-9]{1,64}$/), reason, group: text, startedAtUnixMs: time, atMs: time };
const head = objectOf(headFields, { sinceT0Ms: time });

const serverLog = objectOf({ lines: listOf(objectOf({ unixMs: time, source: text, text })), omittedLines: count });

const identifier = objectOf({ kind: oneOf(...IDENTIFIER_KINDS), value: text });

const example = objectOf(
  {
    ...headFields,
    type: text,
    endpointIndex: Number.isSafeInteger,
    node: text,
    addresses: listOf(objectOf({ role: text, transport: text, remote: text }, { local: text })),
    identifiers: listOf(identifier),
    events: listOf(event),
    omittedEvents: count,
  },
  {
    sinceT0Ms: time,
    region: text,
    culprits: listOf(objectOf({ name: text }, { identifier })),
    meeting: objectOf({ index: count, name: text }),
    quality: listOf(
      objectOf(
        { atMs: time, media: mediaKind },
        { score: nullOr(numberShape), lossFraction: numberShape, jitterMs: numberShape, delayMs: numberShape },
      ),
    ),
    hearing: objectOf({ participants: listOf(text), heard: listOf(listOf(nullOr(numberShape))) }),
    seeing: objectOf({ participants: listOf(text), heard: listOf(listOf(nullOr(numberShape))) }),
    audio: objectOf({ atMs: time, mediaType: oneOf('audio/wav', 'audio/ogg'), base64 }),
    picture: objectOf({ atMs: time, mediaType: oneOf('image/png', 'image/jpeg'), base64 }),
    mediaNotes: listOf(text),
    serverLog,
    links: listOf(objectOf({ name: text, url: matching(/^https?:\/\//i) })),
  },
);

export const isExampleHead = (value: unknown): value is ExampleHead => head(value);
export const isExampleLog = (value: unknown): value is ExampleLog => serverLog(value);
export const isExample = (value: unknown): value is Example => example(value);

export const formatExamples = (examples: readonly Example[]): string => `${JSON.stringify({ examplesVersion: 1, examples })}\n`;

/** Keeps the valid examples of a damaged file. Throws if the text is not JSON. */
export function parseExamples(json: string): StoredExamples {
  const file = JSON.parse(json) as { examplesVersion?: unknown; examples?: unknown } | null;
  if (file?.examplesVersion !== 1 || !Array.isArray(file.examples))
    return { examples: [], flaw: 'examples.json has an unknown format, so no examples are shown' };
  const examples = file.examples.filter(isExample);
  const flaw = `examples.json is damaged: only ${examples.length} of its ${file.examples.length} examples can be read`;
  return { examples, flaw: examples.length < file.examples.length ? flaw : null };
}
