// The token endpoints of the mock GCE (gce.ts): service account keys (RFC 7523), user credentials (RFC 6749, section
// 6), workload identity as in GitHub Actions (RFC 8693), service account impersonation and the metadata server. Each
// validates requests as documented. The credential files point only at this mock.

import { createPublicKey, generateKeyPairSync, verify } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { GoogleError, gceNotFound, type Json } from './gce-project.ts';

export const PROJECT = 'lab-123456';
const TOKEN_S = 3600;
const RUNNER = `runner@${PROJECT}.iam.gserviceaccount.com`;
const CLIENT = { client_id: 'client.apps.example', client_secret: 'secret-of-mine', refresh_token: '1//refresh-of-mine' };
const AUDIENCE = '//iam.googleapis.com/projects/7/locations/global/workloadIdentityPools/ci/providers/github';
/** The audience that Google's library puts in an assertion, regardless of the key file. */
const TOKEN_ADDRESS = 'https://oauth2.googleapis.com/token';
const { publicKey, privateKey } = generateKeyPairSync('rsa', {
  modulusLength: 2048,
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
});

export type LoginName =
  | 'service account'
  | 'service account as a service account'
  | 'person'
  | 'person as a service account'
  | 'workload'
  | 'workload as a service account';

/** Returns the content of a credential file of the given kind. */
export function loginFile(name: LoginName, url: string): Json {
  const impersonationUrl = `${url}/v1/projects/-/serviceAccounts/${RUNNER}:generateAccessToken`;
  const person = { type: 'authorized_user', ...CLIENT, quota_project_id: PROJECT, token_uri: `${url}/token` };
  const workload = {
    universe_domain: 'googleapis.com',
    type: 'external_account',
    audience: AUDIENCE,
    subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
    token_url: `${url}/sts`,
    credential_source: {
      url: `${url}/job-identity`,
      headers: { Authorization: 'Bearer of-this-job' },
      format: { type: 'json', subject_token_field_name: 'value' },
    },
  };
  const account = {
    type: 'service_account',
    client_email: RUNNER,
    private_key: privateKey,
    private_key_id: 'k1',
    project_id: PROJECT,
    token_uri: `${url}/token`,
  };
  const impersonated = { type: 'impersonated_service_account', service_account_impersonation_url: impersonationUrl, delegates: [] };
  switch (name) {
    case 'service account':
      return account;
    case 'person':
      return person;
    case 'service account as a service account':
      return { ...impersonated, source_credentials: account };
    case 'person as a service account':
      return { ...impersonated, source_credentials: person };
    case 'workload':
      return workload;
    case 'workload as a service account':
      return { ...workload, service_account_impersonation_url: impersonationUrl };
  }
}

const badRequest = (error: string): GoogleError => new GoogleError(400, error, 'as the documents say');

export class GoogleLogins {
  readonly #tokens = new Map<string, { readonly endsMs: number; readonly scope: string }>();
  readonly #nowMs: () => number;
  issuedCount = 0;
  /** Number of upcoming token requests that fail with 502. Applies only to those that Google's library does not retry. */
  pendingFailures = 0;
  tokenError: string | null = null;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  isAuthorized(authorization: string | undefined): boolean {
    return this.#scopeOf(authorization) !== null;
  }

