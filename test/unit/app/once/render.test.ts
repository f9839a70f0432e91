// Tests how `run --once` masks, limits and formats what it prints.

import { describe, expect, test } from 'vitest';
import { createOnceEventLog } from '../../../../node/app/once/event-log.ts';
import type { PrintedEvent, PrintedMessage } from '../../../../node/app/once/events.ts';
import { createRenderer } from '../../../../node/app/once/render.ts';
import { sanitize } from '../../../../node/app/once/sanitize.ts';
import { createRedactor, NO_REDACTION, type Redactor } from '../../../../node/base/redactor.ts';
import { TRACE_MASK } from '../../../../node/base/secrets.ts';
import type { TraceMessage } from '../../../../node/base/trace/trace.ts';
import { createStyle } from '../../../../node/results/present/terminal/style.ts';
import { learnCredentials } from '../../../../node/runtime/worker/examples/sanitize-trace.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';

const createMasker = (): Redactor => createRedactor([], TRACE_MASK);
const message = (overrides: Partial<TraceMessage>): TraceMessage => ({
  kind: 'message',
  protocol: 'http',
  direction: 'received',
  summary: 'HTTP/1.1 200 OK',
  ...overrides,
});
const printed = (overrides: Partial<TraceMessage>): PrintedMessage => sanitize(message(overrides), createMasker()) as PrintedMessage;

describe('masking', () => {
  test.each([
    ['{"user":"ann","password":"a\\"b","pin":4711}', '{"user":"ann","password":"***","pin":"***"}'],
    ['{"credentials":{"a":["x","}"]},"id":1}', '{"credentials":"***","id":1}'],
    ['42["login",{"token":"cut off', '42["login",{"token":"***"'],
    ['{"authenticated":true,"author":"ann"}', '{"authenticated":true,"author":"ann"}'],
    ['{"data":"{\\"token\\":\\"abc\\"}"}', '{"data":"{\\"token\\":\\"***\\"}"}'],
    ['GET http://ann:pw@host/a?page=2&api_key=abc', 'GET http://***@host/a?page=2&api_key=***'],
    ['user=ann&password=abc', 'user=ann&password=***'],
    ['name="password"\r\n\r\nabc\r\n--x', 'name="password"\r\n\r\n***\r\n--x'],
    ['<input name="csrf_token" type="hidden" value="abc">', '<input name="csrf_token" type="hidden" value="***">'],
    ['/back?code=4%2F0AbCdEfGh123456&state=1', '/back?code=***&state=1'],
    ['/back?ticket=ST-1-AbCdEfGh123456', '/back?ticket=***'],
    ['SAMLResponse=PHNhbWxwOlJlc3BvbnNl&RelayState=1', 'SAMLResponse=***&RelayState=1'],
    ['/orders?code=DE&ticket=4711', '/orders?code=DE&ticket=4711'],
    ['/orders?code=${data.productNumber}', '/orders?code=${data.productNumber}'],
    ['<Password>abc</Password>', '<Password>***</Password>'],
    ['a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:abc+/DEF|2^20', 'a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:***|2^20'],
    ['{"sdp":"v=0\\r\\na=ice-pwd:abc"}', '{"sdp":"v=0\\r\\na=ice-pwd:***"}'],
    ['{"sdp":"a=ice-pwd:abc\\r\\na=mid:0"}', '{"sdp":"a=ice-pwd:***\\r\\na=mid:0"}'],
    ['INVITE sip:ann:pw@host:5060 SIP/2.0', 'INVITE sip:ann:***@host:5060 SIP/2.0'],
    ['Signal=4\r\nDuration=160', 'Signal=***\r\nDuration=160'],
  ])('%j', (text, masked) => {
    expect(createMasker().text(text)).toBe(masked);
  });

  test.each([
    ['Authorization', 'Digest username="ann", response="abc"', 'Digest ***'],
    ['authorization', 'abc', '***'],
    ['cookie', 'a=1; b=2', 'a=***; b=***'],
    ['set-cookie', 'sid=1; Path=/', 'sid=***; Path=/'],
    ['x-api-key', 'abc', '***'],
    ['Session-Expires', '90;refresher=uac', '90;refresher=uac'],
    ['WWW-Authenticate', 'Digest realm="r", nonce="n"', 'Digest realm="r", nonce="n"'],
  ])('header %s: %s', (name, value, masked) => {
    expect(createMasker().field(name, value)).toBe(masked);
  });

  test('masks a secret where it appears again under another name', () => {
    const masker = createMasker();
    masker.add('top secret');
    learnCredentials(message({ body: '{"token":"0123456789abcdef","session":"active"}' }), masker);
    expect(masker.text('/a/0123456789abcdef/top%20secret/active')).toBe('/a/***/***/active');
  });

  test.each<Partial<TraceMessage>>([
    { headers: [['authorization', `Basic ${btoa('bob:hunter 22')}`]] },
    { headers: [['x-api-key', 'hunter 22']] },
    { body: '{"password":"hunter 22"}' },
    { body: Buffer.from('password=hunter+22') },
    { summary: 'GET http://host/login?password=hunter%2022' },
  ])('masks a credential that a response repeats from the request %j', (overrides) => {
    const masker = createMasker();
    learnCredentials(message({ ...overrides, direction: 'sent' }), masker);
    expect(masker.text('wrong login bob:hunter 22')).toBe('wrong login bob:***');
  });

  test('masks H.235 fields but not addresses in H.323 messages', () => {
    const fields = { cryptoTokens: [{ hash: Uint8Array.of(1) }], callSignalAddress: { ip: Uint8Array.of(10, 0, 0, 1) }, sessionID: 1 };
    expect(printed({ fields }).fields).toEqual({ cryptoTokens: '***', callSignalAddress: { ip: '10.0.0.1' }, sessionID: 1 });
  });
});

