// Property tests for SIP. Messages survive a round trip, and a stream gives the same messages however it is chunked.
// For thousands of mutated messages, nothing throws, results are limited in size, a response can be built whenever the
// parser allows one, and stream and datagram parsing agree.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../node/base/rng.ts';
import { formatAddress, parseAddress } from '../../node/protocols/sip/codec/address.ts';
import {
  digestAlgorithms,
  escapeQuoted,
  formatCredentials,
  nextNonceOf,
  parseChallenge,
} from '../../node/protocols/sip/codec/digest-text.ts';
import { createSipFramer } from '../../node/protocols/sip/codec/framing.ts';
import { HEADERS_MAX } from '../../node/protocols/sip/codec/head.ts';
import {
  contactsOf,
  headerValues,
  parseMediaType,
  parseRAck,
  parseSessionExpires,
  parseSipRetryAfter,
} from '../../node/protocols/sip/codec/headers.ts';
import { headerOf, type SipMessage, type SipParseResult } from '../../node/protocols/sip/codec/message.ts';
import { parseSip } from '../../node/protocols/sip/codec/parse.ts';
import { requestProblem, type ServerCapabilities } from '../../node/protocols/sip/codec/request-check.ts';
import { routedTarget, routeSetOf } from '../../node/protocols/sip/codec/route.ts';
import { escapedUser, formatUri, parseUri, type SipUri, unescaped } from '../../node/protocols/sip/codec/uri.ts';
import { isSameUri } from '../../node/protocols/sip/codec/uri-compare.ts';
import { isMisrouted, parseVia, responseTarget, viaParametersOf } from '../../node/protocols/sip/codec/via.ts';
import { viaText, writeRequest, writeResponse } from '../../node/protocols/sip/codec/write.ts';
import { destinationOf } from '../../node/protocols/sip/transport/destinations.ts';
import { fc } from '../support/fast-check.ts';
import { scaledCases, seedOr } from '../support/seeds.ts';
import { formatChallenge, isAuthorized, parseCredentials } from '../support/sip/digest-server.ts';
import { mutated } from '../support/sip/sip-mutations.ts';
import { sipBytes, sipSamples, sipText } from '../support/sip/sip-samples.ts';
import { invalidCases } from '../support/sip/torture/invalid.ts';
import { semanticCases } from '../support/sip/torture/semantics.ts';
import { validCases } from '../support/sip/torture/valid.ts';

