// Tests the event parser with the examples of WHATWG HTML 9.2.6, cut into chunks in every way.

import { expect, it } from 'vitest';
import { EventParser, type StreamFormat } from '../../../../node/protocols/http/codec/event-stream.ts';

function parse(format: StreamFormat, chunks: readonly Uint8Array[]): { events: string[]; isWhole: boolean } {
  const events: string[] = [];
  const parser = new EventParser(format, { onEvent: ({ type, id, data }) => events.push(`${type}|${id}|${data}`), onKeepAlive() {} });
  for (const chunk of chunks) parser.write(chunk);
  return { isWhole: parser.end(), events };
}

it.each<[StreamFormat, string, string[], boolean]>([
  ['sse', 'data: YHOO\ndata: +2\ndata: 10\n\n', ['message||YHOO\n+2\n10'], true],
  [
    'sse',
    ': test\n\ndata: first\nid: 1\n\ndata:second\nid\n\ndata:  third\n\n',
    ['message|1|first', 'message||second', 'message|| third'],
    true,
  ],
  ['sse', 'data\n\ndata\ndata\n\ndata:', ['message||', 'message||\n'], false],
  ['sse', '\uFEFFevent: add\r\ndata: é😀\r\n\r\nid: 7\rdata: b\r\rdata: c\n\r\n', ['add||é😀', 'message|7|b', 'message|7|c'], true],
  ['sse', 'event: lost\n\nid: a\0b\nretry: 5\nData: no\ndata: a: b\n\n: bye', ['message||a: b'], true],
  ['sse', '\uFEFF\uFEFFdata: 1\n\ndata: 2\n', [], false],
  ['lines', '{"a":"é"}\r\n\n{"b":2}\n{"c":3}', ['message||{"a":"é"}', 'message||{"b":2}', 'message||{"c":3}'], true],
])('reads %s %j in any chunking', (format, text, events, isWhole) => {
  const bytes = Buffer.from(text);
  const halves = Array.from(bytes, (_, at) => [bytes.subarray(0, at), bytes.subarray(at)]);
  for (const chunks of [...halves, Array.from(bytes, (byte) => Uint8Array.of(byte))])
    expect(parse(format, chunks)).toEqual({ events, isWhole });
});

it('decodes a character that two chunks share', () => {
  const bytes = Buffer.from('aéb');
  expect(parse('chunks', [bytes.subarray(0, 2), bytes.subarray(2)]).events).toEqual(['message||a', 'message||éb']);
});
