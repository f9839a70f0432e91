// Decides which earlier response a sent value came from. Equal text is enough for a token. A short ID must also name the
// same subject, and a word must be one that the server chose during the visit. What the user sent first is input.

import { isLoginPage } from '../../stats/metrics/journey-metrics.ts';
import type { RecordedResponse } from './recording.ts';
import { responseValuesOf } from './response-values.ts';
import {
  escapeRegex,
  isCredentialField,
  isIdField,
  isNameField,
  isPageFile,
  isPlainWord,
  isShortId,
  isToken,
  type ResponseValue,
  subjectOf,
  subjectsOf,
  type ValueLocation,
} from './value-shapes.ts';
import { withComment } from './yaml-text.ts';

/** The request or the socket whose values are being written. */
export interface Sender {
  /** Its path without IDs. It is empty for a socket, whose path says nothing about its messages. */
  readonly route: string;
  readonly action: 'read' | 'change' | 'login' | 'socket';
  /** The fields that the user filled in as passwords, whatever their names are. */
  readonly passwordFields?: readonly string[];
}

/** The captures of one response or message, by name. They are added when later requests need them. */
export type Captures = Map<string, unknown>;

export interface Origin extends ResponseValue {
  readonly captures: Captures;
  readonly sender: Sender;
  /** True if the response reports the result of the user's action. */
  readonly isResult: boolean;
  /** True if the user has changed something before, so that the value may be that of a new object. */
  readonly isAfterChange: boolean;
}

/** Shorter values are usually page numbers or counts. */
const SAME_LENGTH_MIN = 4;
/** Maximum origins kept per value, because the same short number can mean many things. */
const ORIGINS_MAX = 32;
const VERSION_FIELD = /(version|rev|revision)\]?$/i;

const MATCH = { none: 0, possible: 1, related: 2, certain: 3 } as const;

const keyOf = (value: string, subject: string): string => (isShortId(value) && !isToken(value) ? `${subject} ${value}` : value);

/** Such a segment names a page or an action, as in /groups/7/change. */
function isRouteWord({ source, value, subject, isContent }: ResponseValue): boolean {
  if (source !== 'segment' || /\d/.test(value) || isToken(value)) return false;
  return isContent === true || subject === '' || isPlainWord(value) || isLoginPage(value) || isPageFile(value);
}

export class ValueOrigins {
  readonly #wanted: ReadonlySet<string>;
  readonly #origins = new Map<string, Origin[]>();
  /** The last request that sent each value as recorded, and the last that sent it at all. */
  readonly #lastSenders = new Map<string, Sender>();
  readonly #lastUsers = new Map<string, Sender>();
  /** The changes whose response bodies the recording lacks, by subject. */
  readonly #lostResults = new Map<string, Pick<Origin, 'captures' | 'sender'>>();
  readonly #received = new Set<string>();
  #hasChanged = false;

  /** `wanted` holds every text that will be sent, so that only those are kept from long responses. */
  constructor(wanted: ReadonlySet<string>) {
    this.#wanted = wanted;
  }

  wasReceived(value: string, name: string): boolean {
    return this.#received.has(keyOf(value, subjectOf(name)));
  }

  noteSent(value: string, location: ValueLocation, sender: Sender): void {
    this.#lastSenders.set(keyOf(value, sentSubjectOf(location, sender)), sender);
  }