  #scopeOf(authorization: string | undefined): string | null {
    const token = this.#tokens.get(/^Bearer (.+)$/.exec(authorization ?? '')?.[1] ?? '');
    return token !== undefined && token.endsMs > this.#nowMs() ? token.scope : null;
  }

  revokeAll(): void {
    this.#tokens.clear();
  }

  /** Handles an authentication request. Returns null if the path is not an authentication endpoint. */
  handle(path: string, { headers }: IncomingMessage, text: string, response: ServerResponse): string | null {
    const metadata = /^\/computeMetadata\/v1\/(.*)$/.exec(path)?.[1];
    if (metadata !== undefined) {
      response.setHeader('metadata-flavor', 'Google');
      return this.#metadata(metadata, headers['metadata-flavor']);
    }
    if (path === '/token') return JSON.stringify(this.#exchange(new URLSearchParams(text)));
    if (path === '/sts') return JSON.stringify(this.#federate(new URLSearchParams(text)));
    if (path === '/job-identity') {
      if (headers.authorization !== 'Bearer of-this-job') throw new GoogleError(401, 'unauthorized', 'another job');
      return JSON.stringify({ count: 1, value: 'identity-of-this-job' });
    }
    if (path !== `/v1/projects/-/serviceAccounts/${RUNNER}:generateAccessToken`) return null;
    const callerScope = this.#scopeOf(headers.authorization);
    if (callerScope === null) throw new GoogleError(401, 'authError', 'Invalid Credentials');
    if (!/\/auth\/(cloud-platform|iam)$/.test(callerScope))
      throw new GoogleError(403, 'forbidden', 'Request had insufficient authentication scopes.');
    this.#failIfInjected();
    const { scope, lifetime } = JSON.parse(text) as { scope?: readonly string[]; lifetime?: string };
    if (scope?.length !== 1 || !scope[0]?.endsWith('/auth/cloud-platform') || lifetime !== '3600s') throw badRequest('INVALID_ARGUMENT');
    const { access_token: accessToken } = this.#issueToken(scope[0]);
    return JSON.stringify({ accessToken, expireTime: new Date(this.#nowMs() + TOKEN_S * 1000).toISOString() });
  }

  #failIfInjected(): void {
    if (this.pendingFailures === 0) return;
    this.pendingFailures -= 1;
    throw new GoogleError(502, 'backendError', 'a bad moment');
  }

  #issueToken(scope = 'https://www.googleapis.com/auth/cloud-platform'): Json {
    this.issuedCount += 1;
    const token = `token-${this.issuedCount}`;
    this.#tokens.set(token, { endsMs: this.#nowMs() + TOKEN_S * 1000, scope });
    return { access_token: token, expires_in: TOKEN_S, token_type: 'Bearer' };
  }

  #exchange(form: URLSearchParams): Json {
    if (this.tokenError !== null) throw badRequest(this.tokenError);
    const isLogin = form.get('grant_type') === 'refresh_token';
    const scope = isLogin ? undefined : this.#signedScope(form);
    const isValid = isLogin ? Object.entries(CLIENT).every(([name, value]) => form.get(name) === value) : scope !== null;
    if (!isValid) throw badRequest('invalid_grant');
    return this.#issueToken(scope ?? undefined);
  }

  /**
   * Verifies the issuer, scope, audience, lifetime and signature of a JWT assertion (RFC 7523). Returns its scope, or
   * null if it is invalid.
   */
  #signedScope(form: URLSearchParams): string | null {
    const [header = '', claims = '', signature = ''] = (form.get('assertion') ?? '').split('.');
    const { iss, scope, aud, iat, exp } = JSON.parse(Buffer.from(claims, 'base64url').toString()) as Record<string, unknown>;
    const { alg } = JSON.parse(Buffer.from(header, 'base64url').toString()) as Json;
    const nowS = this.#nowMs() / 1000;
    const isSigned =
      form.get('grant_type') === 'urn:ietf:params:oauth:grant-type:jwt-bearer' &&
      verify('sha256', Buffer.from(`${header}.${claims}`), createPublicKey(publicKey), Buffer.from(signature, 'base64url')) &&
      [alg, iss, aud].join(' ') === `RS256 ${RUNNER} ${TOKEN_ADDRESS}` &&
      /\/auth\/(compute|cloud-platform)$/.test(String(scope)) &&
      Math.abs(Number(iat) - nowS) <= 300 &&
      Number(exp) > nowS &&
      Number(exp) - Number(iat) <= 3600;
    return isSigned ? String(scope) : null;
  }

  #federate(form: URLSearchParams): Json {
    const expected = {
      grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
      audience: AUDIENCE,
      subject_token: 'identity-of-this-job',
      subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
    };
    if (this.tokenError !== null || Object.entries(expected).some(([name, value]) => form.get(name) !== value))
      throw badRequest(this.tokenError ?? 'invalid_request');
    return { ...this.#issueToken(form.get('scope') ?? ''), issued_token_type: 'urn:ietf:params:oauth:token-type:access_token' };
  }

  #metadata(path: string, flavor: unknown): string {
    if (flavor !== 'Google') throw new GoogleError(403, 'forbidden', 'no Metadata-Flavor');
    if (path === 'project/project-id') return PROJECT;
    if (path !== 'instance/service-accounts/default/token') throw gceNotFound(path);
    this.#failIfInjected();
    return JSON.stringify(this.#issueToken());
  }
}