describe('untrusted text', () => {
  test('loses its control characters', () => {
    const event = printed({
      summary: 'a\u001b[2J',
      headers: [['x\u009b', 'b\nc']],
      body: 'some text \u001b]0;title\u0007 and\rmore\r\nline',
    });
    expect(event).toMatchObject({
      summary: 'a\ufffd[2J',
      headers: [['x\ufffd', 'b c']],
      body: 'some text \ufffd]0;title\ufffd and more\nline',
    });
  });

  test('is limited in size', () => {
    const event = printed({ body: 'x'.repeat(1_000_000), headers: Array.from({ length: 150 }, () => ['a', 'y'.repeat(5000)]) });
    expect(event).toMatchObject({ body: 'x'.repeat(4000), bodyBytes: 1_000_000, bodyTruncated: true });
    expect(event.headers?.slice(99)).toEqual([
      ['a', `${'y'.repeat(1000)}...`],
      ['...', '50 more headers'],
    ]);
  });

  test('is summarized if it is binary', () => {
    const event = printed({ body: Uint8Array.of(0x89, 0x50, 0, 0xff) });
    expect(createRenderer(createStyle(false), 1)({ atMs: 12, group: 'g', ...event })).toEqual([
      '  0.012s  g < HTTP/1.1 200 OK  [binary, 4 bytes, starts with 895000ff]',
    ]);
  });

  test('is text if it is a STOMP frame, whose secret headers are masked', () => {
    const { body } = printed({ body: 'CONNECT\nlogin:ann\npasscode:one two\nX-Token:abc\n\nkey:color\0\n' });
    expect(body).toBe('CONNECT\nlogin:ann\npasscode:***\nX-Token:***\n\nkey:color^@');
  });

  test('cannot flood the output', () => {
    const timers = createTimers({ nowMs: () => 0, onFired: () => {}, onError: () => {} });
    const events: PrintedEvent[] = [];
    const log = createOnceEventLog(timers, NO_REDACTION, (batch) => events.push(...(batch as PrintedEvent[])));
    for (let count = 0; count < 3000; count++) log.add('g', message({}));
    log.add('g', { kind: 'endpoint', state: 'ended' });
    log.flush();
    timers.close();
    expect(events.slice(2000)).toMatchObject([{ text: 'Only the first 2000 events of this group are printed.' }, { state: 'ended' }]);
  });
});
