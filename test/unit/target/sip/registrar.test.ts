// Tests the target as a SIP registrar: bindings and their expiry, redirection of calls to registered users, and digest
// authentication, with responses computed independently from RFC 7616.

import { createHash } from 'node:crypto';
import { afterEach, describe, expect, test } from 'vitest';
import { createTargetSipHarness, type TargetSipHarness } from '../../../support/sip/target-sip-harness.ts';
import { header, type ReceivedSipMessage, sdpText, withSdp } from '../../../support/sip/target-sip-messages.ts';

const openHarnesses: TargetSipHarness[] = [];

afterEach(() => {
  for (const harness of openHarnesses.splice(0)) harness.close();
});

function harness(...init: Parameters<typeof createTargetSipHarness>): TargetSipHarness {
  const created = createTargetSipHarness(...init);
  openHarnesses.push(created);
  return created;
}

const REGISTRAR = 'sip:192.0.2.1';
const ALICE = 'sip:alice@192.0.2.1';

interface RegisterInit {
  callId?: string;
  cseq: number;
  to?: string;
  headers: readonly string[];
}

async function register(target: TargetSipHarness, { callId = 'r1', to = ALICE, ...parts }: RegisterInit): Promise<ReceivedSipMessage> {
  await target.request('REGISTER', { uri: REGISTRAR, callId, to, ...parts });
  return target.last();
}

const contacts = (message: ReceivedSipMessage): string[] => message.headers.get('contact') ?? [];

describe('bindings', () => {
  test('added, refreshed, listed, expired, removed', async () => {
    const target = harness();
    const first = await register(target, { cseq: 1, headers: ['Contact: <sip:alice@192.0.2.9:5060>', 'Expires: 60'] });
    expect(contacts(first)).toEqual(['<sip:alice@192.0.2.9:5060>;expires=60']);
    await target.clock.advance(20_000);
    const second = await register(target, {
      cseq: 2,
      headers: ['Contact: <sip:alice@192.0.2.10>;expires=100, <sip:alice@192.0.2.9:5060>'],
    });
    expect(contacts(second)).toEqual(['<sip:alice@192.0.2.9:5060>;expires=3600', '<sip:alice@192.0.2.10>;expires=100']);
    expect(target.service.counters.sip.bindings).toEqual({ active: 2, peak: 2, total: 2 });
    await target.clock.advance(100_000);
    expect(contacts(await register(target, { cseq: 3, headers: [] }))).toEqual(['<sip:alice@192.0.2.9:5060>;expires=3500']);
    expect(target.service.counters.sip.bindings.active).toBe(1);
    expect(contacts(await register(target, { cseq: 4, headers: ['Contact: *', 'Expires: 0'] }))).toEqual([]);
    expect(target.service.counters.sip.bindings.active).toBe(0);
  });

  test.each([
    ['too short', 423, ['Contact: <sip:a@192.0.2.9>;expires=9'], /^Min-Expires: 10\r$/m],
    ['* without Expires: 0', 400, ['Contact: *'], /^CSeq/m],
    ['* beside another', 400, ['Contact: *, <sip:a@192.0.2.9>', 'Expires: 0'], /^CSeq/m],
    ['an invalid contact', 400, ['Contact: <<nobody>>'], /^CSeq/m],
    ['unknown extension', 420, ['Contact: <sip:a@192.0.2.9>', 'Require: time-travel'], /^Unsupported: time-travel\r$/m],
  ])('%s: %i, and nothing is changed', async (_name, status, headers, expected) => {
    const target = harness();
    await register(target, { cseq: 1, headers: ['Contact: <sip:first@192.0.2.9>'] });
    expect((await register(target, { cseq: 2, headers })).status).toBe(status);
    expect(target.last().text).toMatch(expected);
    expect(contacts(await register(target, { cseq: 3, headers: [] }))).toEqual(['<sip:first@192.0.2.9>;expires=3600']);
  });

  test('an older request of the same Call-ID changes nothing; another Call-ID may', async () => {
    const target = harness();
    await register(target, { cseq: 5, headers: ['Contact: <sip:a@192.0.2.9>'] });
    expect((await register(target, { cseq: 4, headers: ['Contact: <sip:a@192.0.2.9>;expires=0'] })).status).toBe(500);
    expect((await register(target, { callId: 'r2', cseq: 1, headers: ['Contact: <sip:a@192.0.2.9>;expires=0'] })).status).toBe(200);
    expect(target.service.counters.sip.bindings.active).toBe(0);
  });

  test('limits: 20 contacts per user and sipBindingsMax in total; a refresh is not a new binding', async () => {
    const many = Array.from({ length: 21 }, (_, index) => `<sip:a@192.0.2.9:${6000 + index}>`).join(', ');
    expect((await register(harness(), { cseq: 1, headers: [`Contact: ${many}`] })).status).toBe(503);
    const target = harness({ sipBindingsMax: 1 });
    await register(target, { cseq: 1, headers: ['Contact: <sip:a@192.0.2.9>'] });
    expect(
      (await register(target, { callId: 'r2', cseq: 1, to: 'sip:bob@192.0.2.1', headers: ['Contact: <sip:b@192.0.2.9>'] })).status,
    ).toBe(503);
    expect((await register(target, { cseq: 2, headers: ['Contact: <sip:a@192.0.2.9>'] })).status).toBe(200);
  });

  test('an INVITE to a registered user gets a 302 until the binding expires', async () => {
    const target = harness();
    await register(target, { cseq: 1, headers: ['Contact: <sip:alice@192.0.2.10:5062>;expires=60'] });
    const call = { uri: ALICE, ...withSdp(sdpText()) };
    await target.request('INVITE', { callId: 'c1', ...call });
    expect(target.last().status).toBe(302);
    expect(contacts(target.last())).toEqual(['<sip:alice@192.0.2.10:5062>;expires=60']);
    await target.clock.advance(60_000);
    await target.request('INVITE', { callId: 'c2', ...call });
    expect(target.last().status).toBe(404);
    expect(target.service.counters.sip.calls).toMatchObject({ total: 0, rejected: { 302: 1, 404: 1 } });
  });
});

