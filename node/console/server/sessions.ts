// Login codes, sessions and tokens. A link from the terminal contains a code that is exchanged for a session cookie. An
// operator code is valid once, for ten minutes; a read-only code is reusable for a week. Codes are sent in the URL
// fragment, which does not reach servers or logs. Scripts use bearer tokens, which are not interchangeable with codes
// or cookies. A guest's code is a read-only code that grants only the runs of its scope (guest-access.ts).
//
// All secrets are random, compared by hash, and limited in number and lifetime. An optional store persists the hashes,
// so that open pages survive a restart of the server.

import { createHash, randomBytes } from 'node:crypto';
import { orNull } from '../../base/results.ts';

export type ConsoleRole = 'operator' | 'reader';

/** What a guest may read. */
export interface GuestScope {
  /** Names of run folders. */
  readonly runs: readonly string[];
  /** The ID of a run that the guest may follow for as long as the console watches it. */
  readonly watchedRunId: string | null;
}

export type ConsoleSessions = ReturnType<typeof createSessions>;

/** Persists one text across restarts. */
export interface ConsoleSessionStore {
  load(): string | null;
  save(text: string): void;
}

export interface ConsoleSessionsInit {
  /** The wall clock, because a later process reads the stored expiry times. */
  readonly wallNowMs: () => number;
  readonly store?: ConsoleSessionStore;
}

const CODE_MS_MAX = 10 * 60_000;
const READER_CODE_MS_MAX = 7 * 24 * 3_600_000;
const SESSION_MS_MAX = 12 * 3_600_000;
const SESSIONS_MAX = 64;
/** Long enough for unattended scripts, but a leaked token expires within a week. */
const TOKEN_MS_MAX = 7 * 24 * 3_600_000;
const TOKENS_MAX = 64;
/** A team makes a link for each result that it discusses. Beyond this number, the oldest link ends early. */
const CODES_MAX = 1024;
const SECRET_BYTES = 18;

const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex');

/** A guest has a scope in place of a role. */
interface Grant {
  readonly role?: ConsoleRole;
  readonly scope?: GuestScope;
  readonly untilMs: number;
}
type GrantTable = Map<string, Grant>;

const HASH = /^[0-9a-f]{64}$/;

const isScope = (scope: Partial<GuestScope> | null | undefined): scope is GuestScope =>
  Array.isArray(scope?.runs) && (scope.watchedRunId === null || typeof scope.watchedRunId === 'string');

function parseGrantTable(rows: unknown): GrantTable {
  const table: GrantTable = new Map();
  for (const row of Array.isArray(rows) ? (rows as unknown[]) : []) {
    const [hash, grant] = (Array.isArray(row) ? row : []) as [unknown, Partial<Grant> | null | undefined];
    const { role, scope, untilMs } = grant ?? {};
    if (typeof hash !== 'string' || !HASH.test(hash) || !Number.isFinite(untilMs)) continue;
    if (role === 'operator' || role === 'reader') table.set(hash, { role, untilMs: untilMs as number });
    else if (isScope(scope)) table.set(hash, { scope, untilMs: untilMs as number });
  }
  return table;
}

export function createSessions({ wallNowMs, store }: ConsoleSessionsInit) {
  const storedText = store?.load() ?? '';
  // Unreadable data is discarded, so users must log in again.
  const stored: Readonly<Record<string, unknown>> = orNull(() => JSON.parse(storedText)) ?? {};
  const codes = parseGrantTable(stored.codes);
  const sessions = parseGrantTable(stored.sessions);
  const tokens = parseGrantTable(stored.tokens);
  const save = (): void => store?.save(JSON.stringify({ codes: [...codes], sessions: [...sessions], tokens: [...tokens] }));
  /** Returns the new secret. */
  const addGrant = (table: GrantTable, grant: Omit<Grant, 'untilMs'>, lifetimeMs: number, max: number): string => {
    for (const [hash, { untilMs }] of table) if (untilMs <= wallNowMs()) table.delete(hash);
    // Links can be opened any number of times, which must not log the operator out.
    const [oldest] = [...table].find(([, { role }]) => role !== 'operator') ?? [...table][0] ?? [];
    if (table.size >= max && oldest !== undefined) table.delete(oldest);
    const secret = randomBytes(SECRET_BYTES).toString('base64url');
    table.set(hashOf(secret), { ...grant, untilMs: wallNowMs() + lifetimeMs });
    save();
    return secret;
  };
  const lookUp = (table: GrantTable, secret: string | undefined): Grant | null => {
    const found = secret === undefined ? undefined : table.get(hashOf(secret));
    return found === undefined || found.untilMs <= wallNowMs() ? null : found;
  };
  return {
    /** Creates a login code for a link. */
    code: (role: ConsoleRole): string => addGrant(codes, { role }, role === 'reader' ? READER_CODE_MS_MAX : CODE_MS_MAX, CODES_MAX),
    /** Creates a login code that grants only these runs. */
    guestCode: (scope: GuestScope): string => addGrant(codes, { scope }, READER_CODE_MS_MAX, CODES_MAX),
    isGuestCode: (code: string): boolean => lookUp(codes, code)?.scope !== undefined,
    /** Returns a session token, or null if the code is invalid, used or expired. */
    login(code: string): string | null {
      const found = lookUp(codes, code);
      if (found === null) return null;
      if (found.role === 'operator') codes.delete(hashOf(code));
      return addGrant(sessions, found, SESSION_MS_MAX, SESSIONS_MAX);
    },
    /** Returns null for a guest, who has no role. */
    roleOf: (token: string | undefined): ConsoleRole | null => lookUp(sessions, token)?.role ?? null,
    /** Returns null unless the session is that of a guest. */
    scopeOf: (token: string | undefined): GuestScope | null => lookUp(sessions, token)?.scope ?? null,
    logout(token: string): void {
      if (sessions.delete(hashOf(token))) save();
    },
    /** Creates a bearer token for a script, valid until it expires or is revoked. */
    token: (role: ConsoleRole): string => addGrant(tokens, { role }, TOKEN_MS_MAX, TOKENS_MAX),
    roleOfToken: (token: string | undefined): ConsoleRole | null => lookUp(tokens, token)?.role ?? null,
    revokeToken(token: string): void {
      if (tokens.delete(hashOf(token))) save();
    },
    /** Revokes all sessions, codes and tokens. */
    revokeAll(): void {
      for (const table of [codes, sessions, tokens]) table.clear();
      save();
    },
  };
}
