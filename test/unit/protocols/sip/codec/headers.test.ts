// Tests structured header values (lists, contacts, session timers and reliable provisional responses), and the requests
// that a server rejects beyond the torture cases.

import { describe, expect, it } from 'vitest';
import { formatAddress } from '../../../../../node/protocols/sip/codec/address.ts';
import {
  addressHeader,
  contactsOf,
  formatRAck,
  formatSessionExpires,
  headerValues,
  numberHeader,
  parseMediaType,
  parseMinSe,
  parseRAck,
  parseSessionExpires,
  parseSipRetryAfter,
  tokenList,
} from '../../../../../node/protocols/sip/codec/headers.ts';
import type { SipRequest } from '../../../../../node/protocols/sip/codec/message.ts';
import { parseSip } from '../../../../../node/protocols/sip/codec/parse.ts';
import { requestProblem, type ServerCapabilities } from '../../../../../node/protocols/sip/codec/request-check.ts';
import { register, sipBytes, sipText } from '../../../../support/sip/sip-samples.ts';

/** Builds an OPTIONS request, or another method, with these headers. */
function request(lines: readonly string[], { method = 'OPTIONS', uri = 'sip:a@b.example', body = '' } = {}): SipRequest {
  const head = ['Via: SIP/2.0/UDP h;branch=z9hG4bK1', 'From: <sip:c@d>;tag=1', 'To: <sip:a@b>', 'Call-ID: 1', `CSeq: 1 ${method}`];
  const result = parseSip(sipBytes(sipText([`${method} ${uri} SIP/2.0`, ...head, ...lines], body)));
  if (!result.ok || result.message.kind !== 'request') throw new Error(JSON.stringify(result));
  return result.message;
}

describe('lists', () => {
  it('are split at commas outside quotes and brackets, across all header fields', () => {
    const message = request(['Route: <sip:a,b;lr>, "x, \\" y" <sip:c> ,,', 'X: 1', 'Route: <sip:d>;p="q,r", <sip:e']);
    expect(headerValues(message, 'route')).toEqual(['<sip:a,b;lr>', '"x, \\" y" <sip:c>', '<sip:d>;p="q,r"', '<sip:e']);
    expect(headerValues(message, 'path')).toEqual([]);
    expect(headerValues(request(['Route: a, "open, b']), 'route')).toEqual(['a', '"open, b']);
  });

  it('of tokens are sets, in which only methods are case-sensitive', () => {
    const message = request(['k: 100REL, Timer', 'Allow: INVITE, ack', 'Allow:']);
    expect([...tokenList(message, 'supported')]).toEqual(['100rel', 'timer']);
    expect([...tokenList(message, 'allow')]).toEqual(['INVITE', 'ack']);
  });
});

it('numbers and addresses: absent, malformed or valid', () => {
  const message = request(['Expires: 0060', 'Max-Forwards: 300', 'RSeq: -1', 'Refer-To: "x" <sip:r@s>', 'Reply-To: x']);
  expect(['expires', 'rseq', 'min-expires'].map((name) => numberHeader(message, name))).toEqual([60, null, undefined]);
  expect(numberHeader(message, 'max-forwards', 255)).toBeNull();
  expect(addressHeader(message, 'refer-to')?.uri).toBe('sip:r@s');
  expect([addressHeader(message, 'reply-to'), addressHeader(message, 'referred-by')]).toEqual([null, undefined]);
});

describe('contacts', () => {
  const contacts = (...lines: string[]) => contactsOf(request(lines));

  it('have expiry and preference', () => {
    expect(contacts('m: <sip:a@b>;expires=60;q=0.5, <sip:c@d>', 'Contact: sip:e@f;q=2;expires=soon')).toMatchObject([
      { uri: 'sip:a@b', expiresSeconds: 60, q: 0.5 },
      { uri: 'sip:c@d', expiresSeconds: undefined, q: 1 },
      { uri: 'sip:e@f', expiresSeconds: undefined, q: 1 },
    ]);
    expect(contacts()).toEqual([]);
  });

  it('may be a wildcard only if it is the sole value', () => {
    expect(contacts('Contact: *')).toBe('*');
    expect(contacts('Contact: *, <sip:a@b>')).toBeNull();
    expect(contacts('Contact: <sip:a@b')).toBeNull();
  });

  it('are formatted', () => {
    const parameters = new Map([
      ['q', '0.5'],
      ['expires', '300'],
    ]);
    expect(formatAddress({ displayName: 'A "B"', uri: 'sip:a@b;ob', parameters })).toBe('"A \\"B\\"" <sip:a@b;ob>;q=0.5;expires=300');
  });
});

