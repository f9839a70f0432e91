// Tests digest authentication against the examples of the RFCs, between our client and server, and with malformed input.

import { describe, expect, it } from 'vitest';
import { createDigestClient, passwordHash, strongestChallengeOf } from '../../../../../node/protocols/sip/codec/digest.ts';
import {
  type DigestAlgorithm,
  type DigestChallenge,
  digestAlgorithms,
  formatCredentials,
  nextNonceOf,
  parseChallenge,
} from '../../../../../node/protocols/sip/codec/digest-text.ts';
import { parseSip } from '../../../../../node/protocols/sip/codec/parse.ts';
import { authenticationInfo, formatChallenge, isAuthorized, parseCredentials } from '../../../../support/sip/digest-server.ts';
import { sipBytes, unauthorized } from '../../../../support/sip/sip-samples.ts';

function challengeOf(text: string): DigestChallenge {
  const challenge = parseChallenge(text);
  if (challenge === null) throw new Error(`not a challenge: ${text}`);
  return challenge;
}

describe('the test vectors of', () => {
  const mufasa = 'realm="testrealm@host.com", nonce="dcd98b7102dd2f0e8b11d0f600bfb0c093", opaque="5ccc069c403ebaf9f0171e9517f40e41"';
  const circle =
    'realm="http-auth@example.org", nonce="7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v", opaque="FQhe/qaU925kfnzjCev0ciny7QMkPqMAFRtzCUYo5tdS"';
  const longCnonce = 'f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ';

  it.each([
    ['RFC 2617, 3.5', `Digest ${mufasa}, qop="auth,auth-int"`, 'Circle Of Life', '0a4f113b', '6629fae49393a05397450978507c4ef1'],
    // RFC 2069, 2.4, as corrected by its erratum 749.
    ['RFC 2069, 2.4', `Digest ${mufasa}`, 'CircleOfLife', '', '1949323746fe6a43ef61f9606e7febea'],
    [
      'RFC 7616, 3.9.1, MD5',
      `Digest ${circle}, qop="auth, auth-int", algorithm=MD5`,
      'Circle of Life',
      longCnonce,
      '8ca523f5e9506fed4657c9700eebdbec',
    ],
    [
      'RFC 7616, 3.9.1, SHA-256',
      `Digest ${circle}, qop="auth, auth-int", algorithm=SHA-256`,
      'Circle of Life',
      longCnonce,
      '753927fa0e85d155564e2e272a28d1802ca10daf4496794697cf8db5856cb6c1',
    ],
  ])('%s', (_source, text, password, cnonce, response) => {
    const client = createDigestClient({ challenge: challengeOf(text), username: 'Mufasa', password, cnonce });
    expect(client.authorize('GET', '/dir/index.html').response).toBe(response);
  });
});

describe('challenges', () => {
  it('are chosen by strength, and the first wins a tie', () => {
    const choose = (...challenges: string[]) => {
      const fields = challenges.map((text) => `WWW-Authenticate: ${text}`).join('\r\n');
      const result = parseSip(sipBytes(unauthorized.replace(/WWW-Auth.*\r\nWWW-Auth.*/, fields)));
      if (!result.ok) throw new Error(result.failure.detail);
      return strongestChallengeOf(result.message.headers.filter(({ name }) => name === 'www-authenticate').map(({ value }) => value));
    };
    const digest = (nonce: string, extraParameters = '') => `Digest realm="r", nonce="${nonce}"${extraParameters}`;
    expect(choose(digest('a'), digest('b', ',algorithm=sha-256'), digest('c', ',algorithm=SHA-256'))?.nonce).toBe('b');
    expect(choose(digest('a'), digest('b', ',algorithm=SHA-512-256'), digest('c', ',algorithm=SHA-256-sess'))?.nonce).toBe('b');
    expect(choose(digest('a', ',algorithm=SHA-1'), 'Basic realm="r"', digest('d', ',algorithm=MD5-sess'))?.nonce).toBe('d');
    expect(choose('NTLM x')).toBeNull();
  });

  it('are parsed regardless of case and spacing', () => {
    expect(parseChallenge('dIGEST Realm = "a \\"b\\", c" ,, NONCE="n",stale=TRUE,qop=auth , x=y, algorithm="sha-256"')).toEqual({
      realm: 'a \\"b\\", c',
      nonce: 'n',
      opaque: null,
      algorithm: 'SHA-256',
      qop: ['auth'],
      isStale: true,
    });
  });

  it.each([
    ['', 'Digest', 'Digestrealm="r",nonce="n"', 'Digest realm="r"', 'Digest nonce="n"', 'Basic realm="r", nonce="n"'],
    [
      'Digest realm="r, nonce="n"',
      'Digest realm="r" nonce="n"',
      'Digest realm=, nonce="n"',
      'Digest realm="r", nonce="n", =x',
      'Digest realm',
    ],
    ['Digest realm="r", nonce="n", qop="auth-conf"', 'Digest realm="r", nonce="n", algorithm=MD6'],
  ])('are rejected: %j ...', (...texts) => {
    expect(texts.filter((text) => parseChallenge(text) !== null)).toEqual([]);
  });
});

