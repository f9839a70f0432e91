// Tests parsing and writing of SIP datagrams beyond the torture cases: what is tolerated, what is rejected, the size
// limits, and that written values cannot inject headers.

import { describe, expect, it } from 'vitest';
import { HEADERS_MAX, SIP_HEAD_BYTES_MAX } from '../../../../../node/protocols/sip/codec/head.ts';
import { headerOf, type SipMessage, type SipRequest } from '../../../../../node/protocols/sip/codec/message.ts';
import { parseSip } from '../../../../../node/protocols/sip/codec/parse.ts';
import { isUniqueBranch, parseVia, responseTarget, viaParametersOf } from '../../../../../node/protocols/sip/codec/via.ts';
import { type RequestParts, viaText, writeRequest, writeResponse } from '../../../../../node/protocols/sip/codec/write.ts';
import { invite, inviteOk, register, sipBytes, sipSamples } from '../../../../support/sip/sip-samples.ts';

const parse = (text: string) => parseSip(sipBytes(text));

function messageOf(text: string): SipMessage {
  const result = parse(text);
  if (!result.ok) throw new Error(`${result.failure.kind}: ${result.failure.detail}`);
  return result.message;
}

function requestOf(text: string): SipRequest {
  const message = messageOf(text);
  if (message.kind !== 'request') throw new Error('expected a request');
  return message;
}

function failureOf(text: string) {
  const result = parse(text);
  if (result.ok) throw new Error('expected a parse failure');
  return result.failure;
}

const edit = (from: string | RegExp, to: string, text = invite): string => {
  const edited = text.replace(from, to);
  if (edited === text) throw new Error(`nothing to edit: ${from}`);
  return edited;
};

describe('messages', () => {
  it.each(sipSamples.map((text) => [text.slice(0, text.indexOf('\r\n')), text]))('%s', (_line, text) => {
    expect(parse(text)).toMatchObject({ ok: true });
  });

  it('have their transaction and dialog fields parsed', () => {
    expect(messageOf(inviteOk)).toMatchObject({
      kind: 'response',
      status: 200,
      reason: 'OK',
      callId: '5d0e-call@192.0.2.40',
      cseq: 1,
      cseqMethod: 'INVITE',
      fromTag: 'n1',
      toTag: 'b7',
      via: { transport: 'UDP', host: '192.0.2.40', port: 5070, branch: 'z9hG4bK-call-1', rport: 5070, received: '192.0.2.40' },
    });
    expect(messageOf(register).via).toMatchObject({ transport: 'TCP', host: '2001:db8::40', port: 5070, rport: undefined });
  });

  it('are parsed from a byte range at any buffer offset', () => {
    const padded = Buffer.concat([Buffer.from('xxxx'), sipBytes(invite), Buffer.from('yyyy')]);
    const view = new Uint8Array(padded.buffer, padded.byteOffset + 2, padded.length - 2);
    const result = parseSip(view.subarray(2, view.length - 4));
    expect(result).toMatchObject({ ok: true, message: { method: 'INVITE' } });
    expect(result.ok && Buffer.from(result.message.body).toString()).toMatch(/^v=0\r\n.*8000\r\n$/s);
  });

  it.each([
    ['CRLFs before the start line', `\r\n\r\n${invite}`],
    ['header names in any case', edit('Call-ID:', 'cAlL-iD:')],
    ['compact names', edit('From:', 'F:', edit('Call-ID:', 'i:'))],
    ['space before the colon', edit('CSeq:', 'CSeq \t:')],
    ['no space after it', edit('CSeq: 1', 'CSeq:1')],
    ['a folded header', edit('CSeq: 1 INVITE', 'CSeq:\r\n 1\r\n\tINVITE')],
    ['the version in any case', edit('SIP/2.0\r\nVia', 'sip/2.0\r\nVia')],
    ['no Content-Length', edit(/Content-Length.*\r\n/, '')],
    ['an unknown scheme', edit('sip:room-12@bridge.example SIP', 'gopher:bridge SIP')],
    ['no Max-Forwards', edit(/Max-Forwards.*\r\n/, '')],
    ['no tag in From', edit(';tag=n1', '')],
    ['a host name with an underscore', edit('192.0.2.40:5070;branch', 'sip_proxy:5070;branch')],
    ['a status line without reason and space', edit('200 OK', '200', inviteOk)],
    ['a Base64 tag', edit(';tag=n1', ';tag=bjE=')],
  ])('may have %s', (_title, text) => {
    expect(parse(text)).toMatchObject({ ok: true, message: { callId: '5d0e-call@192.0.2.40', cseq: 1, cseqMethod: 'INVITE' } });
  });
});

