// Builds an example from a draft: masks its secrets as `run --once` does, removes the bodies that nobody asked for, and
// shortens it to the size limit.

import { createHash } from 'node:crypto';
import { unescape as percentDecoded } from 'node:querystring';
import { extendRedactor, type Redactor } from '../../../base/redactor.ts';
import { sanitizeLine } from '../../../base/sanitize-text.ts';
import type { TraceEvent, TraceMessage } from '../../../base/trace/trace.ts';
import { REQUEST_ID_HEADERS } from '../../../protocols/http/history/request-record.ts';
import { TRACEPARENT } from '../../../protocols/http/trace-context.ts';
import { linksOf } from '../../../stats/examples/example-links.ts';
import { EXAMPLE_BYTES_MAX, jsonBytes } from '../../../stats/examples/example-set.ts';
import type { Example, ExampleEvent, ExampleMessage, ExampleOptions, ExampleReason } from '../../../stats/examples/example-types.ts';
import type { TagRedactor } from '../../../stats/redact-tags.ts';
import type { Draft } from './draft.ts';
import { learnCredentials, maskLine, roundMs, sanitizeTrace, shorten } from './sanitize-trace.ts';

/** What the examples of a group share. */
export interface ExampleContext {
  readonly group: string;
  readonly type: string;
  readonly options: ExampleOptions;
  readonly redactor: Redactor;
  /** Gives causes and requests the names that they have in the statistics. */
  readonly redactTag: TagRedactor;
  readonly toUnixMs: (clockMs: number) => number;
}

const EVENTS_MAX = 80;
/** Of identifiers, and of addresses. */
const ITEMS_MAX = 10;
const NAME_LENGTH_MAX = 256;
/** The node adds its name and region. */
const RESERVED_BYTES = 500;
/** Clients keep twice as much, so that a secret that spans this limit is still recognized. */
const BODY_LENGTH_MAX = 1000;
const SHORT_BODY_LENGTH_MAX = 256;
const SHORT_HEADERS_MAX = 24;

const distinct = <T>(items: readonly T[]): T[] =>
  [...new Map(items.map((item) => [JSON.stringify(item), item])).values()].slice(0, ITEMS_MAX);
const isSdp = (body: string | Uint8Array): boolean => /^v=0\r?\no=/.test(Buffer.from(body.slice(0, 8)).toString());
const truncatedBody = ({ body = '' }: ExampleMessage, lengthMax: number): Partial<ExampleMessage> =>
  body.length > lengthMax ? { body: body.slice(0, lengthMax).toWellFormed(), bodyTruncated: true } : {};

/** The messages of a session repeat most of their headers. */
function memoized<Texts extends string[]>(mask: (...texts: Texts) => string): (...texts: Texts) => string {
  const results = new Map<string, string>();
  return (...texts) => {
    const key = JSON.stringify(texts);
    const result = results.get(key) ?? mask(...texts);
    results.set(key, result);
    return result;
  };
}

const ID_HEADERS = new Set<string>([TRACEPARENT, ...REQUEST_ID_HEADERS]);

/** The parts of a message that may hold a token without a name, as written and decoded. */
function tokenTextOf({ summary, headers = [], body = '' }: TraceMessage): string {
  const values = headers.flatMap(([name, value]) => (ID_HEADERS.has(name.toLowerCase()) ? [] : value));
  const text = [summary, ...values, Buffer.from(body).toString()].join('\n');
  return text.includes('%') ? `${text}\n${percentDecoded(text)}` : text;
}

/** Returns a redactor that also knows the secrets of the session and of its messages. */
function* redactorFor(draft: Draft, base: Redactor): Generator<void, Redactor> {
  draft.learnSecrets();
  const redactor = extendRedactor(base, draft.secrets);
  const shapes = draft.session.secrets.flatMap(({ holder }) => holder?.forgottenSecrets ?? []);
  const isInIdentifier = (text: string): boolean => draft.identifiers.some(({ value }) => value.includes(text));
  // The ID of a protocol's session only looks like a credential, as in the `sid` parameter of Socket.IO.
  const isSessionId = (text: string): boolean => draft.identifiers.some(({ kind, value }) => kind === 'sessionId' && value === text);
  const add = (value: string): void => void (isSessionId(value) || redactor.add(value));
  for (const { event } of draft.events) {
    if (event.kind !== 'message') continue;
    learnCredentials(event, { add });
    for (const word of shapes.flatMap((shape) => shape.matchesIn(tokenTextOf(event)))) if (!isInIdentifier(word)) add(word);
    yield;
  }
  return redactor;
}

function maskEvent(event: TraceEvent, redactor: Redactor, { bodies }: ExampleOptions): ReturnType<typeof sanitizeTrace> {
  if (event.kind !== 'message') return sanitizeTrace(event, redactor);
  const { body = '', bodyBytes = Buffer.byteLength(body), local, retransmission } = event;
  const message = sanitizeTrace({ ...event, body: bodies || isSdp(body) ? body : '', bodyBytes }, redactor) as ExampleMessage;
  const wire = event.maskedWire?.((text) => redactor.text(text) !== text);
  return {
    ...message,
    ...(message.body !== undefined && Buffer.byteLength(body) < bodyBytes && { bodyTruncated: true }),
    ...(!isSdp(body) && truncatedBody(message, BODY_LENGTH_MAX)),
    timingsMs: message.timingsMs && Object.fromEntries(Object.entries(message.timingsMs).filter(([, ms]) => Number.isFinite(ms))),
    ...(local && { local }),
    ...(retransmission && { retransmission }),
    ...(wire && { wireBase64: Buffer.from(wire).toString('base64') }),
  };
}

