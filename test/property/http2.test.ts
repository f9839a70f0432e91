// Property tests for the HTTP/2 client. Header fields survive HPACK compression, any chunking of the same bytes yields
// the same responses, and malformed input yields an error message instead of an exception.

import { describe, expect, it } from 'vitest';
import { Http2Client } from '../../node/protocols/http/codec/http2/client.ts';
import { FLAG, FRAME, frame, SETTING, settingsPayload, uint32 } from '../../node/protocols/http/codec/http2/frames.ts';
import { type HeaderField, HpackDecoder, HpackEncoder, type IndexingMode } from '../../node/protocols/http/codec/http2/hpack.ts';
import { cases, fc } from '../support/fast-check.ts';
import { SEED } from '../support/swarm/core-arbitraries.ts';

const RUN_OPTIONS = cases(100, SEED);
const name = fc.constantFrom('x-one', 'x-two', 'etag', 'accept', 'server', 'x-a-name-that-is-longer');
const value = fc.oneof(fc.constantFrom('', 'a', 'b', 'gzip, deflate'), fc.stringMatching(/^([!-~]([ -~]{0,60}[!-~])?)?$/));
const sizes = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1, maxLength: 10 });

const encodeBlock = (encoder: HpackEncoder, fields: readonly HeaderField[], modeOf: (name: string) => IndexingMode): Buffer =>
  Buffer.from(encoder.beginBlock() + fields.map((field) => encoder.encodeField(...field, modeOf(field[0]))).join(''), 'latin1');

describe('header compression', () => {
  const bytes = fc.oneof(
    value,
    fc.uint8Array({ maxLength: 200 }).map((all) => Buffer.from(all).toString('latin1')),
  );
  const block = fc.array(fc.tuple(name, bytes), { maxLength: 8 });
  const limits = fc.array(fc.constantFrom(0, 40, 100, 4096, 65_536), { maxLength: 3 });

  it('round-trips fields while the dynamic table changes and is resized', async () => {
    await fc.assert(
      fc.property(fc.array(fc.record({ block, limits }), { maxLength: 30 }), name, (turns, unindexedName) => {
        const [encoder, decoder] = [new HpackEncoder(), new HpackDecoder()];
        for (const { block: fields, limits: all } of turns) {
          for (const limit of all) encoder.setTableSizeLimit(limit);
          const written = encodeBlock(encoder, fields, (each) => (each === unindexedName ? 'not-indexed' : 'indexed'));
          expect(decoder.decode(written)).toEqual(fields);
        }
      }),
      RUN_OPTIONS,
    );
  });

  it('signals the smallest and the final table size (RFC 7541, 4.2)', () => {
    const encoder = new HpackEncoder();
    for (const limit of [100, 4096, 20, 50]) encoder.setTableSizeLimit(limit);
    expect([...encodeBlock(encoder, [], () => 'indexed')]).toEqual([0x20 | 20, 0x3f, 50 - 31]);
    expect(encodeBlock(encoder, [], () => 'indexed')).toHaveLength(0);
  });

  it('finds indexed fields after the table has been replaced many times', () => {
    const [encoder, decoder] = [new HpackEncoder(), new HpackDecoder()];
    for (let turn = 0; turn < 500; turn++) {
      const fields = [turn, turn - 1, turn - 100].map((number): HeaderField => ['a', `${number}`]);
      expect(decoder.decode(encodeBlock(encoder, fields, () => 'indexed'))).toEqual(fields);
    }
  });

  it.each([
    ['f1e3c2e5f23a6ba0ab90f4ff', 'www.example.com'],
    ['d07abe941054d444a8200595040b8166e082a62d1bff', 'Mon, 21 Oct 2013 20:13:21 GMT'],
    ['fffffff3', '\n'],
    ['fffffbbf', '\xff'],
    ['ffffffff', null],
    ['1fff', null],
    ['18', null],
  ])('decodes the Huffman string %s as %j, also when it repeats (RFC 7541, appendices B and C)', (hex, text) => {
    const literal = Buffer.from(hex, 'hex');
    const decode = (nameIndex: number, flag: number) => new HpackDecoder().decode(Buffer.of(nameIndex, flag | literal.length, ...literal));
    for (const [nameIndex, fieldName] of [
      [2, ':method'],
      [2, ':method'],
      [6, ':scheme'],
    ] as const)
      expect(decode(nameIndex, 0x80)).toEqual(text === null ? null : [[fieldName, text]]);
    expect(decode(6, 0)).toEqual([[':scheme', literal.toString('latin1')]]);
  });

  it('decodes or rejects arbitrary bytes without throwing', async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 5 }), (blocks) => {
        const decoder = new HpackDecoder();
        for (const each of blocks) if (decoder.decode(Buffer.from(each)) === null) return;
      }),
      RUN_OPTIONS,
    );
  });
});

/** Larger than the initial flow-control window. */
const body = [Buffer.alloc(100_000)];

