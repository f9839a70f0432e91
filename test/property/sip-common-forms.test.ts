// The SIP parser has shortcuts for the usual forms of Via, From and To. Optional whitespace sends a value through the
// general parser instead, and both must give the same result.

import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseSip } from '../../node/protocols/sip/codec/parse.ts';
import { parseVia } from '../../node/protocols/sip/codec/via.ts';

const oneOf = (...texts: string[]) => fc.constantFrom(...texts);
const joined = (...parts: fc.Arbitrary<string>[]) => fc.tuple(...parts).map((texts) => texts.join(''));

describe('common forms', () => {
  it('of Via are parsed as by the general parser', () => {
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
    fc.assert(property, { numRuns: 1_000 });
  });

  it('of To are parsed as by the general parser', () => {
    const noise = fc.string({ unit: oneOf('"', '\\', '<', '>', ';', ' ', 'a'), maxLength: 3 });
    const tagOf = (to: string): string | null => {
      const head = `SIP/2.0 200 OK\r\nv: SIP/2.0/UDP a\r\nf: <sip:a>\r\nt: ${to}\r\ni: 1\r\nCSeq: 1 BYE\r\n\r\n`;
      const parsed = parseSip(Buffer.from(head));
      return parsed.ok ? parsed.message.toTag : null;
    };
    const property = fc.property(joined(oneOf('', '"'), noise, oneOf('', '" '), oneOf('<sip:b'), noise), (address) => {
      expect(tagOf(`${address}>;tag=1`)).toBe(tagOf(`${address}>;tag =1`));
    });
    fc.assert(property, { numRuns: 1_000 });
  });
});