describe('digest', () => {
  const HASH_NAMES = { md5: 'md5', 'sha-256': 'sha256' } as const;

  /** RFC 7616, 3.4.1, with qop=auth. */
  function authorization(challenge: string, method: string, uri: string, password: string, algorithm: keyof typeof HASH_NAMES): string {
    const hash = (text: string): string => createHash(HASH_NAMES[algorithm]).update(text).digest('hex');
    const nonce = /nonce="([^"]+)"/.exec(challenge)?.[1] ?? '';
    const realm = /realm="([^"]+)"/.exec(challenge)?.[1] ?? '';
    const response = hash(`${hash(`alice:${realm}:${password}`)}:${nonce}:00000001:xyz:auth:${hash(`${method}:${uri}`)}`);
    const named = algorithm === 'md5' ? 'MD5' : 'SHA-256';
    return `Authorization: Digest username="alice", realm="${realm}", nonce="${nonce}", uri="${uri}", response="${response}", algorithm=${named}, qop=auth, nc=00000001, cnonce="xyz"`;
  }

  const contact = 'Contact: <sip:alice@192.0.2.9>';

  test.each(['md5', 'sha-256'] as const)('%s: challenge, valid, wrong, stale and foreign credentials', async (sipAuth) => {
    const target = harness({ sipAuth, sipNonceMs: 60_000, sipPassword: 'pass' });
    const challenged = await register(target, { cseq: 1, headers: [contact] });
    expect(challenged.status).toBe(401);
    const challenge = header(challenged, 'www-authenticate');
    expect(challenge).toMatch(/^Digest realm="quilt-target", nonce="[^"]+", algorithm=(MD5|SHA-256), qop="auth"$/);
    const valid = authorization(challenge, 'REGISTER', REGISTRAR, 'pass', sipAuth);
    expect((await register(target, { cseq: 2, headers: [contact, valid] })).status).toBe(200);
    const wrong = authorization(challenge, 'REGISTER', REGISTRAR, 'word', sipAuth);
    expect((await register(target, { cseq: 3, headers: [contact, wrong] })).status).toBe(401);
    expect(header(target.last(), 'www-authenticate')).not.toContain('stale');
    const elsewhere = authorization(challenge, 'REGISTER', 'sip:elsewhere', 'pass', sipAuth);
    expect((await register(target, { cseq: 4, headers: [contact, elsewhere] })).status).toBe(401);
    const forged = valid.replace(/nonce="(.)/, 'nonce="9$1');
    expect((await register(target, { cseq: 5, headers: [contact, forged] })).status).toBe(401);
    expect((await register(target, { cseq: 6, headers: [contact, 'Authorization: Basic YTpi', 'Authorization: Digest ,,='] })).status).toBe(
      401,
    );
    await target.clock.advance(60_001);
    expect((await register(target, { cseq: 7, headers: [contact, valid] })).status).toBe(401);
    expect(header(target.last(), 'www-authenticate')).toContain('stale=true');
    const fresh = authorization(header(target.last(), 'www-authenticate'), 'REGISTER', REGISTRAR, 'pass', sipAuth);
    expect((await register(target, { cseq: 8, headers: [contact, fresh] })).status).toBe(200);
    expect(target.service.counters.sip).toMatchObject({ challenges: 6, wrongCredentials: 1 });
  });

  test('new INVITEs are challenged, requests within the call and OPTIONS are not', async () => {
    const target = harness({ sipAuth: 'md5' });
    await target.request('OPTIONS', { callId: 'o1' });
    expect(target.last().status).toBe(200);
    const { headers = [], body } = withSdp(sdpText());
    await target.request('INVITE', { callId: 'c1', headers, body: body! });
    expect(target.last().status).toBe(401);
    const credentials = authorization(header(target.last(), 'www-authenticate'), 'INVITE', target.uri, 'secret', 'md5');
    await target.request('INVITE', { callId: 'c1', cseq: 2, headers: [...headers, credentials], body: body! });
    expect(target.last().status).toBe(200);
    const toTag = /tag=(.+)/.exec(header(target.last(), 'to'))![1]!;
    await target.request('ACK', { callId: 'c1', toTag, cseq: 2 });
    await target.request('BYE', { callId: 'c1', toTag, cseq: 3 });
    expect(target.last()).toMatchObject({ status: 200, method: 'BYE' });
  });

  test('sipAuthLoop: 401 whatever the credentials, counted', async () => {
    const target = harness({ sipAuth: 'md5', sipAuthLoop: 'on' });
    for (let cseq = 1; cseq <= 3; cseq += 1) {
      const challenge = cseq === 1 ? '' : header(target.last(), 'www-authenticate');
      const authorizationHeaders = challenge === '' ? [] : [authorization(challenge, 'REGISTER', REGISTRAR, 'secret', 'md5')];
      expect((await register(target, { cseq, headers: [contact, ...authorizationHeaders] })).status).toBe(401);
    }
    expect(target.service.counters.sip).toMatchObject({ injected: { authLoop: 3 }, wrongCredentials: 0, bindings: { total: 0 } });
  });
});
