// Property tests for the HTTP/1.1 response parser. Any chunking of the same bytes yields the same responses, malformed
// input yields an error message instead of an exception, and the results match those of Node's parser.

import { once } from 'node:events';
import { request, type Server } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fieldsOf, HEAD_BYTES_MAX, ResponseParser, requestHead } from '../../node/protocols/http/codec/http1.ts';
import { cases, fc } from '../support/fast-check.ts';

interface ParsedResponse {
  readonly status: number;
  readonly fields: Record<string, string | string[]>;
  body: string;
  isKept: boolean | null;
}

/** Feeds the bytes in chunks as responses to GET (or the given method), then closes the connection. */
function parseChunks(
  bytes: Buffer,
  sizes: readonly number[],
  { method = 'GET', answers = 1 } = {},
): { parsedResponses: ParsedResponse[]; problem: string | null } {
  const parsedResponses: ParsedResponse[] = [];
  const parser = new ResponseParser({
    onHead: (status, fields) => void parsedResponses.push({ status, fields: fieldsOf(fields.text), body: '', isKept: null }),
    onData: (data) => {
      (parsedResponses.at(-1) as ParsedResponse).body += data.toString('latin1');
    },
    onComplete(isKept) {
      (parsedResponses.at(-1) as ParsedResponse).isKept = isKept;
      if (parsedResponses.length < answers) parser.expect(method);
    },
  });
  parser.expect(method);
  let from = 0;
  for (let chunkIndex = 0; from < bytes.length; chunkIndex++) {
    const size = sizes[chunkIndex % sizes.length] as number;
    // The buffer is overwritten after each call, as a socket's is.
    const chunk = Buffer.from(bytes.subarray(from, from + size));
    const problem = parser.feed(chunk);
    chunk.fill(0);
    if (problem !== null) return { parsedResponses, problem };
    from += size;
  }
  return { parsedResponses, problem: parser.finish() };
}

const parseWhole = (text: string, options = {}) => parseChunks(Buffer.from(text, 'latin1'), [Number.MAX_SAFE_INTEGER], options);