describe('failures', () => {
  it.each([
    ['nothing', '', 'garbage', null],
    ['keep-alives', '\r\n\r\n', 'garbage', null],
    ['another protocol', 'GET / HTTP/1.1\r\nHost: a\r\n\r\n', 'garbage', null],
    ['RTP bytes', '\x80\x00\x12\x34 \r\n\r\n', 'garbage', null],
    ['truncated headers', invite.slice(0, 300), 'header', 400],
    ['a bare LF as the line ending', invite.replaceAll('\r\n', '\n'), 'garbage', null],
    ['a bare LF in a value', edit('Nora Finch', 'Nora\nVia: x'), 'header', 400],
    ['a bare CR in a value', edit('Nora Finch', 'Nora\rFinch'), 'header', 400],
    ['a line without a colon', edit('Max-Forwards: 70', 'Max-Forwards 70'), 'header', 400],
    ['a name with a space', edit('Max-Forwards: 70', 'Max Forwards: 70'), 'header', 400],
    ['an empty header name', edit('Max-Forwards: 70', ': 70'), 'header', 400],
    ['no Via', edit(/Via.*\r\n/, ''), 'missing-header', null],
    ['no CSeq', edit(/CSeq.*\r\n/, ''), 'missing-header', 400],
    ['an empty Call-ID', edit(/Call-ID: .*\r\n/, 'Call-ID:\r\n'), 'missing-header', 400],
    ['two Call-IDs', edit('Call-ID', 'i: x\r\nCall-ID'), 'duplicate-header', 400],
    ['two equal lengths', edit(/Content-Length: (\d+)/, 'l: $1\r\nContent-Length: $1'), 'duplicate-header', 400],
    ['two Max-Forwards', edit('Max-Forwards', 'Max-Forwards: 3\r\nMax-Forwards'), 'duplicate-header', 400],
    ['a non-numeric length', edit(/Content-Length: \d+/, 'Content-Length: 12a'), 'content-length', 400],
    ['an empty length', edit(/Content-Length: \d+/, 'Content-Length:'), 'content-length', 400],
    ['a CSeq over 32 bits', edit('CSeq: 1 ', 'CSeq: 4294967296 '), 'cseq', 400],
    ['a CSeq without method', edit('CSeq: 1 INVITE', 'CSeq: 1'), 'cseq', 400],
    ['a CSeq without number', edit('CSeq: 1 INVITE', 'CSeq: INVITE'), 'cseq', 400],
    ['a method that is not a token', edit(/^INVITE/, 'INV(TE'), 'garbage', null],
    ['an old version', edit('SIP/2.0\r\nVia', 'SIP/1.0\r\nVia'), 'version', 505],
    ['a wrong version in a response', edit('SIP/2.0 200', 'SIP/2.1 200', inviteOk), 'version', null],
    ['a status of two digits', edit('200 OK', '99 OK', inviteOk), 'start-line', null],
    ['a status of 700', edit('200 OK', '700 OK', inviteOk), 'start-line', null],
    ['a Via port of 65536', edit('192.0.2.40:5070;branch', '192.0.2.40:65536;branch'), 'via', null],
    ['an open bracket in Via', edit('192.0.2.40:5070;branch', '[::1;branch'), 'via', null],
    ['an invalid rport', edit(';rport', ';rport=x'), 'via', 400],
    ['garbage after an address', edit('>;tag=n1', '>tag=n1'), 'address', 400],
    ['a tag without value', edit(';tag=n1', ';tag;tag=n1'), 'address', 400],
    ['an open angle bracket', edit('bridge.example>', 'bridge.example'), 'address', 400],
    ['a missing field of a response', edit(/Via.*\r\n/, '', inviteOk), 'missing-header', null],
  ])('%s', (_title, text, kind, responseStatus) => {
    expect(failureOf(text)).toMatchObject({ kind, responseStatus });
  });

  it('keep the partial message only for a request', () => {
    expect(failureOf(edit('CSeq: 1 ', 'CSeq: x '))).toMatchObject({
      partial: { kind: 'request', method: 'INVITE', fromTag: 'n1', cseq: 0 },
    });
    expect(failureOf(edit('CSeq: 1 ', 'CSeq: x ', inviteOk)).partial).toBeNull();
  });

  it('limit the header size, the header count and the length of the detail', () => {
    const withExtraHeaders = (count: number) => edit('Max-Forwards', `${'X-Y: z\r\n'.repeat(count)}Max-Forwards`);
    // The INVITE already has 12 headers.
    expect(parse(withExtraHeaders(HEADERS_MAX - 12))).toMatchObject({ ok: true });
    expect(failureOf(withExtraHeaders(HEADERS_MAX - 11))).toMatchObject({ kind: 'too-large', responseStatus: 413 });
    expect(failureOf(edit('Nora', 'N'.repeat(SIP_HEAD_BYTES_MAX)))).toMatchObject({ kind: 'too-large', responseStatus: null });
    expect(failureOf(edit('CSeq: 1', `CSeq: ${'9'.repeat(60_000)}`)).detail.length).toBeLessThan(100);
  });
});

