// Tests the Q.931 and TPKT codecs against messages written by hand from the standards.

import { describe, expect, it } from 'vitest';
import { decodeQ931, encodeQ931, Q931_TYPE, type Q931Message } from '../../../../../node/protocols/h323/codec/q931.ts';
import { encodeTpkt, TpktFramer } from '../../../../../node/protocols/h323/codec/tpkt.ts';
import { concat, hex } from '../../../../support/media/captures.ts';

describe('Q.931', () => {
  const head = { type: Q931_TYPE.setup, callReference: 0x1234, isFromCallee: true };
  const withHead = (elements: string): Uint8Array => hex(`08 02 9234 05 ${elements}`);
  const other = (codeset: number, id: number, contents: string) => ({ codeset, id, contents: hex(contents) });

  it.each<[string, Partial<Q931Message>]>([
    ['04 03 8090a3', { bearerCapability: { transfer: 0, channelCount: 1, layer1: 3 } }],
    ['04 04 88188ca5', { bearerCapability: { transfer: 8, channelCount: 12, layer1: 5 } }],
    ['08 02 8291 14 01 0a', { callState: 10, cause: { value: 17, location: 2 } }],
    ['1c 00 1e 02 8088', { facility: hex(''), progress: { value: 8, location: 0 } }],
    ['28 03 41c3a9 2c 01 23', { display: 'Aé', keypad: '#' }],
    ['6c 03 01a037', { callingNumber: { digits: '7', typeAndPlan: 1, presentation: 0x20 } }],
    ['70 03 913439', { calledNumber: { digits: '49', typeAndPlan: 0x11 } }],
    ['34 01 07 7e 0003 05abcd a1', { userUser: hex('abcd'), others: [other(0, 0x34, '07'), other(0, 0xa1, '')] }],
    ['28 01 41 28 01 42', { display: 'A', others: [other(0, 0x28, '42')] }],
    ['08 01 80', { others: [other(0, 0x08, '80')] }],
    ['9e 7e 01 05', { others: [other(6, 0x7e, '05')] }],
  ])('decodes and encodes %s', (elements, fields) => {
    expect(decodeQ931(withHead(elements))).toEqual({ ok: true, value: { ...head, ...fields } });
    expect(concat(encodeQ931({ ...head, ...fields }))).toEqual(withHead(elements));
  });

  it.each<[string, string, Partial<Q931Message>]>([
    ['a display that ends in NUL', '28 02 4100', { display: 'A' }],
    ['a cause with recommendation and diagnostic', '08 04 00809001', { cause: { value: 16, location: 0 } }],
    ['a shift for one element', '9e 28 00 28 01 41', { display: 'A', others: [other(6, 0x28, '')] }],
    ['a locking shift', '96 28 00 28 01 41', { others: [other(6, 0x28, ''), other(6, 0x28, '41')] }],
  ])('decodes %s', (_, elements, fields) => {
    expect(decodeQ931(withHead(elements))).toEqual({ ok: true, value: { ...head, ...fields } });
  });

  it('truncates a long display at a character boundary', () => {
    expect(decodeQ931(encodeQ931({ ...head, display: '会'.repeat(100) }))).toMatchObject({ value: { display: '会'.repeat(26) } });
  });

  it.each([
    ['truncated', hex('08 02 00')],
    ['truncated', withHead('7e 00')],
    ['truncated', withHead('7e ffff 05')],
    ['not-q931', hex('09 02 0001 05')],
    ['too-large', withHead('a1'.repeat(65))],
  ])('rejects as %s', (kind, bytes) => {
    expect(decodeQ931(bytes)).toMatchObject({ failure: { kind } });
  });
});

describe('TPKT', () => {
  function createFramer(): { framer: TpktFramer; packets: Uint8Array[] } {
    const packets: Uint8Array[] = [];
    return { framer: new TpktFramer({ onPacket: (payload) => packets.push(concat(payload)) }), packets };
  }

  it('reassembles packets from reused chunks of any size, and skips keep-alives', () => {
    const stream = hex('03000006 0102 03000004 03000005 03');
    expect(concat(encodeTpkt([hex('0102'), hex(''), hex('03')]))).toEqual(stream);
    for (let size = 1; size <= stream.length; size++) {
      const { framer, packets } = createFramer();
      for (let at = 0; at < stream.length; at += size) {
        const chunk = Buffer.from(stream.subarray(at, at + size));
        expect(framer.push(chunk)).toBeNull();
        chunk.fill(0xff);
      }
      expect([packets, framer.pendingBytes]).toEqual([[hex('0102'), hex('03')], 0]);
    }
  });

  it.each([
    ['48545450', 'not-tpkt'],
    ['03000000', 'invalid'],
  ])('fails permanently after the header %s', (header, kind) => {
    const { framer, packets } = createFramer();
    expect(framer.push(hex(`03000005 01 ${header}`))?.kind).toBe(kind);
    expect(framer.push(hex('03000005 02'))?.kind).toBe(kind);
    expect([packets, framer.pendingBytes]).toEqual([[hex('01')], 0]);
  });
});