describe('responses', () => {
  it('tells apart heads of the same length on different connections', () => {
    const parse = (status: number, tag: string) => parseWhole(`HTTP/1.1 ${status} \r\netag: ${tag}\r\n\r\n`).parsedResponses[0];
    expect([parse(200, 'a'), parse(200, 'b'), parse(404, 'b'), parse(200, 'a')]).toMatchObject([
      { status: 200, fields: { etag: 'a' } },
      { status: 200, fields: { etag: 'b' } },
      { status: 404, fields: { etag: 'b' } },
      { status: 200, fields: { etag: 'a' } },
    ]);
  });

  it.each([
    ['a content-length', 'HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello', 200, 'hello', true],
    ['no body', 'HTTP/1.1 204 \r\n\r\n', 204, '', true],
    ['a status that forbids a body', 'HTTP/1.1 304 Not Modified\r\netag: "1"\r\n\r\n', 304, '', true],
    ['bare line feeds', 'HTTP/1.1 200 OK\ncontent-length: 8\n\n1\r\n\r\n234', 200, '1\r\n\r\n234', true],
    [
      'a long trailer',
      `HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n0\r\nserver-timing: ${'x'.repeat(5000)}\r\n\r\n`,
      200,
      '',
      true,
    ],
    ['no reason phrase', 'HTTP/1.1 200\r\ncontent-length: 0\r\n\r\n', 200, '', true],
    [
      'chunks',
      'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2;x=y\r\nde\r\n0\r\nTrailer: 1\r\n\r\n',
      200,
      'abcde',
      true,
    ],
    ['a body that ends with the connection', 'HTTP/1.1 200 OK\r\n\r\nrest', 200, 'rest', false],
    ['connection: close', 'HTTP/1.1 200 OK\r\nConnection: close\r\ncontent-length: 1\r\n\r\nx', 200, 'x', false],
    ['HTTP/1.0', 'HTTP/1.0 200 OK\r\ncontent-length: 1\r\n\r\nx', 200, 'x', false],
    ['HTTP/1.0 and keep-alive', 'HTTP/1.0 200 OK\r\nconnection: keep-alive\r\ncontent-length: 1\r\n\r\nx', 200, 'x', true],
    [
      'a preceding informational response',
      'HTTP/1.1 103 Early\r\nlink: x\r\n\r\nHTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\nx',
      200,
      'x',
      true,
    ],
    [
      'both chunked encoding and a content-length',
      'HTTP/1.1 200 OK\r\ncontent-length: 99\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n',
      200,
      '',
      true,
    ],
  ])('are parsed with %s', (_name, text, status, body, isKept) => {
    const { parsedResponses, problem } = parseWhole(text);
    expect(problem).toBeNull();
    expect(parsedResponses).toMatchObject([{ status, body, isKept }]);
  });

  it('to HEAD have no body regardless of content-length', () => {
    expect(parseWhole('HTTP/1.1 200 OK\r\ncontent-length: 500\r\n\r\n', { method: 'HEAD' })).toMatchObject({
      parsedResponses: [{ body: '', isKept: true }],
      problem: null,
    });
  });

  it('keep repeated header fields', () => {
    const [response] = parseWhole(
      'HTTP/1.1 200 OK\r\nSet-Cookie: a=1\r\nset-cookie: b=2\r\nVary: x\r\nvary:  y \r\n__proto__: z\r\ncontent-length: 0\r\n\r\n',
    ).parsedResponses;
    expect(response?.fields['set-cookie']).toEqual(['a=1', 'b=2']);
    expect(response?.fields.vary).toBe('x, y');
  });

  it.each([
    ['UTF-8', '/caf\u00c3\u00a9', '/caf\u00e9'],
    ['Latin-1', '/caf\u00e9', '/caf\u00e9'],
  ])('have header fields in %s', (_name, bytes, text) => {
    expect(parseWhole(`HTTP/1.1 302 Found\r\nlocation: ${bytes}\r\ncontent-length: 0\r\n\r\n`).parsedResponses[0]?.fields.location).toBe(
      text,
    );
  });

  it.each([
    ['garbage', 'what is this\r\n\r\n', /not an HTTP\/1 response/],
    ['unterminated garbage', 'SSH-2.0-OpenSSH', /not an HTTP\/1 response/],
    ['another protocol', 'HTTP/2 200\r\n\r\n', /not an HTTP\/1 response/],
    ['an invalid content-length', 'HTTP/1.1 200 OK\r\ncontent-length: 5x\r\n\r\n', /content-length/],
    ['an invalid chunk size', 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nzz\r\n', /chunk size/],
    ['a chunk longer than declared', 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\nabc\r\n', /longer/],
    ['a truncated body', 'HTTP/1.1 200 OK\r\ncontent-length: 50\r\n\r\nhalf', /before the response was complete/],
    ['empty input', '', /before the response was complete/],
    ['an unrequested response', 'HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\nxHTTP/1.1 200 OK\r\n', /unexpected bytes/],
    ['an upgrade', 'HTTP/1.1 101 Switching\r\n\r\n', /upgrade/],
    ['an oversized head', `HTTP/1.1 200 OK\r\n${'a: b\r\n'.repeat(HEAD_BYTES_MAX / 6)}`, /head larger than/],
    ['an oversized chunk line', `HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n${'0'.repeat(3000)}`, /chunk line/],
  ])('are rejected for %s', (_name, text, problem) => expect(parseWhole(text).problem).toMatch(problem));
});

/** Generates well-formed responses together with the expected parse result. */
const response = fc
  .record({
    status: fc.constantFrom(200, 201, 404, 503),
    chunks: fc.array(fc.string({ minLength: 1, maxLength: 40, unit: 'grapheme-ascii' }), { maxLength: 5 }),
    isChunked: fc.boolean(),
    field: fc.stringMatching(/^[!-9;-~]{0,20}$/),
  })
  .map(({ status, chunks, isChunked, field }) => {
    const body = chunks.join('');
    const coded = chunks.map((chunk) => `${chunk.length.toString(16)}\r\n${chunk}\r\n`).join('');
    const framing = isChunked ? `Transfer-Encoding: chunked\r\n\r\n${coded}0\r\n\r\n` : `Content-Length: ${body.length}\r\n\r\n${body}`;
    return { text: `HTTP/1.1 ${status} Words\r\nX-Field: ${field}\r\n${framing}`, status, body, field };
  });
const sizes = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1, maxLength: 10 });