describe('values', () => {
  it.each([
    [parseRAck, '776656 1 INVITE', { rseq: 776_656, cseq: 1, method: 'INVITE' }],
    [parseRAck, '1  2\tINVITE', { rseq: 1, cseq: 2, method: 'INVITE' }],
    [parseRAck, '1 INVITE', null],
    [parseRAck, '1 2 IN(VITE', null],
    [parseRAck, '4294967296 2 INVITE', null],
    [parseRAck, '1 2 INVITE x', null],
    [parseSessionExpires, '1800 ; refresher=UAS;x', { seconds: 1800, refresher: 'uas' }],
    [parseSessionExpires, '90;refresher=me', { seconds: 90, refresher: null }],
    [parseSessionExpires, '90 x', null],
    [parseSessionExpires, '-90', null],
    [parseMinSe, '90;x', 90],
    [parseMinSe, '', null],
    [parseSipRetryAfter, '120 (in (a meeting);duration=60', null],
    [parseSipRetryAfter, '120 (in a meeting) ;duration=60', 120],
    [parseSipRetryAfter, '5', 5],
    [parseSipRetryAfter, 'Fri, 1 Jan', null],
    [parseMediaType, 'Application / SDP ;charset=utf-8', { type: 'application/sdp', parameters: new Map([['charset', 'utf-8']]) }],
    [parseMediaType, 'application', null],
    [parseMediaType, 'a/b/c', null],
    [parseMediaType, '/b', null],
    [parseMediaType, 'a/b;', null],
  ] as ReadonlyArray<readonly [(text: string) => unknown, string, unknown]>)('%o of %j', (parse, text, value) => {
    expect(parse(text)).toEqual(value);
  });

  it('are formatted in the syntax that is parsed', () => {
    expect(formatRAck({ rseq: 1, cseq: 2, method: 'INVITE' })).toBe('1 2 INVITE');
    expect(formatSessionExpires({ seconds: 90, refresher: 'uac' })).toBe('90;refresher=uac');
    expect(formatSessionExpires({ seconds: 90, refresher: null })).toBe('90');
  });
});

describe('request validation', () => {
  const capabilities: ServerCapabilities = {
    role: 'endpoint',
    methods: ['INVITE', 'OPTIONS', 'CANCEL', 'REGISTER', 'INFO'],
    extensions: ['timer'],
    contentTypes: ['application/sdp'],
    schemes: ['sip'],
  };
  const problem = (lines: readonly string[], options = {}, overrides: Partial<ServerCapabilities> = {}) =>
    requestProblem(request(lines, options), { ...capabilities, ...overrides });
  const sdp = { method: 'INVITE', body: 'v=0\r\n' };
  const type = 'Content-Type: application/sdp';

  it.each([
    ['accepts a plain request', [], {}, undefined],
    ['rejects a malformed Request-URI', [], { uri: 'sip:a@b:x' }, 400],
    ['rejects a malformed Contact URI', ['Contact: <sip:a@b;>'], {}, 400],
    ['rejects a wildcard Contact outside REGISTER', ['Contact: *'], {}, 400],
    ['accepts a wildcard Contact in REGISTER', ['Contact: *'], { method: 'REGISTER' }, undefined],
    ['rejects an unsupported method', [], { method: 'BYE' }, 405],
    ['rejects an unknown method', [], { method: 'bye' }, 501],
    ['rejects an unsupported scheme', [], { uri: 'sips:a@b' }, 416],
    ['rejects an unsupported extension', ['Require: timer, x'], {}, 420],
    ['accepts a supported extension', ['Require: Timer'], {}, undefined],
    ['ignores Proxy-Require', ['Proxy-Require: x'], {}, undefined],
    ['ignores Require in a CANCEL', ['Require: x'], { method: 'CANCEL' }, undefined],
    ['never rejects an ACK', ['Require: x', 'Contact: *'], { method: 'ACK' }, undefined],
    ['rejects a body without a type', [], sdp, 400],
    ['rejects a body with a malformed type', ['Content-Type: sdp'], sdp, 400],
    ['rejects a body of an unsupported type', ['Content-Type: text/plain'], sdp, 415],
    ['rejects an encoded body', [type, 'Content-Encoding: gzip'], sdp, 415],
    ['accepts an optional body of any type', ['Content-Type: x/y', 'Content-Disposition: session;handling=optional'], sdp, undefined],
    ['accepts a supported body', ['c: Application/SDP', 'e: identity'], sdp, undefined],
    ['rejects an Accept without SDP', ['Accept: text/plain;q=1', type], sdp, 406],
    ['rejects an empty Accept', ['Accept:', type], sdp, 406],
    ['accepts a wildcard Accept', ['Accept: text/plain, */*', type], sdp, undefined],
    ['ignores Accept in OPTIONS', ['Accept: text/plain'], {}, undefined],
  ] as const)('%s', (_title, lines, options, status) => {
    expect(problem(lines, options)?.status).toBe(status);
  });

  it('checks syntax first', () => {
    expect(problem(['Require: x', 'Contact: <'], { method: 'BYE' })).toMatchObject({ status: 400, reason: 'Bad Contact' });
  });

  it('accepts the sample REGISTER', () => {
    const result = parseSip(sipBytes(register));
    expect(
      result.ok && result.message.kind === 'request' && requestProblem(result.message, { ...capabilities, role: 'registrar' }),
    ).toBeNull();
  });
});