const token = fc.stringMatching(/^[A-Za-z0-9.!%*_+`'~-]{1,12}$/);
/** A single line without surrounding whitespace, as header values are stored. */
const line = fc.string({ unit: 'binary', maxLength: 40 }).map((text) => text.replace(/[\r\n]/g, '').replace(/^[ \t]+|[ \t]+$/g, ''));
const host = fc.oneof(fc.constantFrom('a.example', '192.0.2.1', '2001:db8::1', 'under_score'), fc.stringMatching(/^[a-z0-9]{1,20}$/));
const port = fc.integer({ min: 1, max: 65_535 });

const parameters = (value: fc.Arbitrary<string | null>) =>
  fc
    .dictionary(
      token.map((name) => name.toLowerCase()),
      value,
      { maxKeys: 3 },
    )
    .map((record) => new Map(Object.entries(record)));
/** The characters that an unquoted parameter value may contain in both headers and URIs. */
const word = fc.stringMatching(/^[A-Za-z0-9._~!*'-]{1,10}$/);

const sipUri: fc.Arbitrary<SipUri> = fc.record({
  kind: fc.constant('sip' as const),
  scheme: fc.constantFrom('sip' as const, 'sips' as const),
  user: fc.option(fc.string({ unit: 'grapheme', minLength: 1, maxLength: 10 }).map(escapedUser)),
  password: fc.constant(null),
  host,
  port: fc.option(port),
  parameters: fc
    .dictionary(fc.stringMatching(/^[a-z0-9._~!*'-]{1,10}$/), fc.option(word), { maxKeys: 3 })
    .map((record) => new Map(Object.entries(record))),
  headers: fc.array(fc.tuple(word, word), { maxLength: 2 }),
});

describe('round trips', () => {
  it('requests', async () => {
    const parts = fc.record({
      method: token,
      uri: sipUri.map(formatUri),
      via: fc.tuple(fc.constantFrom('UDP', 'TCP', 'TLS'), host, port, token).map((via) => viaText(...via)),
      from: fc.tuple(sipUri, token).map(([uri, tag]) => `<${formatUri(uri)}>;tag=${tag}`),
      to: sipUri.map((uri) => `<${formatUri(uri)}>`),
      callId: line.filter((text) => text !== ''),
      cseq: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
      headers: fc.array(fc.record({ name: token.map((name) => `x-${name.toLowerCase()}`), value: line }), { maxLength: 4 }),
      body: fc.uint8Array({ maxLength: 50 }),
    });
    await fc.assert(
      fc.property(parts, (original) => {
        const result = parseSip(writeRequest(original));
        if (!result.ok || result.message.kind !== 'request') throw new Error(JSON.stringify(result));
        const { message } = result;
        const { method, uri, callId, cseq } = message;
        expect({ method, uri, callId, cseq }).toEqual({
          method: original.method,
          uri: original.uri,
          callId: original.callId,
          cseq: original.cseq,
        });
        expect(message.cseqMethod).toBe(original.method);
        expect(message.via.text).toBe(original.via);
        expect(headerValues(message, 'via')).toEqual([original.via]);
        expect([headerOf(message, 'from'), headerOf(message, 'to')]).toEqual([original.from, original.to]);
        expect(message.headers.filter(({ name }) => name.startsWith('x-'))).toEqual(original.headers);
        expect([...message.body]).toEqual([...original.body]);
      }),
    );
  });

  it('URIs and addresses', async () => {
    await fc.assert(
      fc.property(sipUri, line, parameters(fc.option(word)), (uri, displayName, headerParameters) => {
        const text = formatUri(uri);
        const read = parseUri(text);
        expect(read).toEqual(uri);
        expect(read !== null && isSameUri(uri, read)).toBe(true);
        const address = { displayName, uri: text, parameters: headerParameters };
        expect(parseAddress(formatAddress(address))).toEqual(address);
      }),
    );
  });

  it('user parts with any text', async () => {
    await fc.assert(fc.property(fc.string({ unit: 'grapheme' }), (text) => void expect(unescaped(escapedUser(text))).toBe(text)));
  });

  it('digest challenges and credentials', async () => {
    const quotable = fc.string({ unit: 'grapheme', maxLength: 20 }).map(escapeQuoted);
    const common = { realm: quotable, nonce: quotable, opaque: fc.option(quotable), algorithm: fc.constantFrom(...digestAlgorithms) };
    const qop = fc.constantFrom('auth' as const, 'auth-int' as const);
    const challenge = fc.record({ ...common, qop: fc.uniqueArray(qop), isStale: fc.boolean() });
    await fc.assert(fc.property(challenge, (original) => void expect(parseChallenge(formatChallenge(original))).toEqual(original)));
    const response = fc.stringMatching(/^[0-9a-f]{32}$/);
    const old = fc.record({
      ...common,
      username: quotable,
      uri: quotable,
      response,
      qop: fc.constant(null),
      nc: fc.constant(0),
      cnonce: quotable,
    });
    const cnonce = quotable.filter((text) => text !== '');
    const nc = fc.integer({ min: 0, max: 2 ** 32 - 1 });
    const counted = fc.record({ ...common, username: quotable, uri: quotable, response, qop, nc, cnonce });
    await fc.assert(
      fc.property(fc.oneof(old, counted), (original) => void expect(parseCredentials(formatCredentials(original))).toEqual(original)),
    );
  });

  it('streams in any chunks', async () => {
    const text = sipSamples.join('\r\n\r\n');
    const unchunked = parseStream(sipBytes(text), [text.length]);
    expect(unchunked.received).toHaveLength(sipSamples.length);
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 400 }), { minLength: 1, maxLength: 20 }), (sizes) => {
        expect(parseStream(sipBytes(text), sizes)).toEqual(unchunked);
      }),
    );
  });
});

function parseStream(bytes: Buffer, sizes: readonly number[]): { received: string[]; pendingBytes: number } {
  const received: string[] = [];
  const framer = createSipFramer({
    onMessage: ({ callId, cseqMethod, body }) => received.push(`${callId} ${cseqMethod} ${body.length}`),
    onFailure: ({ kind, detail }, isDead) => received.push(`${kind} ${detail} ${isDead}`),
  });
  let at = 0;
  for (let turn = 0; at < bytes.length; turn++) {
    const size = sizes[turn % sizes.length] as number;
    framer.push(Buffer.from(bytes.subarray(at, at + size)));
    at += size;
  }
  return { received, pendingBytes: framer.pendingBytes() };
}

const authorized = sipText([
  'REGISTER sip:quilt.example SIP/2.0',
  'Via: SIP/2.0/UDP 192.0.2.1;branch=z9hG4bK9;rport',
  'From: <sip:nora@quilt.example>;tag=r1',
  'To: <sip:nora@quilt.example>',
  'Call-ID: auth',
  'CSeq: 18 REGISTER',
  'Contact: *',
  'Authorization: Digest username="nora", realm="quilt.example", nonce="n-81", uri="sip:quilt.example", algorithm=SHA-256, ' +
    `response="${'0123456789abcdef'.repeat(4)}", qop=auth, nc=00000001, cnonce="c"`,
  'Authentication-Info: nextnonce="n", rspauth="0123", qop=auth',
  'RAck: 1 2 INVITE',
  'Retry-After: 120 (later);duration=10',
  'Warning: 399 a "b"',
]);

const corpus = [...validCases, ...invalidCases, ...semanticCases]
  .map(({ bytes }) => bytes)
  .concat([...sipSamples, authorized].map(sipBytes));

const capabilities: readonly ServerCapabilities[] = (['endpoint', 'registrar'] as const).map((role) => ({
  role,
  methods: ['INVITE', 'ACK', 'BYE', 'OPTIONS', 'REGISTER'],
  extensions: ['timer'],
  contentTypes: ['application/sdp'],
  schemes: ['sip', 'sips', 'tel'],
}));

/** Calls every accessor and parser on a message and its values. None may throw. */
function callAllParsers(message: SipMessage): void {
  for (const { name, value } of message.headers) {
    for (const one of headerValues(message, name)) {
      const address = parseAddress(one);
      const uri = parseUri(address?.uri ?? one);
      if (uri !== null) isSameUri(uri, uri);
      destinationOf(one, 'udp');
      if (uri?.kind === 'sip') unescaped(uri.user ?? '');
    }
    for (const parse of [parseVia, parseChallenge, nextNonceOf, parseRAck, parseSessionExpires]) parse(value);
    for (const parse of [parseSipRetryAfter, parseMediaType]) parse(value);
    const credentials = parseCredentials(value);
    if (credentials !== null) isAuthorized(credentials, 'key', 'INVITE', message.body);
  }
  contactsOf(message);
  routedTarget('sip:a@b', routeSetOf(message, 'client'));
  viaParametersOf(message.via);
  responseTarget(message.via, { host: '10.0.0.1', port: 9 });
}

/** Describes what is wrong with the handling of these bytes, or returns null. */
function problemOf(bytes: Buffer, result: SipParseResult): string | null {
  if (!result.ok) {
    const { detail, responseStatus, partial } = result.failure;
    if (detail.length > 500) return `detail of ${detail.length}`;
    if ((responseStatus === null) !== (partial === null)) return `answer ${responseStatus} with partial ${partial}`;
  }
  const message = result.ok ? result.message : result.failure.partial;
  if (message === null) return null;
  if (message.headers.length > HEADERS_MAX || message.body.length > bytes.length) return 'more data than was received';
  if (message.headers.some(({ value }) => /[\r\n]/.test(value))) return 'a line ending in a value';
  callAllParsers(message);
  if (message.kind === 'response') {
    isMisrouted(message);
    return message.status >= 100 && message.status <= 699 ? null : `status ${message.status}`;
  }
  for (const server of capabilities) requestProblem(message, server);
  const response = parseSip(writeResponse(message, { status: 400, toTag: 't', receivedHost: '203.0.113.200', rport: 4000 }));
  if (!result.ok) return null;
  if (!response.ok) return `the response is ${response.failure.kind} ${response.failure.detail}`;
  const { callId, cseq, fromTag, toTag, via } = response.message;
  const isSame = callId === message.callId && cseq === message.cseq && fromTag === message.fromTag && via.branch === message.via.branch;
  return isSame && toTag === (message.toTag || 't') ? null : 'the response belongs to another request';
}

/** The first message of a stream must equal that of the datagram, if it has the Content-Length that streams require. */
function disagreement(bytes: Buffer, result: SipParseResult): string | null {
  const unchunked = parseStream(bytes, [bytes.length]);
  const chunked = parseStream(bytes, [97]);
  if (JSON.stringify(unchunked) !== JSON.stringify(chunked))
    return `whole ${JSON.stringify(unchunked)}, in chunks ${JSON.stringify(chunked)}`;
  if (!result.ok || headerOf(result.message, 'content-length') === undefined) return null;
  const { callId, cseqMethod, body } = result.message;
  return unchunked.received[0] === `${callId} ${cseqMethod} ${body.length}` ? null : `stream ${unchunked.received[0]}`;
}

it('handles mutated messages', () => {
  const seed = seedOr(4475);
  const turns = scaledCases(20_000);
  const rng = createRng(seed);
  const kinds = new Map<string, number>();
  const problems: string[] = [];
  for (let turn = 0; turn < turns && problems.length < 5; turn++) {
    const bytes = mutated(rng, corpus);
    try {
      const result = parseSip(bytes);
      const kind = result.ok ? result.message.kind : result.failure.kind;
      kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
      const found = problemOf(bytes, result) ?? disagreement(bytes, result);
      if (found !== null) problems.push(`seed ${seed}, turn ${turn}: ${found}: ${JSON.stringify(bytes.toString('latin1'))}`);
    } catch (error) {
      problems.push(`seed ${seed}, turn ${turn}: ${(error as Error).stack}: ${JSON.stringify(bytes.toString('latin1'))}`);
    }
  }
  expect(problems).toEqual([]);
  // The mutations reach every kind of failure except 'too-large', for which no header section here is large enough.
  const reached = [
    'address',
    'content-length',
    'cseq',
    'duplicate-header',
    'garbage',
    'header',
    'missing-header',
    'request',
    'response',
    'start-line',
  ];
  expect([...kinds.keys()].sort()).toEqual([...reached, 'uri', 'version', 'via'].sort());
});