describe('properties', () => {
  it('parses the same responses for any chunking', async () => {
    await fc.assert(
      fc.property(fc.array(response, { minLength: 1, maxLength: 4 }), sizes, (answers, cuts) => {
        const bytes = Buffer.from(answers.map(({ text }) => text).join(''), 'latin1');
        const { parsedResponses, problem } = parseChunks(bytes, cuts, { answers: answers.length });
        expect(problem).toBeNull();
        expect(parsedResponses.map(({ status, body, fields }) => ({ status, body, field: fields['x-field'] }))).toEqual(
          answers.map(({ status, body, field }) => ({ status, body, field })),
        );
      }),
    );
  });

  it('never throws on arbitrary input', async () => {
    const fragments = fc.constantFrom(
      'HTTP/1.1 200 OK\r\n',
      'content-length: 3\r\n',
      'transfer-encoding: chunked\r\n',
      '\r\n',
      '3\r\nabc\r\n',
      '0\r\n\r\n',
      'HTTP/1.',
    );
    const bytes = fc
      .array(fc.oneof(fragments, fc.string({ unit: 'binary-ascii', maxLength: 8 })), { maxLength: 20 })
      .map((parts) => Buffer.from(parts.join(''), 'latin1'));
    await fc.assert(
      fc.property(bytes, sizes, (all, cuts) => void parseChunks(all, cuts)),
      cases(500),
    );
  });
});

describe("compared with Node's client", () => {
  let text = '';
  const server = createServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.end(Buffer.from(text, 'latin1'))),
  ) as unknown as Server;
  beforeAll(async () => {
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
  });
  afterAll(() => void server.close());

  it('parses the same response as Node', async () => {
    await fc.assert(
      fc.property(response, sizes, async (one, cuts) => {
        text = one.text;
        const call = request({ port: (server.address() as AddressInfo).port, host: '127.0.0.1', agent: false }).end();
        const [response] = (await once(call, 'response')) as [
          NodeJS.ReadableStream & { statusCode: number; headers: Record<string, string> },
        ];
        let body = '';
        for await (const chunk of response) body += (chunk as Buffer).toString('latin1');
        const { parsedResponses } = parseChunks(Buffer.from(text, 'latin1'), cuts);
        expect(parsedResponses[0]).toMatchObject({ status: response.statusCode, body, fields: { 'x-field': response.headers['x-field'] } });
      }),
      cases(40),
    );
  });
});

describe('request heads', () => {
  const head = (overrides: object): string | null =>
    requestHead({ method: 'GET', path: '/a?b', host: 'h:1', fields: [], bodyBytes: null, ...overrides });

  it('asks for keep-alive unless a field says otherwise', () => {
    expect(head({ keepAlive: true })).toBe('GET /a?b HTTP/1.1\r\nhost: h:1\r\nconnection: keep-alive\r\n\r\n');
    expect(head({ keepAlive: true, fields: ['connection', 'close'] })).toBe('GET /a?b HTTP/1.1\r\nconnection: close\r\nhost: h:1\r\n\r\n');
  });
  it.each([
    [{}, 'GET /a?b HTTP/1.1\r\nhost: h:1\r\n\r\n'],
    [{ fields: ['host', 'other', 'x', 'y'] }, 'GET /a?b HTTP/1.1\r\nhost: other\r\nx: y\r\n\r\n'],
    [{ method: 'POST', bodyBytes: 3, fields: ['content-length', '99'] }, 'POST /a?b HTTP/1.1\r\nhost: h:1\r\ncontent-length: 3\r\n\r\n'],
    [{ method: 'POST' }, 'POST /a?b HTTP/1.1\r\nhost: h:1\r\ncontent-length: 0\r\n\r\n'],
    [{ fields: ['x', 'a\r\nevil: 1'] }, null],
    [{ fields: ['x', '\u20ac'] }, 'GET /a?b HTTP/1.1\r\nx: \u00e2\u0082\u00ac\r\nhost: h:1\r\n\r\n'],
    [{ path: '/a b' }, null],
    [{ path: '/a\r\nx' }, null],
  ])('%j', (overrides, text) => expect(head(overrides)).toBe(text));
});