interface ParsedResponse {
  status: number;
  fields: readonly HeaderField[];
  body: string;
  end: string;
}

/** Feeds the bytes in chunks as responses to three requests. With `isStuck`, the server does not read. */
function parseChunks(bytes: Buffer, chunkSizes: readonly number[], { method = 'GET', isStuck = false } = {}) {
  let written = 0;
  const client = new Http2Client(
    ({ length }) => {
      written += length;
    },
    () => isStuck,
  );
  const outcomes = Array.from({ length: 3 }, () => {
    const outcome: ParsedResponse = { status: 0, fields: [], body: '', end: '' };
    client.request(
      { method, scheme: 'http', authority: 'a', path: '/', fields: [], body },
      {
        onHead: (status, fields) => void Object.assign(outcome, { status, fields: fields.slice(1) }),
        onData(data) {
          outcome.body += data.toString('latin1');
        },
        onEnd() {
          outcome.end += 'whole';
        },
        onReset(reason) {
          outcome.end += reason;
        },
        onHttp1Required() {
          outcome.end += 'HTTP/1.1';
        },
      },
    );
    return outcome;
  });
  let from = 0;
  for (let turn = 0; from < bytes.length; turn++) {
    // The buffer is overwritten after each call, as a socket's is.
    const chunk = Buffer.from(bytes.subarray(from, from + (chunkSizes[turn % chunkSizes.length] as number)));
    const problem = client.feed(chunk);
    from += chunk.length;
    chunk.fill(0);
    if (problem !== null) return { outcomes, problem, written };
  }
  return { outcomes, problem: null, written };
}

const settings = (...all: readonly (readonly [number, number])[]): Buffer => frame(FRAME.settings, 0, 0, settingsPayload(all));
const { endStream, endHeaders, padded, priority } = FLAG;
const block = (...fields: readonly HeaderField[]): Buffer => encodeBlock(new HpackEncoder(), fields, () => 'not-indexed');
const ok = block([':status', '200']);
const head = (stream: number, flags = 0, payload = ok): Buffer => frame(FRAME.headers, endHeaders | flags, stream, payload);
const data = (stream: number, text: string, flags = 0): Buffer => frame(FRAME.data, flags, stream, Buffer.from(text, 'latin1'));

/** Generates three responses with interleaved frames, together with the expected result. */
const conversation = fc
  .record({
    answers: fc.array(
      fc.record({
        status: fc.constantFrom(200, 206, 404, 599),
        fields: fc.array(fc.tuple(name, value), { maxLength: 4 }),
        chunks: fc.array(fc.string({ unit: 'binary-ascii', maxLength: 30 }), { maxLength: 4 }),
        padding: fc.integer({ min: 0, max: 20 }),
        hasTrailer: fc.boolean(),
      }),
      { minLength: 3, maxLength: 3 },
    ),
    order: fc.iterator(fc.nat(2), { minLength: Number.POSITIVE_INFINITY }),
  })
  .map(({ answers, order }) => {
    const encoder = new HpackEncoder();
    const pad = (bytes: Buffer, count: number): Buffer => Buffer.concat([Buffer.of(count), bytes, Buffer.alloc(count)]);
    const frames: Buffer[] = [settings([SETTING.concurrentStreams, 10]), frame(FRAME.ping, 0, 0, Buffer.alloc(8))];
    const rest = answers.map(({ chunks, hasTrailer }) => ['head', ...chunks, ...(hasTrailer ? ['trailer'] : ['end'])]);
    while (rest.some(({ length }) => length > 0)) {
      const index = order.next().value as number;
      const [step, ...others] = rest[index] as string[];
      if (step === undefined) continue;
      const { status, fields, padding } = answers[index] as (typeof answers)[number];
      const id = 2 * index + 1;
      const isHead = rest[index]?.length === (answers[index]?.chunks.length ?? 0) + 2;
      rest[index] = others;
      if (isHead) {
        const written = encodeBlock(encoder, [[':status', String(status)], ...fields], () => 'indexed');
        const first = pad(Buffer.concat([Buffer.alloc(5), written.subarray(0, 3)]), padding);
        frames.push(frame(FRAME.headers, padded | priority, id, first), frame(FRAME.continuation, endHeaders, id, written.subarray(3)));
      } else if (others.length > 0) frames.push(frame(FRAME.data, padded, id, pad(Buffer.from(step, 'latin1'), padding)));
      else if (step === 'end') frames.push(data(id, '', endStream));
      else
        frames.push(
          head(
            id,
            endStream,
            encodeBlock(encoder, [['x-sum', '1']], () => 'indexed'),
          ),
        );
    }
    const expected = answers.map(({ status, fields, chunks }) => ({ status, fields, body: chunks.join(''), end: 'whole' }));
    return { frames, expected };
  });

