// Tests parsing, formatting and comparison (RFC 3261, 19.1.4) of URIs and addresses, and the next hop and route set
// that they determine.

import { describe, expect, it } from 'vitest';
import { formatAddress, parseAddress } from '../../../../../node/protocols/sip/codec/address.ts';
import { parseSip } from '../../../../../node/protocols/sip/codec/parse.ts';
import { routedTarget, routeSetOf } from '../../../../../node/protocols/sip/codec/route.ts';
import {
  escapedUser,
  formatUri,
  parseUri,
  type SipUri,
  toUserPart,
  type Uri,
  unescaped,
} from '../../../../../node/protocols/sip/codec/uri.ts';
import { isSameUri } from '../../../../../node/protocols/sip/codec/uri-compare.ts';
import { destinationOf } from '../../../../../node/protocols/sip/transport/destinations.ts';
import { inviteOk, sipBytes } from '../../../../support/sip/sip-samples.ts';

function uriOf(text: string): Uri {
  const uri = parseUri(text);
  if (uri === null) throw new Error(`invalid URI: ${text}`);
  return uri;
}

const sipOf = (text: string): SipUri => uriOf(text) as SipUri;

describe('URIs', () => {
  it('are parsed', () => {
    expect(uriOf('sips:j%40y;x=1:pass@[2001:db8::1]:5071;transport=TCP;LR;x-y=%3b?subject=a%20b&priority=')).toEqual({
      kind: 'sip',
      scheme: 'sips',
      user: 'j%40y;x=1',
      password: 'pass',
      host: '2001:db8::1',
      port: 5071,
      parameters: new Map([
        ['transport', 'TCP'],
        ['lr', null],
        ['x-y', '%3b'],
      ]),
      headers: [
        ['subject', 'a%20b'],
        ['priority', ''],
      ],
    });
    expect(uriOf('TEL:+1-201-555-0177;phone-context=example.com')).toEqual({
      kind: 'tel',
      number: '+1-201-555-0177',
      parameters: new Map([['phone-context', 'example.com']]),
    });
    expect(uriOf('URN:uuid:a?b#c')).toEqual({ kind: 'other', scheme: 'urn', rest: 'uuid:a?b#c' });
  });

  it.each([
    ['', 'sip', 'sip:', ':x', 'sip:@h', 'sip:u@', 'sip:u@h:', 'sip:u@h:0', 'sip:u@h:65536', 'sip:u@h:5060x', 'sip:u@[::1', 'sip:u@h h'],
    [
      'sip:u%4@h',
      'sip:u%zz@h',
      'sip:u[@h',
      'sip:a@b@c',
      'sip:u@h;',
      'sip:u@h;=x',
      'sip:u@h;a=',
      'sip:u@h;a;A',
      'sip:u@h?',
      'sip:u@h?a',
      'sip:ü@h',
    ],
    ['tel:', 'tel:+', 'tel:12 3', 'tel:1;', '1a:x', 'x:', 'x:a b', 'x:<y>', 'sip:u@h\r\nX: y'],
  ])('reject %j ...', (...texts) => {
    expect(texts.filter((text) => parseUri(text) !== null)).toEqual([]);
  });

  it.each(['sip:a', 'sips:u:@h:1', 'sip:u;p=1@[::1];lr?a=b', 'tel:911;x', 'data:,x'])('round-trip: %s', (text) => {
    expect(formatUri(uriOf(text))).toBe(text);
  });

  it('can escape any text as the user part', () => {
    const text = 'Zoë @ 5% [a]\0';
    expect(escapedUser(text)).toBe('Zo%C3%AB%20%40%205%25%20%5Ba%5D%00');
    expect(unescaped(sipOf(`sip:${escapedUser(text)}@h`).user ?? '')).toBe(text);
    expect(unescaped('%ff')).toBeNull();
  });
});

