// HTTP authentication. Basic and Bearer are ordinary header fields. Digest (RFC 7616) is challenge-response: the
// request is repeated with credentials after a 401, and later requests send them preemptively, as browsers do.

import type { AuthOptions } from '../../plan/http-call-schema.ts';
import { compileTemplate, joinTemplates, type Template, type TemplateValues } from '../../plan/template.ts';
import { createDigestClient, type DigestClient, strongestChallengeOf } from '../sip/codec/digest.ts';
import { formatCredentials } from '../sip/codec/digest-text.ts';
import { bodyBuffer } from './request-body.ts';
import type { HttpRequest, HttpResponse } from './types.ts';

export interface DigestLogin {
  readonly user: Template;
  readonly password: Template;
}

/** Returns the Authorization header template, or undefined for Digest, which depends on the server's challenge. */
export function authorizationOf({ basic, bearer }: AuthOptions): Template | undefined {
  if (bearer !== undefined) return joinTemplates([compileTemplate(bearer)], ([token]) => `Bearer ${token}`);
  if (basic === undefined) return undefined;
  const parts = [compileTemplate(basic.user), compileTemplate(basic.password)];
  return joinTemplates(parts, (texts) => `Basic ${Buffer.from(texts.join(':'), 'utf8').toString('base64')}`);
}

export const digestLoginOf = ({ digest }: AuthOptions): DigestLogin | null =>
  digest === undefined ? null : { user: compileTemplate(digest.user), password: compileTemplate(digest.password) };

/**
 * Extracts the Digest challenges from a header such as `Basic realm="a", Digest realm="b", nonce="c"`. Quoted strings
 * may contain any text.
 */
function digestChallenges(field: string | string[] | undefined): string[] {
  const text = [field ?? []].flat().join(', ');
  const masked = text.replace(/"(?:[^"\\]|\\.)*"/g, (quoted) => '"'.repeat(quoted.length));
  const starts = [...masked.matchAll(/(?:^|,)\s*(?=[\w-]+[ \t]+[\w-]+[ \t]*=)/g)].map(({ index, 0: { length } }) => index + length);
  return starts.map((from, index) => text.slice(from, starts[index + 1]).replace(/,\s*$/, '')).filter((part) => /^digest\s/i.test(part));
}

/** One endpoint's Digest state for the servers that have challenged it. */
export class DigestAuthenticator {
  /** Keyed by origin. */
  readonly #clients = new Map<string, DigestClient>();

  /** Returns the request with credentials added, if its origin has sent a challenge. */
  authorize(request: HttpRequest): HttpRequest {
    const client = this.#clients.get(request.origin);
    if (client === undefined) return request;
    const credentials = client.authorize(request.method, request.path, bodyBuffer(request.encodedBody ?? request.body));
    const at = request.headers.indexOf('authorization');
    const otherHeaders = at < 0 ? request.headers : request.headers.toSpliced(at, 2);
    return { ...request, headers: [...otherHeaders, 'authorization', formatCredentials(credentials)] };
  }

  /** Handles a 401 and returns true if the request should be retried. `isRetry` means that credentials were just rejected. */
  handleChallenge(
    login: DigestLogin,
    response: HttpResponse,
    isRetry: boolean,
    values: TemplateValues,
    captured: TemplateValues,
    cnonce: string,
  ): boolean {
    const challenge = strongestChallengeOf(digestChallenges(response.headers['www-authenticate']));
    const username = login.user.render(values, captured);
    const password = login.password.render(values, captured);
    if (challenge === null || username === undefined || password === undefined) return false;
    // A stale nonce does not mean that the password is wrong.
    if (isRetry && !challenge.isStale) return false;
    this.#clients.set(response.request.origin, createDigestClient({ challenge, username, password, cnonce }));
    return true;
  }
}