describe('client and server', () => {
  const password = 'pass:word ü';
  const challenge = (algorithm: DigestAlgorithm, qop: DigestChallenge['qop']): DigestChallenge => ({
    realm: 'a \\"realm\\"',
    nonce: 'n0',
    opaque: 'o',
    algorithm,
    qop,
    isStale: false,
  });
  const body = Buffer.from('v=0\r\n');
  const forms = digestAlgorithms.flatMap((algorithm) => [[], ['auth'], ['auth-int']].map((qop) => [algorithm, qop] as const));

  it.each(forms)('agree: %s, qop %j', (algorithm, qop) => {
    const sent = challenge(algorithm, qop as DigestChallenge['qop']);
    const received = challengeOf(formatChallenge(sent));
    expect(received).toEqual(sent);
    const client = createDigestClient({ challenge: received, username: 'no "ra"', password, cnonce: 'c0' });
    const authorization = client.authorize('INVITE', 'sip:x', body);
    const credentials = parseCredentials(formatCredentials(authorization));
    expect(credentials).toEqual(authorization);
    if (credentials === null) return;
    const key = passwordHash(credentials.algorithm, credentials.username, credentials.realm, password);
    expect(isAuthorized(credentials, key, 'INVITE', body)).toBe(true);
    expect(isAuthorized(credentials, key, 'BYE', body)).toBe(false);
    expect(isAuthorized({ ...credentials, uri: 'sip:y' }, key, 'INVITE', body)).toBe(false);
    expect(isAuthorized({ ...credentials, nonce: 'n1' }, key, 'INVITE', body)).toBe(false);
    expect(isAuthorized(credentials, key, 'INVITE', Buffer.from('v=1'))).toBe(!qop.includes('auth-int'));
    expect(isAuthorized(credentials, passwordHash(algorithm, credentials.username, credentials.realm, 'x'), 'INVITE', body)).toBe(false);
    expect(nextNonceOf(authenticationInfo(credentials, key, body, 'n9'))).toBe('n9');
  });

  it('increment the nonce count for each request, and reset it for a new nonce', () => {
    const client = createDigestClient({ challenge: challenge('SHA-256', ['auth']), username: 'u', password, cnonce: 'c' });
    const authorizations = [client.authorize('A', 'sip:x'), client.authorize('A', 'sip:x')];
    client.renew('n1');
    authorizations.push(client.authorize('A', 'sip:x'));
    expect(authorizations.map(({ nonce, nc }) => [nonce, nc])).toEqual([
      ['n0', 1],
      ['n0', 2],
      ['n1', 1],
    ]);
    expect(new Set(authorizations.map(({ response }) => response)).size).toBe(3);
    expect(authorizations.map(formatCredentials)[1]).toMatch(/, cnonce="c", qop=auth, nc=00000002$/);
  });

  it('prefer auth to auth-int', () => {
    const both = createDigestClient({ challenge: challenge('MD5', ['auth-int', 'auth']), username: 'u', password, cnonce: 'c' });
    expect(both.authorize('A', 'sip:x').qop).toBe('auth');
  });

  it('reject values that would escape their quotes', () => {
    expect(() => formatChallenge({ ...challenge('MD5', []), realm: 'a", qop="auth' })).toThrow('quoted text');
    expect(() => formatChallenge({ ...challenge('MD5', []), nonce: 'a\\' })).toThrow('quoted text');
  });
});

describe('credentials', () => {
  const valid = 'Digest username="u", realm="r", nonce="n", uri="sip:x", response="0123456789abcdef0123456789ABCDEF"';

  it('are parsed', () => {
    expect(parseCredentials(valid)).toMatchObject({
      username: 'u',
      response: '0123456789abcdef0123456789abcdef',
      algorithm: 'MD5',
      qop: null,
      nc: 0,
    });
    expect(parseCredentials(`${valid}, qop="auth", nc=0000001F, cnonce="c"`)).toMatchObject({ qop: 'auth', nc: 31, cnonce: 'c' });
  });

  it.each([
    ['another scheme', valid.replace('Digest', 'Bearer')],
    ['no user name', valid.replace('username', 'user')],
    ['an invalid response', valid.replace('0123', 'xyz!')],
    ['a seven-digit nonce count', `${valid}, qop=auth, nc=0000001, cnonce="c"`],
    ['no cnonce', `${valid}, qop=auth, nc=00000001`],
    ['an unknown qop', `${valid}, qop=auth-x, nc=00000001, cnonce="c"`],
    ['an unknown algorithm', `${valid}, algorithm=MD9`],
  ])('are rejected: %s', (_what, text) => {
    expect(parseCredentials(text)).toBeNull();
  });

  it('allow an Authentication-Info header without nextnonce or rspauth', () => {
    expect(nextNonceOf('qop=auth')).toBeUndefined();
    expect(nextNonceOf('nextnonce')).toBeUndefined();
  });
});
