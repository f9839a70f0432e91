// Tests which names are secret, and that the redactor finds values in every encoding without destroying other text.

import { describe, expect, it } from 'vitest';
import { createRedactor, redactLogCredentials } from '../../../node/base/redactor.ts';
import { isSecretName } from '../../../node/base/secrets.ts';

it('tells secret names from ordinary ones', () => {
  const secret = `token accessToken API_KEY apikey password passwd pass passcode PIN hostPin pincode client_secret jsessionid PHPSESSID sig
    accessCode Ocp-Apim-Subscription-Key X-Amz-Signature Authorization credential otp secretUrl`.split(/\s+/);
  const ordinary = `keyword monkey spinner passenger keyboard keyframeEvery author shipping ping design signal bypass passed sessions
    maxTokens tokenUrl sessionExpires Sec-WebSocket-Key user`.split(/\s+/);
  expect([...secret, ...ordinary].filter(isSecretName)).toEqual(secret);
});

describe('a known value', () => {
  const value = 'p@ss "w/rd"+\u00e9&?>>>~~~0123456789';
  const { text } = createRedactor([value]);
  const base64 = (plain: string): string => Buffer.from(plain).toString('base64');

  it.each([
    ['as it is', value],
    ['URL-encoded', encodeURIComponent(value)],
    ['URL-encoded in part, in lowercase', encodeURI(value).toLowerCase()],
    ['URL-encoded twice', encodeURIComponent(encodeURIComponent(value))],
    ['form-encoded', new URLSearchParams({ q: value }).toString().slice(2)],
    ['JSON-escaped', JSON.stringify(value).slice(1, -1).replace('/', '\\/').replace('\u00e9', '\\u00E9')],
    ['HTML-escaped', value.replace('&', '&amp;').replaceAll('"', '&#34;').replaceAll('>', '&gt;')],
    ['as base64url', Buffer.from(value).toString('base64url')],
  ])('is redacted %s', (_, encoded) => {
    expect(text(`got (${encoded}) here`)).toBe('got (...) here');
  });

  it.each(['', 'a', 'ab', 'ann:'])('is redacted in base64 after %j', (prefix) => {
    const kept = base64(prefix + value).slice(0, Math.floor((prefix.length * 4) / 3));
    expect(text(`/a/${base64(prefix + value).replace(/=+$/, '')} b`)).toBe(`/a/${kept}... b`);
    expect(text(`(${encodeURIComponent(base64(prefix + value).replace(/=+$/, ''))})`)).toBe(`(${kept}...)`);
  });

  it.each([value, encodeURIComponent(value), JSON.stringify(value).slice(1, -1), base64(value)])(
    'leaves no part of %s at a cut',
    (encoded) => {
      const start = `${'the target answered '.repeat(2)}(`;
      for (let length = 9; length < encoded.length; length++) {
        expect(text(start + encoded.slice(0, length)).slice(start.length)).toMatch(/^\.\.\..{0,9}$/);
        expect(text(`(${encoded.slice(0, length)}... (hint)`)).toMatch(/^\(\.\.\..{0,9}\.\.\. \(hint\)$/);
      }
    },
  );
});

it.each([
  ['8080', 'wrong PIN 8080# at 127.0.0.1:8080, localhost:8080, port 8080', 'wrong PIN ...# at 127.0.0.1:8080, localhost:8080, port 8080'],
  ['4711', '/join/4711/x of 147110 within 4711 ms, id a4711f', '/join/.../x of 147110 within 4711 ms, id a4711f'],
  ['4711', `as ${btoa('ann:4711')}`, 'as YW5uO...='],
  ['404', 'status:404 status-404 returned 404: no room 404', 'status:404 status-404 returned 404: no room ...'],
  ['secret', 'the secretary has no secret', 'the secretary has no ...'],
  ['password', '{"password":"other"}', '{"...":"..."}'],
])('redacts the short value %s only where it stands alone', (value, text, redacted) => {
  expect(createRedactor([value]).text(text)).toBe(redacted);
});

it('redacts session IDs and logins in a name', () => {
  expect(createRedactor().name('http://ann:pw@host/a;jsessionid=A1?sid=B2&page=3')).toBe('http://...@host/a;jsessionid=...?sid=...&page=3');
});

it('redacts the signature within a token of a CDN', () => {
  expect(createRedactor().name('/a.ts?hdnts=exp=1~hmac=0f3a&page=3')).toBe('/a.ts?hdnts=exp=1~hmac=...&page=3');
});

it('keeps a value while it is held, and forgets it some time after its release', () => {
  const { hold, release, text } = createRedactor();
  hold('still-active');
  hold('still-active');
  release('still-active');
  for (let index = 0; index < 5000; index++) {
    hold(`value-${index}-x`);
    release(`value-${index}-x`);
  }
  expect(text('still-active value-0-x value-4999-x')).toBe('... value-0-x ...');
});

// Quadratic time would exceed the test's time limit by far.
it.each([
  ['a=', 'a='],
  ['~a=', '~a='],
  ['eyJaaaaaaaaa-', 'eyJ'],
  ['key=', 'key=***'],
])('reads a megabyte that repeats %s only once', (part, start) => {
  const masked = redactLogCredentials(`${part.repeat(1e6 / part.length)} token=abc`);
  expect(masked.startsWith(start) && masked.endsWith(' token=***')).toBe(true);
});