describe('conversations', () => {
  it('are parsed identically for any chunking', async () => {
    await fc.assert(
      fc.property(conversation, sizes, ({ frames, expected }, chunkSizes) => {
        expect(parseChunks(Buffer.concat(frames), chunkSizes)).toMatchObject({ problem: null, outcomes: expected });
      }),
      RUN_OPTIONS,
    );
  });

  it('never throw when corrupted', async () => {
    const anyFrame = fc
      .tuple(fc.nat(11), fc.nat(255), fc.constantFrom(0, 1, 2, 3, 5, 7, 2 ** 31 - 1), fc.uint8Array({ maxLength: 20 }))
      .map(([type, flags, stream, payload]) => frame(type, flags, stream, Buffer.from(payload)));
    const corrupted = fc
      .tuple(
        conversation,
        fc.array(fc.tuple(fc.nat(), anyFrame), { maxLength: 3 }),
        fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 }),
      )
      .map(([{ frames }, extraFrames, changes]) => {
        for (const [at, each] of extraFrames) frames.splice(1 + (at % frames.length), 0, each);
        const all = Buffer.concat(frames);
        for (const [at, byte] of changes) all[at % all.length] = byte;
        return all;
      });
    await fc.assert(
      fc.property(corrupted, sizes, (all, chunkSizes) => {
        const { outcomes, written } = parseChunks(all, chunkSizes);
        for (const { end } of outcomes) expect(end).toMatch(/^(whole|the .*)?$/);
        expect(written).toBeLessThan(400_000);
      }),
      RUN_OPTIONS,
    );
  });

  const first = settings();
  it.each<[string, RegExp, readonly Buffer[], object?]>([
    ['another protocol', /HTTP\/2\?/, [Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n')]],
    ['a missing SETTINGS frame', /first frame is not SETTINGS/, [head(1)]],
    ['a huge frame', /16777215 bytes/, [first, Buffer.from('ffffff000000000001', 'hex')]],
    ['more padding than data', /padding/, [first, head(1), data(1, '\x05abc', padded)]],
    ['more padding than header data', /padding/, [first, head(1, padded, Buffer.of(9, 1))]],
    ['DATA before HEADERS', /before the response headers/, [first, data(1, 'x')]],
    ['DATA on stream 0', /never opened/, [first, data(0, 'x')]],
    ['DATA on an idle stream', /never opened/, [first, data(7, 'x')]],
    ['a response on a server-initiated stream', /never opened/, [first, head(2)]],
    ['a window that is too large', /window/, [settings([SETTING.initialWindow, 2 ** 31])]],
    [
      'a flow-control window overflow',
      /flow-control window/,
      [first, ...Array(2).fill(frame(FRAME.windowUpdate, 0, 0, uint32(2 ** 31 - 1)))],
    ],
    ['a push', /PUSH_PROMISE/, [first, frame(FRAME.pushPromise, endHeaders, 1, Buffer.alloc(8))]],
    ['an interrupted header block', /interrupted/, [first, frame(FRAME.headers, 0, 1, ok), head(3)]],
    ['a second header block', /second header block/, [first, head(1), head(1)]],
    ['an invalid status', /status/, [first, head(1, 0, block([':status', '200.5']))]],
    ['a missing status', /status/, [first, head(1, 0, block(['x', 'y']))]],
    ['a PING of invalid length', /PING/, [first, frame(FRAME.ping, 0, 0, Buffer.alloc(16_000))]],
    [
      'a header block that expands beyond the limit',
      /cannot be decoded/,
      [first, head(1, 0, Buffer.concat([block(['x', 'y'.repeat(2000)]), Buffer.alloc(14_000, 0x90)]))],
    ],
    [
      'a CONTINUATION flood',
      /header block exceeds/,
      [first, frame(FRAME.headers, 0, 1, ok), ...Array(40_000).fill(frame(FRAME.continuation, 0, 1, Buffer.alloc(0)))],
    ],
    [
      'a PING flood from a server that does not read',
      /floods PING/,
      [first, ...Array(20_000).fill(frame(FRAME.ping, 0, 0, Buffer.alloc(8)))],
      { isStuck: true },
    ],
  ])('fail on %s', (_name, problem, frames, options) => {
    expect(parseChunks(Buffer.concat(frames), [65_536], options).problem).toMatch(problem);
  });

  it.each([
    ['shorter', 'GET', '5', 'abc', 'the response is 2 bytes shorter than its content-length'],
    ['longer', 'GET', '2', 'abc', 'the response is 1 bytes longer than its content-length'],
    ['equal', 'GET', '3', 'abc', 'whole'],
    ['none', 'HEAD', '3', '', 'whole'],
  ])('compare the body with its content-length: %s', (_name, method, length, body, end) => {
    const frames = [first, head(1, 0, block([':status', '200'], ['content-length', length])), data(1, body, endStream)];
    expect(parseChunks(Buffer.concat(frames), [9], { method })).toMatchObject({ problem: null, outcomes: [{ end }, {}, {}] });
  });
});
