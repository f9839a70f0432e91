// Converts the conversation on a recorded socket to steps. It waits for the reply to each message, and for a message to
// which the page reacted. Other messages of the server may be broadcasts that a replay does not get, and are ignored.

import { formatDuration } from '../../base/duration.ts';
import { parseJson } from '../../base/json-path.ts';
import { splitJsonRecords } from '../../protocols/websocket/incoming.ts';
import { thinkTimeOf } from './har-times.ts';
import type { RecordedMessage } from './recording.ts';
import type { ImportedStep } from './steps.ts';
import type { ValueCorrelator } from './value-correlator.ts';
import type { Captures } from './value-origins.ts';
import { flowNode } from './yaml-text.ts';

/** A later message is no reply, unless it repeats the ID of the request or the page reacts to it. */
const REPLY_MS_MAX = 1000;
/** Messages within this time were sent together. A longer gap is the user's. */
const BURST_MS = 1000;
/** A step's default timeout. */
const TIMEOUT_MS = 10_000;
/** Only so many messages after each sent one are examined, because a feed can have millions. */
const RECEIVED_MAX = 50;
const KIND_FIELD = /^(\w*type|event|op|action|method|cmd|command|kind|msg|topic|status)$/i;
const CALL_ID_FIELD = /^(id|ref|seq|(req|request|msg|invocation|correlation)_?id|seq_reply)$/i;
const KEEP_ALIVE = /^(hb|heartbeat|ping|ka)$/i;
const WORD_MEMBER = /"(\w{1,40})": ?"([A-Za-z][A-Za-z_:./-]{0,39})"/g;

interface Message extends RecordedMessage {
  /** The arguments with which the server acknowledged a Socket.IO event. */
  readonly acknowledgment?: string | undefined;
}

interface Wait {
  readonly name: string;
  readonly until: object;
  readonly isEcho?: boolean;
}

interface Received extends Wait {
  readonly atMs: number;
  readonly captures: Captures;
}

/** A sent message, or the opening of the connection, with what arrived before the next one. */
interface Turn {
  readonly sent: Message | null;
  readonly payload: ImportedStep | null;
  readonly atMs: number;
  readonly ackCaptures?: Captures;
  readonly received: Received[];
}

/** `write` returns the keys that send a message. */
export function conversationSteps<Own extends Message>(
  messages: readonly Own[],
  values: ValueCorrelator,
  write: (message: Own) => ImportedStep,
): ImportedStep[] {
  const learn = (text = ''): Captures => values.learn({ status: 0, headers: [], text });
  let turn: Turn = { sent: null, payload: null, atMs: messages[0]?.atMs ?? 0, received: [] };
  const turns = [turn];
  for (const message of messages) {
    const { isSent, isBinary, text, atMs, acknowledgment } = message;
    if (isSent) {
      turn = { sent: message, payload: write(message), atMs, ackCaptures: learn(acknowledgment), received: [] };
      turns.push(turn);
    } else if (turn.received.length < RECEIVED_MAX) {
      const records = isBinary ? [Buffer.from(text, 'base64').toString()] : (splitJsonRecords(text) ?? [text]);
      for (const record of records.slice(0, RECEIVED_MAX).map((each) => each.replace(/\x1e$/, '')))
        turn.received.push({ ...waitFor(record, turn, values), atMs, captures: learn(isBinary ? '' : record) });
    }
  }
  return turns.flatMap((each, index) => stepsOf(each, turns[index - 1], turns[index + 1]));
}

const captureKeys = (captures?: Captures): ImportedStep => (captures?.size ? { captures: Object.fromEntries(captures) } : {});

function stepsOf(turn: Turn, previous: Turn | undefined, next: Turn | undefined): ImportedStep[] {
  const { payload, atMs, received, ackCaptures } = turn;
  const hasAck = payload !== null && 'ack' in payload;
  const reply = hasAck ? undefined : replyOf(turn, next);
  const awaited = received.filter((message) => message === reply || message.captures.size > 0);
  const waits = awaited.map(({ name, until, atMs: arrivedMs, captures }) => {
    const timeoutMs = Math.ceil((2 * (arrivedMs - atMs)) / 1000) * 1000;
    return {
      name,
      until: flowNode(until),
      ...(timeoutMs > TIMEOUT_MS ? { timeout: formatDuration(timeoutMs) } : {}),
      ...captureKeys(captures),
    };
  });
  // The reply may belong to an earlier message, and then arrive before this one is sent. Only a separate step takes it.
  const isOwnReply = awaited[0]?.isEcho || (previous?.payload === null && previous.received.length === 0);
  const steps: ImportedStep[] = [...waits];
  if (payload !== null && waits[0] !== undefined && isOwnReply && !hasAck) steps[0] = Object.assign({ name: '' }, payload, waits[0]);
  else if (payload !== null) steps.unshift({ ...payload, ...captureKeys(ackCaptures) });
  const idleMs = (next?.atMs ?? Number.NaN) - (awaited.at(-1)?.atMs ?? atMs);
  return idleMs > BURST_MS ? [...steps, { think: formatDuration(thinkTimeOf(idleMs)) }] : steps;
}