it.each([
  ['+49 (171) 123-4567', '+491711234567'],
  ['+49 (0)171 1234567', '+491711234567'],
  ['0049 (0) 171/123', '0049171123'],
  ['(0171) 123 456', '0171123456'],
  ['(212) 555-0100', '2125550100'],
  ['\u202a+49171\u202c', '+49171'],
  ['+49\u00a0171\u2011123', '+49171123'],
  ['0171-123', '0171-123'],
  ['*98#', '*98%23'],
  ['ann@example.test', 'ann%40example.test'],
  ['Jürgen Groß', 'J%C3%BCrgen%20Gro%C3%9F'],
  ['a%20b 5%', 'a%20b%205%25'],
  ['room (2)', 'room%20(2)'],
])('the user %j from a data file becomes %j', (listed, user) => {
  expect(toUserPart(listed)).toBe(user);
  expect(parseUri(`sip:${user}@h`)).toMatchObject({ user });
});

describe('comparison', () => {
  it.each([
    ['sip:%61na@Quilt.example;transport=TCP', 'sip:ana@qUILT.example;Transport=tcp'],
    ['sip:dan@quilt.example', 'sip:dan@quilt.example;newparam=5'],
    ['sip:dan@quilt.example;security=on', 'sip:dan@quilt.example;newparam=5'],
    [
      'sip:q.example;transport=tcp;method=REGISTER?to=sip:bo%40q.example',
      'sip:q.example;method=REGISTER;transport=tcp?to=sip:bo%40q.example',
    ],
    ['sip:ana@q.example?subject=x%20y&priority=urgent', 'sip:ana@q.example?priority=urgent&subject=x%20y'],
  ])('%s = %s', (one, other) => {
    expect([isSameUri(uriOf(one), uriOf(other)), isSameUri(uriOf(other), uriOf(one))]).toEqual([true, true]);
  });

  it.each([
    ['SIP:ANA@q.example', 'sip:ana@q.example'],
    ['sip:bo@q.example', 'sip:bo@q.example:5060'],
    ['sip:bo@q.example', 'sip:bo@q.example;transport=udp'],
    ['sip:bo@q.example', 'sips:bo@q.example'],
    ['sip:bo@q.example', 'sip:q.example'],
    ['sip:bo@q.example', 'sip:bo:x@q.example'],
    ['sip:dan@q.example', 'sip:dan@q.example?subject=x'],
    ['sip:dan@q.example;security=on', 'sip:dan@q.example;security=off'],
    ['sip:dan@q.example;maddr=1.2.3.4', 'sip:dan@q.example'],
    ['sip:dan@q.example;user=phone', 'sip:dan@q.example'],
    ['sip:a%3bb@q.example', 'sip:a;b@q.example'],
    ['sip:911@q.example', 'tel:911'],
    ['tel:911', 'tel:911;ext=1'],
    ['urn:a', 'urn:A'],
  ])('%s is not %s', (one, other) => {
    expect([isSameUri(uriOf(one), uriOf(other)), isSameUri(uriOf(other), uriOf(one))]).toEqual([false, false]);
  });
});

it.each([
  ['sip:u@10.0.0.7', { host: '10.0.0.7', port: 5060, transport: 'udp' }],
  ['sip:10.0.0.7:5080;transport=tcp', { host: '10.0.0.7', port: 5080, transport: 'tcp' }],
  ['sip:10.0.0.7;transport=tls', { host: '10.0.0.7', port: 5061, transport: 'tls' }],
  ['sips:10.0.0.7', { host: '10.0.0.7', port: 5061, transport: 'tls' }],
  ['sips:10.0.0.7;transport=tcp', { host: '10.0.0.7', port: 5061, transport: 'tls' }],
  ['sip:h.example;maddr=[2001:db8::7]', { host: '2001:db8::7', port: 5060, transport: 'udp' }],
  ['sip:10.0.0.7;transport=ws', 'unsupported transport: ws'],
])('%s resolves to %j', (text, expected) => {
  expect(destinationOf(text, 'udp')).toEqual(expected);
});