function maskReason(reason: ExampleReason, redactor: Redactor, redactTag: TagRedactor): ExampleReason {
  const nameOf = (tag: string, value: string): string => redactTag(tag, value).slice(0, NAME_LENGTH_MAX);
  if (reason.kind === 'slow') return { ...reason, request: nameOf('name', reason.request) };
  if (reason.kind !== 'error') return reason;
  const { cause, text, request } = reason;
  return { ...reason, cause: nameOf('cause', cause), text: maskLine(text, redactor), ...(request && { request: nameOf('name', request) }) };
}

/** The steps that make a message smaller, the least harmful first. */
const REDUCTIONS: readonly ((message: ExampleMessage) => Partial<ExampleMessage>)[] = [
  () => ({ fields: undefined }),
  (message) => truncatedBody(message, SHORT_BODY_LENGTH_MAX),
  ({ headers }) => ({ headers: headers?.slice(0, SHORT_HEADERS_MAX).map(([name, value]) => [shorten(name, 40), shorten(value, 120)]) }),
  () => ({ wireBase64: undefined }),
];

/** The oldest events give way first, because the latest ones explain the example. */
function withinSizeLimit(example: Example): Example {
  const events = [...example.events];
  let excessBytes = jsonBytes({ ...example, audio: undefined, picture: undefined }) + RESERVED_BYTES - EXAMPLE_BYTES_MAX;
  for (const reduce of REDUCTIONS)
    for (const [index, event] of events.entries()) {
      if (excessBytes <= 0 || event.kind !== 'message') continue;
      events[index] = { ...event, ...reduce(event) };
      excessBytes -= jsonBytes(event) - jsonBytes(events[index]);
    }
  while (excessBytes > 0 && events.length > 0) excessBytes -= jsonBytes(events.shift());
  return { ...example, events, omittedEvents: example.omittedEvents + example.events.length - events.length };
}

/** `reasonAtMs` is in clock time. It yields after each message, so that the caller can serve its sockets. */
export function* buildExample(
  draft: Draft,
  rawReason: ExampleReason,
  reasonAtMs: number,
  context: ExampleContext,
): Generator<void, Example> {
  const { group, type, options } = context;
  const { planned, dueMs, runStartMs, meetingName = String(planned.meetingIndex) } = draft.session;
  const learning = yield* redactorFor(draft, context.redactor);
  const redactor = { ...learning, text: memoized(learning.text), field: memoized(learning.field) };
  const maskName = (name: string): string => sanitizeLine(shorten(redactor.name(name), NAME_LENGTH_MAX));
  const reason = maskReason(rawReason, redactor, context.redactTag);
  const startedAtUnixMs = Math.round(context.toUnixMs(dueMs));
  const atMs = roundMs(reasonAtMs - dueMs);
  const recent = draft.events.toSorted((left, right) => left.atMs - right.atMs).slice(-EVENTS_MAX);
  const events: ExampleEvent[] = [];
  for (const item of recent) {
    events.push({ ...maskEvent(item.event, redactor, options), atMs: roundMs(item.atMs - dueMs) });
    yield;
  }
  if (reason.kind === 'error') events.push({ kind: 'error', side: reason.side, cause: reason.cause, text: reason.text, atMs });
  const identity = JSON.stringify([group, planned, startedAtUnixMs, reasonAtMs, reason]);
  const culprits = draft.culprits?.().slice(0, ITEMS_MAX) ?? [];
  const example: Example = {
    id: createHash('sha256').update(identity).digest('hex').slice(0, 12),
    reason,
    group,
    type,
    endpointIndex: planned.endpointIndex,
    node: '',
    ...(planned.meetingIndex >= 0 && { meeting: { index: planned.meetingIndex, name: maskName(redactor.text(meetingName)) } }),
    startedAtUnixMs,
    atMs,
    sinceT0Ms: Math.floor(reasonAtMs - runStartMs),
    addresses: distinct(draft.addresses).map((address) => ({ ...address, remote: maskName(address.remote) })),
    // No log contains an identifier that was masked or shortened.
    identifiers: distinct(draft.identifiers).filter(({ value }) => value !== '' && maskName(value) === value),
    ...(culprits.length > 0 && { culprits }),
    events,
    omittedEvents: draft.omittedEvents + draft.events.length - recent.length,
    ...draft.mediaHistory?.describe(dueMs, reason.kind === 'error' ? draft.recentAudio : null),
  };
  const links = linksOf(example, options.links, context.redactor);
  // The copy has no undefined fields, and no slices that keep a whole message in memory.
  return JSON.parse(JSON.stringify(withinSizeLimit({ ...example, ...(links.length > 0 && { links }) })));
}