  /** `isInput` recognizes the names that the user chose, from which a server may derive an address. */
  learn(response: RecordedResponse, sender: Sender, captures: Captures, isInput: (value: string) => boolean): void {
    this.#hasChanged ||= sender.action === 'change';
    const routeSubject = subjectOf(sender.route);
    if (response.isBodyLost && sender.action === 'change') this.#lostResults.set(routeSubject, { captures, sender });
    const keys: string[] = [];
    for (const found of responseValuesOf(response)) {
      const { value, name, source, isContent = false, isInList = false } = found;
      if (!this.#wanted.has(value)) continue;
      const subject = found.subject || routeSubject;
      const key = keyOf(value, subject);
      if (source !== 'string') keys.push(key);
      if (isRouteWord(found) && !isInput(value)) continue;
      const isRedirected = response.url !== undefined && source === 'segment' && !isPlainWord(value);
      const isResult = !isContent && !isInList && (sender.action !== 'read' || isRedirected);
      const origin = { ...found, subject, captures, sender, isResult, isAfterChange: this.#hasChanged };
      const isAddressOfInput = isResult && (source === 'segment' || name === 'slug') && isInput(value) && !this.#received.has(key);
      if (isAddressOfInput || this.#isFromServer(origin, key)) this.#add(origin);
    }
    for (const key of keys) this.#received.add(key);
  }

  #isFromServer({ value, name, source, sender, isResult, isContent }: Origin, key: string): boolean {
    const lastSender = this.#lastSenders.get(key);
    const isNew = lastSender === undefined && !this.#received.has(key);
    // A page shows many things that existed before the visit. Their IDs stay valid, whereas their positions do not.
    const mayBeOfSession = source !== 'segment' && (isToken(value) || isCredentialField(name));
    if (isContent && !mayBeOfSession) return isNew && this.#hasChanged;
    if (isToken(value)) return lastSender === undefined;
    if (!isShortId(value)) return isNew;
    // Numbers start again within each parent object, so a new object can have one that was sent before.
    return lastSender === undefined || (isResult && lastSender !== sender && source !== 'field');
  }

  #add(origin: Origin): void {
    const origins = this.#origins.getOrInsert(origin.value, []);
    const alike = origins.filter(({ name, subject }) => name === origin.name && subject === origin.subject);
    if (!origin.isResult && alike.length >= ORIGINS_MAX / 4) return;
    if (origins.length === ORIGINS_MAX)
      origins.splice(
        Math.max(
          0,
          origins.findLastIndex(({ isResult }) => !isResult),
        ),
        1,
      );
    // Of two created objects with the same number, the user works on the later one.
    const isEcho = this.#lastUsers.get(keyOf(origin.value, origin.subject)) === origin.sender;
    const isCreated = origin.isResult && !isEcho && /^\d+$/.test(origin.value) && origin.subject === subjectOf(origin.sender.route);
    if (isCreated && alike.length > 0 && alike.every(({ sender }) => sender !== origin.sender)) origins.unshift(origin);
    else origins.push(origin);
  }

  /** Returns the possible origins of a sent value, the most likely first. */
  find(value: string, location: ValueLocation, sender: Sender): Origin[] {
    if (location.in === 'path') this.#guessOrigin(value, location.name);
    const all = this.#origins.get(value);
    if (all === undefined) return [];
    const subject = sentSubjectOf(location, sender);
    this.#lastUsers.set(keyOf(value, subject), sender);
    const use = { location, subject, sender };
    const matchOf = isToken(value) ? matchOfToken : isShortId(value) ? matchOfId : matchOfWord;
    return all
      .filter((origin) => origin.sender.action !== 'socket' || origin.sender === sender)
      .map((origin) => ({ origin, match: matchOf(origin, use) }))
      .filter(({ origin, match }) => match === MATCH.certain || (match > MATCH.none && !this.#wasOwnInput(origin, subject)))
      .sort((left, right) => right.match - left.match || rankOf(right.origin) - rankOf(left.origin))
      .map(({ origin }) => origin);
  }

  /** A browser loses a response if the page navigates at once, typically to the object whose new ID was in it. */
  #guessOrigin(value: string, collection: string): void {
    if (this.#lostResults.size === 0 || !isShortId(value)) return;
    const subject = subjectOf(collection);
    const key = keyOf(value, subject);
    const lost = this.#lostResults.get(subject);
    if (lost === undefined || subject === '' || this.#received.has(key) || this.#lastSenders.has(key)) return;
    this.#lostResults.delete(subject);
    const regex = `(?:/${escapeRegex(collection)}\\\\?/|"id":\\s*"?)(${/^\d+$/.test(value) ? '\\d+' : '[\\w-]+'})`;
    const capture = () => ({ regex: withComment(regex, 'a guess, because the recording lacks this response') });
    this.#add({ ...lost, value, name: `${collection}_id`, subject, source: 'segment', isResult: true, isAfterChange: true, capture });
  }

  /** In /projects/1/tasks, the project is not the task 1 that this request has created. */
  #wasOwnInput({ value }: Origin, subject: string): boolean {
    return this.#lastSenders.has(keyOf(value, subject));
  }
}

/** A result belongs to the user, whereas the order of a list or a page depends on the other users. */
const rankOf = ({ isResult, isContent, value, source }: Origin): number =>
  (isResult && !(source === 'field' && isToken(value)) ? 1 : 0) - (isContent ? 1 : 0);

const sentSubjectOf = ({ name, parents = [] }: ValueLocation, { route }: Sender): string =>
  subjectOf(name) || subjectOf((parents.at(-1) ?? '').replace(/^(variables|input|params|data)$/, '')) || subjectOf(route);

interface Use {
  readonly location: ValueLocation;
  readonly subject: string;
  readonly sender: Sender;
}

const matchOfToken = ({ source }: Origin, { location }: Use): number =>
  source !== 'string' || isCredentialField(location.name) ? MATCH.certain : MATCH.none;

function matchOfId(origin: Origin, { location, subject, sender }: Use): number {
  const { value, name, source, isResult } = origin;
  if (location.in === 'text' || (location.in === 'path' && /^v\d+$/.test(value))) return MATCH.none;
  if (name === location.name) {
    const isOfForm = source === 'field' && isIdField(name);
    const isOwnVersion = VERSION_FIELD.test(name) && (source === 'field' || isResult);
    if (value.length >= SAME_LENGTH_MIN || isOfForm || isOwnVersion || (source === 'parameter' && isResult)) return MATCH.certain;
  }
  if (!isIdField(name)) return MATCH.none;
  if (subject !== '' && subject === origin.subject) return MATCH.certain;
  const isAnyId = source === 'segment' || subjectOf(name) === '';
  if (location.in !== 'path' && !isIdField(location.name)) return MATCH.none;
  if (source === 'member' && isAnyId && !origin.isContent && subject === subjectOf(origin.sender.route) && subject !== '')
    return MATCH.related;
  // A message's `id` usually numbers the message itself.
  const isBareId = location.in !== 'path' && subjectsOf(location.name).length === 0 && sender.action !== 'socket';
  if (isBareId) return origin.isContent || origin.sender.action === 'login' ? MATCH.none : MATCH.possible;
  return isResult && isAnyId && value.length > 1 && subject !== subjectOf('page') ? MATCH.possible : MATCH.none;
}

function matchOfWord(origin: Origin, { location, subject }: Use): number {
  const { value, name, source, isResult, sender } = origin;
  if (!/\p{L}/u.test(value) || /^(true|false|null)$/.test(value)) return MATCH.none;
  const isSameName = name === location.name;
  if (isCredentialField(name) && isCredentialField(location.name)) return MATCH.certain;
  if (isSameName && source !== 'member' && isIdField(name) && !isPlainWord(value)) return MATCH.certain;
  // The form that edits a new object contains what the server chose for it, such as its address.
  if (isSameName && origin.isPrefilled && origin.isAfterChange && location.in === 'form' && !isPlainWord(value)) return MATCH.certain;
  if (source === 'segment' && sender.action === 'login') return MATCH.none;
  if (source === 'field' || !(isIdField(name) || isNameField(name))) return MATCH.none;
  const isReference = location.in === 'path' || isIdField(location.name) || isNameField(location.name);
  if (!isResult) {
    const isAddress = location.in === 'path' && subject === origin.subject && isIdField(name);
    return isAddress ? MATCH.related : MATCH.none;
  }
  if (!isPlainWord(value)) return isReference || value.length >= 2 * SAME_LENGTH_MIN ? MATCH.certain : MATCH.none;
  if (source === 'member' && sender.action !== 'login' && /^(id|slug)$/.test(name) && isReference) return MATCH.related;
  return subject === origin.subject && subjectOf(location.name) !== '' ? MATCH.certain : MATCH.none;
}