describe('addresses', () => {
  it.each([
    ['sip:a@b;tag=1', '', 'sip:a@b', [['tag', '1']]],
    [
      '<sip:a@b;lr?x=y,z>;TAG=1;p="a;b\\"c"',
      '',
      'sip:a@b;lr?x=y,z',
      [
        ['tag', '1'],
        ['p', '"a;b\\"c"'],
      ],
    ],
    ['"A, \\"<b>\\"" <sip:a@b> ; x', 'A, "<b>"', 'sip:a@b', [['x', null]]],
    ['Zoë der Große <sip:a@b>', 'Zoë der Große', 'sip:a@b', []],
    ['two words<tel:911>', 'two words', 'tel:911', []],
  ])('%s', (text, displayName, uri, parameters) => {
    const address = parseAddress(text);
    expect(address).toEqual({ displayName, uri, parameters: new Map(parameters as Array<[string, string | null]>) });
    if (address !== null) expect(parseAddress(formatAddress(address))).toEqual(address);
  });

  it.each([
    ['', '<>', 'sip', '<sip:>', 'a@b', '"open <sip:a@b>', '"a" sip:a@b', '"a" x <sip:a@b>', '<sip:a@b', '<sip:a@b> x'],
    [
      '< sip:a@b>',
      '<sip:a b>',
      'a,b <sip:a@b>',
      'sip:a@b?x=y',
      'sip:a,b@c',
      '<sip:a@b>;',
      '<sip:a@b>;;x',
      '<sip:a@b>;=x',
      '<sip:a@b>;t=',
      '<<sip:a@b>>',
    ],
    ['sip:a@b, sip:c@d', '<sip:a@b>, <sip:c@d>', '<sip:a@b>;x="y', 'sip:a@b;x, y'],
  ])('reject %j ...', (...texts) => {
    expect(texts.filter((text) => parseAddress(text) !== null)).toEqual([]);
  });

  it('can have their tag replaced', () => {
    const address = parseAddress('A <sip:a@b>;tag=1;x');
    expect(address === null ? null : formatAddress({ ...address, parameters: new Map(address.parameters).set('tag', '2') })).toBe(
      '"A" <sip:a@b>;tag=2;x',
    );
  });
});

describe('routes', () => {
  it('follow Record-Route order for a server, and the reverse for a client', () => {
    const text = inviteOk.replace('<sip:edge.example;lr>', '<sip:p1;lr>, "x, y" <sip:p2;lr>\r\nRecord-Route: <sip:p3;lr>');
    const result = parseSip(sipBytes(text));
    if (!result.ok) throw new Error(result.failure.detail);
    const forward = ['<sip:p1;lr>', '"x, y" <sip:p2;lr>', '<sip:p3;lr>'];
    expect(routeSetOf(result.message, 'server')).toEqual(forward);
    expect(routeSetOf(result.message, 'client')).toEqual(forward.toReversed());
  });

  it.each([
    ['none', [], { requestUri: 'sip:t@h', routes: [], nextHop: 'sip:t@h' }],
    [
      'loose',
      ['<sip:p1:5070;lr>', '<sip:p2;lr>'],
      { requestUri: 'sip:t@h', routes: ['<sip:p1:5070;lr>', '<sip:p2;lr>'], nextHop: 'sip:p1:5070;lr' },
    ],
    [
      'strict',
      ['<sip:p1;method=INVITE;x?a=b>', '<sip:p2;lr>'],
      { requestUri: 'sip:p1;x', routes: ['<sip:p2;lr>', '<sip:t@h>'], nextHop: 'sip:p1;method=INVITE;x?a=b' },
    ],
  ])('%s', (_kind, routeSet, routed) => {
    expect(routedTarget('sip:t@h', routeSet)).toEqual(routed);
  });
});