function replyOf({ sent, atMs, received }: Turn, next: Turn | undefined): Received | undefined {
  if (sent === null && next === undefined) return undefined;
  const candidates = received.filter(({ name }) => !KEEP_ALIVE.test(name));
  return (
    candidates.find(({ isEcho }) => isEcho) ??
    candidates.find(({ name }) => /reply|response|result|^ack/i.test(name)) ??
    candidates.find((message) => message.atMs - atMs <= REPLY_MS_MAX) ??
    candidates.findLast((message) => next !== undefined && thinkTimeOf(next.atMs - message.atMs) === 0)
  );
}

const membersOf = (json: unknown): [string, unknown][] =>
  typeof json === 'object' && json !== null ? Object.entries(json).filter(([name]) => /^[A-Za-z_]{1,40}$/.test(name)) : [];

/** Describes a message by what will be the same in a replay: the ID of its request, or its kind. */
function waitFor(text: string, { sent, payload }: Turn, values: ValueCorrelator): Wait {
  const json = parseJson(text);
  const members = membersOf(json);
  const isConstant = (word: unknown): word is string =>
    typeof word === 'string' && /^[A-Za-z][A-Za-z_:./ -]{0,39}$/.test(word) && !values.isVariable(word);
  const kind = members.find(([name, value]) => KIND_FIELD.test(name) && (isConstant(value) || Number.isInteger(value)));
  const outcome = members.find(([name, value]) =>
    /^(ok|success)$/i.test(String(value === true ? name : typeof value === 'string' && value)),
  );
  const sentId = membersOf(parseJson(sent?.text ?? '')).find(([name]) => CALL_ID_FIELD.test(name));
  const writtenId = membersOf(payload?.json).find(([name]) => name === sentId?.[0])?.[1];
  const echo = members.find(([name, value]) => CALL_ID_FIELD.test(name) && value === sentId?.[1]);
  const nameOf = ([name, value]: [string, unknown]): string => (KIND_FIELD.test(name) && typeof value === 'string' ? value : name);
  if (echo !== undefined && writtenId !== undefined) {
    // An error repeats the ID too.
    const sign = outcome ?? kind ?? members.find(([name]) => name === 'result');
    const written =
      sign && new RegExp(`"${sign[0]}"${sign === outcome || sign === kind ? `: ?${JSON.stringify(sign[1])}` : ''}`).exec(text)?.[0];
    const until = { json: `$.${echo[0]}`, equals: writtenId, ...(written === undefined ? {} : { contains: written }) };
    return { name: kind === undefined ? 'reply' : nameOf(kind), until, isEcho: true };
  }
  const mark = outcome ?? kind;
  if (mark !== undefined) return { name: nameOf(kind ?? mark), until: { json: `$.${mark[0]}`, equals: mark[1] } };
  if (members[0] !== undefined) return { name: members[0][0], until: { json: `$.${members[0][0]}`, exists: true } };
  const eventIndex = Array.isArray(json) ? json.findIndex(isConstant) : -1;
  if (Array.isArray(json) && eventIndex >= 0)
    return { name: json[eventIndex], until: { json: `$[${eventIndex}]`, equals: json[eventIndex] } };
  // A batch or a binary frame can have its kind at any position.
  const inner = text.matchAll(WORD_MEMBER).find(([, name = '', word]) => KIND_FIELD.test(name) && isConstant(word));
  if (inner !== undefined) return { name: inner[2] ?? '', until: { contains: inner[0] } };
  const word = /^[A-Za-z]{2,20}\b/.exec(text)?.[0];
  return isConstant(word) ? { name: word, until: { startsWith: word } } : { name: 'reply', until: { matches: '^' } };
}