describe('Via', () => {
  it.each([
    '',
    'SIP',
    'SIP/2.0/UDP',
    'SIP/2.0/UDP ',
    'SIP/2.0/UDPhost',
    'SIP/2.0/UDP h:',
    'SIP/2.0/UDP h:0',
    'SIP/2.0/UDP h;',
    'SIP/2.0/UDP h x',
    'SIP/2.0/UDP [::1',
  ])('rejects %j', (text) => expect(parseVia(text)).toBeNull());

  it('provides its parameters, and its port or the transport default', () => {
    const via = parseVia('SIP/2.0/UDP [2001:db8::9]:6060;maddr=239.1.2.3;ttl=16;received=[2001:db8::1];branch=z9hG4bKx, SIP/2.0/TCP next');
    if (via === null) throw new Error('expected a Via');
    expect(via).toMatchObject({ host: '2001:db8::9', port: 6060, received: '2001:db8::1' });
    expect(viaParametersOf(via).get('ttl')).toBe('16');
    expect(responseTarget(via, { host: '10.0.0.1', port: 1 })).toEqual({ host: '239.1.2.3', port: 6060 });
  });

  it.each([
    ['SIP/2.0/UDP a.example', { host: '10.0.0.1', port: 5060 }],
    ['SIP/2.0/TLS a.example', { host: '10.0.0.1', port: 5061 }],
    ['SIP/2.0/UDP a.example:7000', { host: '10.0.0.1', port: 7000 }],
    ['SIP/2.0/UDP a.example:7000;rport', { host: '10.0.0.1', port: 40_000 }],
  ])('%s routes the response to %j', (text, target) => {
    const via = parseVia(text);
    expect(via === null ? null : responseTarget(via, { host: '10.0.0.1', port: 40_000 })).toEqual(target);
  });

  it('has a unique branch only with the magic cookie and a suffix', () => {
    expect(['', 'z9hG4bK', 'abc', 'Z9HG4BKx', 'z9hG4bKx'].map(isUniqueBranch)).toEqual([false, false, false, true, true]);
  });
});

const parts: RequestParts = {
  method: 'INFO',
  uri: 'sip:a@b.example;lr',
  via: viaText('UDP', '::1', 5062, 'z9hG4bK1'),
  from: '"É, <x>" <sip:c@d.example>;tag=1',
  to: '<sip:a@b.example>;tag=2',
  callId: 'id@host',
  cseq: 77,
  headers: [
    { name: 'content-type', value: 'application/dtmf-relay' },
    { name: 'X-Own', value: 'ü' },
  ],
  body: 'Signal=5\r\nDuration=160\r\n',
};

describe('written requests', () => {
  it('parse back to the same values', () => {
    const text = writeRequest(parts).toString();
    expect(text.split('\r\n').slice(0, 3)).toEqual([
      'INFO sip:a@b.example;lr SIP/2.0',
      'Via: SIP/2.0/UDP [::1]:5062;branch=z9hG4bK1;rport',
      'Max-Forwards: 70',
    ]);
    expect(text).toMatch(/\r\nContent-Type: application\/dtmf-relay\r\nX-Own: ü\r\nContent-Length: 24\r\n\r\nSignal=5/);
    expect(requestOf(text)).toMatchObject({ cseq: 77, cseqMethod: 'INFO', fromTag: '1', toTag: '2' });
  });

  it('have the body length in bytes', () => {
    expect(writeRequest({ ...parts, body: 'é' }).toString()).toMatch(/Content-Length: 2\r\n/);
    expect(writeRequest({ ...parts, body: new Uint8Array([0, 255]) }).subarray(-2)).toEqual(Buffer.from([0, 255]));
    expect(writeRequest({ ...parts, body: '' }).toString()).toMatch(/Content-Length: 0\r\n\r\n$/);
  });

  it.each([
    ['callId', { callId: 'a\r\nX: y' }],
    ['from', { from: 'a\nb' }],
    ['to', { to: 'a\rb' }],
    ['via', { via: 'SIP/2.0/UDP a\r\n' }],
    ['method', { method: 'IN FO' }],
    ['uri with a space', { uri: 'sip:a SIP/2.0' }],
    ['uri with a line break', { uri: 'sip:a\r\nX: y' }],
    ['header value', { headers: [{ name: 'x', value: 'a\r\n\r\nbody' }] }],
    ['header name', { headers: [{ name: 'x: y\r\nz', value: '' }] }],
    ['a second length', { headers: [{ name: 'Content-length', value: '1' }] }],
  ] as const)('reject injection: %s', (_title, change) => {
    expect(() => writeRequest({ ...parts, ...change })).toThrow(
      /AssertionFailure|line break|invalid additional header|invalid request line/,
    );
  });
});

