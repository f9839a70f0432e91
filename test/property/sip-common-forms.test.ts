// The SIP parser has shortcuts for the usual forms of Via, From and To, and of a whole response. Optional whitespace sends a value through the
// general parser instead, and both must give the same result.

import { describe, expect, it } from 'vitest';
import { parseCommonResponse } from '../../node/protocols/sip/codec/common-response.ts';
import { headerValues } from '../../node/protocols/sip/codec/headers.ts';
import { headerOf } from '../../node/protocols/sip/codec/message.ts';
import { parseSip } from '../../node/protocols/sip/codec/parse.ts';
import { isMisrouted, parseVia } from '../../node/protocols/sip/codec/via.ts';
import { cases, fc } from '../support/fast-check.ts';

const oneOf = (...texts: string[]) => fc.constantFrom(...texts);
const joined = (...parts: fc.Arbitrary<string>[]) => fc.tuple(...parts).map((texts) => texts.join(''));

const RESPONSE_LINES = [
  '200 OK',
  'Via: SIP/2.0/UDP 10.0.0.1:5060;branch=z9hG4bK-1;rport=5060',
  'Record-Route: <sip:p;lr>, <sip:q;lr>',
  'Record-Route:<sip:r;lr> ',
  'From: "A" <sip:a>;tag=1',
  'To: B <sip:b>;tag=2',
  'Call-ID: 3@a',
  'CSeq: 4 INVITE',
  'Contact: <sip:b@10.0.0.2>',
  'Content-Type: application/sdp',
  'Server:',
  'Content-Length:   3',
];

/** Returns everything that the stack can read from a response. */
function readResponse(text: string): unknown {
  const parsed = parseSip(Buffer.from(text));
  if (!parsed.ok) return parsed.failure.kind;
  const { message } = parsed;
  const names = ['x-absent', 'rseq', ...message.headers.map(({ name }) => name)];
  const values = names.map((name) => [headerOf(message, name), headerValues(message, name)]);
  const { headers, body, bodyText, callId, cseq, cseqMethod, fromTag, toTag, via, branch } = message;
  const statusLine = message.kind === 'response' ? [message.status, message.reason, isMisrouted(message)] : null;
  return { statusLine, headers, values, body: [...body], bodyText, callId, cseq, cseqMethod, fromTag, toTag, via, branch };
}

describe('common forms', () => {
  it('of a response are parsed as by the general parser, which alone accepts a lower-case version', async () => {
    const head = RESPONSE_LINES.join('\r\n');
    const bytes = Buffer.from(`SIP/2.0 ${head}\r\n\r\nv=0`);
    expect(parseCommonResponse(bytes, 0, bytes.length)).toMatchObject({ status: 200, toTag: '2', cseq: 4 });
    const characters = oneOf('', ...' \t\r\n"\\<>;,:=9aé', '\r\n', '\r\n ');
    const lines = oneOf(...RESPONSE_LINES.map((line) => `${line}\r\n`));
    const lineStarts = fc.constantFrom(...Array.from(head.matchAll(/\n/g), ({ index }) => index + 1));
    const edit = fc.oneof(fc.tuple(fc.nat(head.length), fc.constantFrom(0, 1, 6), characters), fc.tuple(lineStarts, fc.constant(0), lines));
    const property = fc.property(fc.array(edit, { maxLength: 2 }), (edits) => {
      const edited = edits.reduce((text, [at, removed, added]) => text.slice(0, at) + added + text.slice(at + removed), head);
      expect(readResponse(`SIP/2.0 ${edited}\r\n\r\nv=0\r\n`)).toEqual(readResponse(`sip/2.0 ${edited}\r\n\r\nv=0\r\n`));
    });
    await fc.assert(property, cases(2_000));
  });

  it.each([
    ...['0', '1', '05060', '59999', '64999', '65535', '65536', '70000'].flatMap((port) => [
      [':5060', `:${port}`],
      ['=5060', `=${port}`],
    ]),
    ['v=0', 'é=0'],
    ['v=0', 'v=é'],
    ['v=0', 'v'],
    ['v=0', 'v=0\r\nRSeq: 1'],
    ['Server:', 'Server: RSeq: 1'],
  ])('of a response with %j replaced by %j are parsed as by the general parser', (from, to) => {
    const rest = `${RESPONSE_LINES.join('\r\n')}\r\n\r\nv=0`.replace(from, to);
    expect(readResponse(`SIP/2.0 ${rest}`)).toEqual(readResponse(`sip/2.0 ${rest}`));
  });

  it('of Via are parsed as by the general parser', async () => {
    const received = oneOf('', '', ';received=10.0.0.1', ';received=10.0.0.2', ';received=[::1]');
    const rport = oneOf('', ';rport', ';rport=0', ';rport=5060', ';rport=65536', ';rport=');
    const sentBy = joined(oneOf('UDP ', 'tls '), oneOf('a_b.example', '10.0.0.1'), oneOf('', ':0', ':5060', ':65535', ':65536'));
    const fieldsOf = (value: string) => {
      const via = parseVia(value);
      return via && { ...via, text: via.text.replace(' /', '/') };
    };
    const property = fc.property(joined(sentBy, received, oneOf(';branch=z9hG4bK-1', ';branch='), rport, received), (rest) => {
      expect(fieldsOf(`SIP/2.0/${rest}`)).toEqual(fieldsOf(`SIP /2.0/${rest}`));
    });
    await fc.assert(property, cases(1_000));
  });

  it('of To are parsed as by the general parser', async () => {
    const noise = fc.string({ unit: oneOf('"', '\\', '<', '>', ';', ' ', 'a'), maxLength: 3 });
    const tagOf = (to: string): string | null => {
      const head = `SIP/2.0 200 OK\r\nv: SIP/2.0/UDP a\r\nf: <sip:a>\r\nt: ${to}\r\ni: 1\r\nCSeq: 1 BYE\r\n\r\n`;
      const parsed = parseSip(Buffer.from(head));
      return parsed.ok ? parsed.message.toTag : null;
    };
    const property = fc.property(joined(oneOf('', '"'), noise, oneOf('', '" '), oneOf('<sip:b'), noise), (address) => {
      expect(tagOf(`${address}>;tag=1`)).toBe(tagOf(`${address}>;tag =1`));
    });
    await fc.assert(property, cases(1_000));
  });
});
