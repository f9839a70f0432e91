// Login codes, sessions and tokens. A link from the terminal contains a code that is exchanged for a session cookie. An
// operator code is valid once, for ten minutes; a read-only code is reusable for a week. Codes are sent in the URL
// fragment, which does not reach servers or logs. Scripts use bearer tokens, which are not interchangeable with codes
// or cookies.
//
// All secrets are random, compared by hash, and limited in number and lifetime. An optional store persists the hashes,
// so that open pages survive a restart of the server.

import { createHash, randomBytes } from 'node:crypto';

export type Role = 'operator' | 'reader';

export interface Sessions {
  /** Creates a login code for a link. */
  code(role: Role): string;
  /** Returns a session token, or null if the code is invalid, used or expired. */
  login(code: string): string | null;
  roleOf(token: string | undefined): Role | null;
  logout(token: string): void;
  /** Creates a bearer token for a script, valid until it expires or is revoked. */
  token(role: Role): string;
  roleOfToken(token: string | undefined): Role | null;
  endToken(token: string): void;
  /** Revokes all sessions, codes and tokens. */
  forget(): void;
}

/** Persists one text across restarts. */
export interface SessionKeeper {
  load(): string | null;
  save(text: string): void;
}

export interface SessionsInit {
  /** The wall clock, because a later process reads the stored expiry times. */
  readonly wallNowMs: () => number;
  readonly keeper?: SessionKeeper;
  readonly random?: () => string;
}

const CODE_MS_MAX = 10 * 60_000;
const READER_CODE_MS_MAX = 7 * 24 * 3_600_000;
const SESSION_MS_MAX = 12 * 3_600_000;
const SESSIONS_MAX = 64;
/** Long enough for unattended scripts, but a leaked token expires within a week. */
const TOKEN_MS_MAX = 7 * 24 * 3_600_000;
const TOKENS_MAX = 64;
const CODES_MAX = 64;
const BYTES = 18;

const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex');

interface Kept {
  readonly role: Role;
  readonly untilMs: number;
}
type Book = Map<string, Kept>;

const HASH = /^[0-9a-f]{64}$/;

function bookOf(rows: unknown): Book {
  const book: Book = new Map();
  for (const row of Array.isArray(rows) ? (rows as unknown[]) : []) {
    const [hash, kept] = (Array.isArray(row) ? row : []) as [unknown, Partial<Kept> | null | undefined];
    const { role, untilMs } = kept ?? {};
    if (typeof hash === 'string' && HASH.test(hash) && (role === 'operator' || role === 'reader') && Number.isFinite(untilMs))
      book.set(hash, { role, untilMs: untilMs as number });
  }
  return book;
}

/** Unreadable data is discarded, so users must log in again. */
function restore(text: string | null): { codes: Book; sessions: Book; tokens: Book } {
  try {
    const { codes, sessions, tokens } = JSON.parse(text ?? '{}') as { codes?: unknown; sessions?: unknown; tokens?: unknown };
    return { codes: bookOf(codes), sessions: bookOf(sessions), tokens: bookOf(tokens) };
  } catch {
    return { codes: new Map(), sessions: new Map(), tokens: new Map() };
  }
}

const anyToken = (): string => randomBytes(BYTES).toString('base64url');

export function createSessions({ wallNowMs, keeper, random = anyToken }: SessionsInit): Sessions {
  const { codes, sessions, tokens } = restore(keeper?.load() ?? null);
  const save = (): void => keeper?.save(JSON.stringify({ codes: [...codes], sessions: [...sessions], tokens: [...tokens] }));
  const keep = (book: Book, key: string, kept: Kept, max: number): void => {
    for (const [other, { untilMs }] of book) if (untilMs <= wallNowMs()) book.delete(other);
    const [oldest] = book.keys();
    if (book.size >= max && oldest !== undefined) book.delete(oldest);
    book.set(key, kept);
    save();
  };
  const roleIn = (book: Book, secret: string | undefined): Role | null => {
    const found = secret === undefined ? undefined : book.get(hashOf(secret));
    return found === undefined || found.untilMs <= wallNowMs() ? null : found.role;
  };
  return {
    code(role) {
      const code = random();
      const untilMs = wallNowMs() + (role === 'reader' ? READER_CODE_MS_MAX : CODE_MS_MAX);
      keep(codes, hashOf(code), { role, untilMs }, CODES_MAX);
      return code;
    },
    login(code) {
      const key = hashOf(code);
      const found = codes.get(key);
      if (found === undefined || found.untilMs <= wallNowMs()) return null;
      if (found.role === 'operator') codes.delete(key);
      const token = random();
      keep(sessions, hashOf(token), { role: found.role, untilMs: wallNowMs() + SESSION_MS_MAX }, SESSIONS_MAX);
      return token;
    },
    roleOf: (token) => roleIn(sessions, token),
    logout(token) {
      if (sessions.delete(hashOf(token))) save();
    },
    token(role) {
      const token = random();
      keep(tokens, hashOf(token), { role, untilMs: wallNowMs() + TOKEN_MS_MAX }, TOKENS_MAX);
      return token;
    },
    roleOfToken: (token) => roleIn(tokens, token),
    endToken(token) {
      if (tokens.delete(hashOf(token))) save();
    },
    forget() {
      for (const book of [codes, sessions, tokens]) book.clear();
      save();
    },
  };
}