describe('written responses', () => {
  const source = { receivedHost: '198.51.100.7', rport: 61_000 };
  const lines = (request: SipRequest, response: Parameters<typeof writeResponse>[1]): string[] =>
    writeResponse(request, response).toString().split('\r\n');
  const via = (text: string, response = source): string =>
    lines(requestOf(edit(/Via: .*/, `Via: ${text}`)), { status: 100, ...response })[1] ?? '';

  it('copy the required headers from the request', () => {
    const request = requestOf(
      edit('Max-Forwards', 'Via: SIP/2.0/TCP b\r\nRecord-Route: <sip:p1;lr>, <sip:p2;lr>\r\nTimestamp: 5\r\nMax-Forwards'),
    );
    expect(lines(request, { status: 180, toTag: 'mine', ...source, headers: [{ name: 'contact', value: '<sip:me@here>' }] })).toEqual([
      'SIP/2.0 180 Ringing',
      'Via: SIP/2.0/UDP 192.0.2.40:5070;branch=z9hG4bK-call-1;rport=61000;received=198.51.100.7',
      'Via: SIP/2.0/TCP b',
      'Record-Route: <sip:p1;lr>, <sip:p2;lr>',
      'From: "Nora Finch" <sip:nora@quilt.example>;tag=n1',
      'To: <sip:room-12@bridge.example>;tag=mine',
      'Call-ID: 5d0e-call@192.0.2.40',
      'CSeq: 1 INVITE',
      'Contact: <sip:me@here>',
      'Content-Length: 0',
      '',
      '',
    ]);
    expect(lines(request, { status: 100 }).join()).toMatch(/Timestamp: 5/);
    expect(lines(request, { status: 100 }).join()).not.toMatch(/Record-Route/);
    expect(lines(request, { status: 486 }).join()).not.toMatch(/Record-Route|Timestamp/);
  });

  it.each([
    ['SIP/2.0/UDP 198.51.100.7:5070;branch=b', 'SIP/2.0/UDP 198.51.100.7:5070;branch=b'],
    ['SIP/2.0/UDP a.example;branch=b', 'SIP/2.0/UDP a.example;branch=b;received=198.51.100.7'],
    ['SIP/2.0/UDP a.example ; RPORT ; branch=b', 'SIP/2.0/UDP a.example ; branch=b;rport=61000;received=198.51.100.7'],
    ['SIP/2.0/UDP 198.51.100.7;rport;branch=b', 'SIP/2.0/UDP 198.51.100.7;branch=b;rport=61000;received=198.51.100.7'],
    ['SIP/2.0/UDP a.example;received=6.6.6.6;rport=6;x=";rport"', 'SIP/2.0/UDP a.example;x=";rport";rport=61000;received=198.51.100.7'],
    ['SIP/2.0/UDP a.example;branch=b, SIP/2.0/TCP c;rport', 'SIP/2.0/UDP a.example;branch=b;received=198.51.100.7, SIP/2.0/TCP c;rport'],
  ])('put the source into the top Via: %s', (requestVia, responseVia) => {
    expect(via(requestVia)).toBe(`Via: ${responseVia}`);
  });

  it('keep an existing To tag, and leave the Via unchanged if the source is unknown', () => {
    const request = requestOf(edit('bridge.example>', 'bridge.example>;tag=theirs'));
    expect(lines(request, { status: 200, toTag: 'mine' }).slice(1, 4)).toEqual([
      `Via: ${headerOf(request, 'via')}`,
      'From: "Nora Finch" <sip:nora@quilt.example>;tag=n1',
      'To: <sip:room-12@bridge.example>;tag=theirs',
    ]);
  });

  it('have a reason phrase for every status, and reject injected lines', () => {
    const request = requestOf(invite);
    expect([200, 299, 420, 499, 699].map((status) => lines(request, { status })[0])).toEqual([
      'SIP/2.0 200 OK',
      'SIP/2.0 299 Success',
      'SIP/2.0 420 Bad Extension',
      'SIP/2.0 499 Client Error',
      'SIP/2.0 699 Global Failure',
    ]);
    expect(() => writeResponse(request, { status: 200, reason: 'OK\r\nX: y' })).toThrow('invalid status line');
    expect(() => writeResponse(request, { status: 99 })).toThrow('invalid status line');
    expect(() => writeResponse(request, { status: 200, toTag: 'a\r\nX: y' })).toThrow('line break in the value of to');
  });
});
