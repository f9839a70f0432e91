// Tests SIP framing on a stream: the same messages for any chunk size, keep-alives, recoverable and fatal errors, and
// bounded memory.

import { describe, expect, it } from 'vitest';
import { createSipFramer, type SipFramer, type SipFramerInit } from '../../../../../node/protocols/sip/codec/framing.ts';
import { SIP_HEAD_BYTES_MAX } from '../../../../../node/protocols/sip/codec/head.ts';
import { bye, invite, inviteOk, register, sipSamples } from '../../../../support/sip/sip-samples.ts';

/** Creates a framer whose events are recorded as text, in order. */
function createRecordingFramer(init: Partial<SipFramerInit> = {}): {
  framer: SipFramer;
  events: string[];
  push: (text: string, size?: number) => void;
} {
  const events: string[] = [];
  const framer = createSipFramer({
    onMessage: ({ cseqMethod, kind, body }) => events.push(`${kind} ${cseqMethod} ${body.length}`),
    onFailure: ({ kind, responseStatus }, isDead) => events.push(`${kind} ${responseStatus}${isDead ? ' dead' : ''}`),
    onPing: () => events.push('ping'),
    ...init,
  });
  function push(text: string, size = Number.MAX_SAFE_INTEGER): void {
    const bytes = Buffer.from(text);
    for (let at = 0; at < bytes.length; at += size) {
      const chunk = Buffer.from(bytes.subarray(at, at + size));
      framer.push(chunk);
      // Overwrite the chunk, because a socket reuses its buffer.
      chunk.fill(0x2e);
    }
  }
  return { framer, events: events, push };
}

const bodyBytes = Buffer.byteLength(invite.slice(invite.indexOf('v=0')));
const streamText = `${invite}\r\n\r\n${inviteOk}\r\n${bye}${register}`;
const expectedEvents = [`request INVITE ${bodyBytes}`, 'ping', `response INVITE ${bodyBytes}`, 'request BYE 0', 'request REGISTER 0'];

describe('messages', () => {
  it.each([1, 2, 3, 7, 100, 1000, 1_000_000])('in chunks of %d bytes', (size) => {
    const { events, push, framer } = createRecordingFramer();
    push(streamText, size);
    expect(events).toEqual(expectedEvents);
    expect(framer.pendingBytes()).toBe(0);
  });

  it('are buffered until their headers and body are complete', () => {
    const { events, push, framer } = createRecordingFramer();
    push(invite.slice(0, 200));
    expect(framer.pendingBytes()).toBe(200);
    push(invite.slice(200, -1));
    expect([events, framer.pendingBytes()]).toEqual([[], Buffer.byteLength(invite) - 1]);
    push(`${invite.slice(-1)}${bye}BYE`);
    expect([events, framer.pendingBytes()]).toEqual([[`request INVITE ${bodyBytes}`, 'request BYE 0'], 3]);
  });

  it('are parsed regardless of the CRLFs between them', () => {
    const { events, push } = createRecordingFramer({ onPing: () => {} });
    push(sipSamples.join('\r\n\r\n\r\n\r\n\r\n'), 11);
    expect(events).toHaveLength(sipSamples.length);
  });
});

describe('keep-alives', () => {
  it('are reported for each double CRLF, for any chunk size', () => {
    const { events, push, framer } = createRecordingFramer();
    push('\r\n');
    expect(events).toEqual([]);
    push('\r\n\r\n\r\n', 1);
    expect([events, framer.pendingBytes()]).toEqual([['ping', 'ping'], 0]);
  });

  it('are not formed from CRLFs on both sides of a message', () => {
    const { events, push } = createRecordingFramer();
    push(`\r\n${bye}\r\n${bye}\r\n`);
    expect(events).toEqual(['request BYE 0', 'request BYE 0']);
  });
});

describe('faults', () => {
  const faulty = invite.replace('CSeq: 1', 'CSeq: x');

  it('in a message of known length are skipped', () => {
    const { events, push } = createRecordingFramer();
    push(`${faulty}${bye}`, 50);
    expect(events).toEqual(['cseq 400', 'request BYE 0']);
  });

  it.each([
    ['no length', invite.replace(/Content-Length.*\r\n/, ''), 'content-length 400 dead'],
    ['a negative length', invite.replace(/Content-Length: /, 'l: -'), 'content-length 400 dead'],
    ['two lengths', invite.replace('Content-Length', 'l: 0\r\nContent-Length'), 'duplicate-header 400 dead'],
    ['a message over the limit', invite.replace(/Content-Length: \d+/, 'l: 300000'), 'too-large 413 dead'],
    ['garbage', 'EHLO me\r\n\r\n', 'garbage null dead'],
    ['unterminated headers', `INVITE sip:a SIP/2.0\r\n${'X: y\r\n'.repeat(11_000)}`, 'too-large null dead'],
    ['headers over the limit', bye.replace('Reason', `X: ${'y'.repeat(SIP_HEAD_BYTES_MAX)}\r\nReason`), 'too-large null dead'],
  ])('in a message of unknown length are fatal: %s', (_title, text, lastEvent) => {
    for (const size of [64, 1_000_000]) {
      const { events, push, framer } = createRecordingFramer();
      push(`${bye}${text}${bye}`, size);
      expect(events).toEqual(['request BYE 0', lastEvent]);
      expect(framer.pendingBytes()).toBe(0);
    }
  });

  it('buffer at most the limit plus one chunk', () => {
    const { push, framer } = createRecordingFramer({ bytesMax: 2000 });
    push(invite.replace(/Content-Length: \d+/, 'Content-Length: 1200'));
    let pendingBytesMax = 0;
    for (let turn = 0; turn < 100; turn++) {
      push('x'.repeat(50));
      pendingBytesMax = Math.max(pendingBytesMax, framer.pendingBytes());
    }
    expect(pendingBytesMax).toBeLessThanOrEqual(2050);
  });
});
