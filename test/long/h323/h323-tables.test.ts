// Checks the H.323 PER tables against tshark, whose decoders are generated from the ITU's ASN.1. A round trip through
// our own codec cannot reveal a wrong range, a missing `...` or two swapped fields. The tests encode random values that
// cover every field of every table, and tshark must decode the same names, nesting, order and values.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { createRng } from '../../../node/base/rng.ts';
import { H323UserInformation } from '../../../node/protocols/h323/codec/h225.ts';
import { Signed, TimeStamp } from '../../../node/protocols/h323/codec/h235.ts';
import { MultimediaSystemControlMessage } from '../../../node/protocols/h323/codec/h245.ts';
import { encodePer } from '../../../node/protocols/h323/codec/per/codec.ts';
import { type AsnType, type BitString, choice, integer, sequence, UNSUPPORTED } from '../../../node/protocols/h323/codec/per/schema.ts';
import { encodeQ931, Q931_TYPE } from '../../../node/protocols/h323/codec/q931.ts';
import { LAYER_1, TRANSFER } from '../../../node/protocols/h323/codec/q931-elements.ts';
import { RasMessage } from '../../../node/protocols/h323/codec/ras.ts';
import { membersOf, pathsOf, type RandomValueOptions, randomValue } from '../../support/h323/per-values.ts';
import { buildPcap, concat, hex, u16 } from '../../support/media/captures.ts';
import { needs } from '../../support/prerequisites.ts';

const tshark = needs('tshark');
const folder = mkdtempSync(join(tmpdir(), 'quilt-tables-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Frames of link type 252 name their dissector in tag 12. */
function dissect(dissector: string, messages: readonly Uint8Array[], ...flags: string[]): string {
  const head = concat(u16(12), u16(8), Buffer.from(dissector.padEnd(8, '\0')), new Uint8Array(4));
  const frames = messages.map((bytes, seconds) => ({ seconds, fraction: 0, bytes: concat(head, bytes) }));
  const file = join(folder, 'messages.pcap');
  writeFileSync(file, buildPcap(frames, { linkType: 252 }));
  const result = spawnSync('tshark', ['-n', '-r', file, ...flags], {
    env: { ...process.env, TZ: 'UTC' },
    encoding: 'utf8',
    maxBuffer: 2 ** 29,
  });
  expect(result.status, result.stderr).toBe(0);
  return result.stdout;
}

interface Field {
  readonly label: string;
  readonly show: string;
  readonly bytes: string;
  readonly children: Field[];
}

/** Returns the H.225.0, H.235 and H.245 fields of one PDML packet. */
function fieldsOf(packet: string): Field[] {
  const top: Field[] = [];
  const stack = [top];
  for (const tag of packet.split(/(?=<)/).map((each) => each.trim())) {
    if (tag === '</field>') stack.pop();
    if (!tag.startsWith('<field')) continue;
    const attribute = (name: string): string => tag.split(` ${name}="`)[1]?.split('"')[0] ?? '';
    const isWanted = /^h2[234]5\./.test(attribute('name')) && attribute('hide') === '' && !attribute('name').endsWith('.Manufacturer');
    const field = {
      label:
        attribute('showname')
          .replace(/^[01. ]+| \[truncated\]/g, '')
          .split(':')[0] ?? '',
      show: attribute('show'),
      bytes: attribute('value'),
      children: [],
    };
    const siblings = stack.at(-1) ?? top;
    if (isWanted) siblings.push(field);
    if (!tag.endsWith('/>')) stack.push(isWanted ? field.children : siblings);
  }
  return top;
}

const normalizeName = (name: string): string => name.replace(/^profileAndLevel|[-_]/g, '').toLowerCase();
const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Fields that tshark names differently from our tables. */
const RENAMED: Record<string, string> = {
  nonStandard: 'nonStandardData',
  nonStandardIdentifier: 'nonStandard',
  pictureRate: 'framesPerSecond',
};
/** tshark shows H.245 embedded in an octet string as a sibling field. */
const isDirectChild = ({ label }: Field): boolean => label !== 'PDU Type' && label !== 'OpenLogicalChannel';
/** We cannot generate the content of an opaque field, and tshark cannot decode signed tokens, so the comparison stops at their names. */
const END = ': the comparison ends here';

/** Describes the first difference between tshark's `field` and `value`. */
function difference(type: AsnType, value: unknown, field: Field): string | undefined {
  if (type === Signed) return END;
  if (type.shape === TimeStamp.shape) return Date.parse(field.show) === Number(value) * 1000 ? undefined : `: is read as ${field.show}`;
  const { shape } = type;
  const children = field.children.filter(isDirectChild);
  const mismatch = (ours: string, ...theirs: string[]) => (theirs.includes(ours) ? undefined : `: ${ours} is read as ${field.show}`);
  const shownBytes = field.show.replaceAll(':', '');
  switch (shape.kind) {
    case 'null':
      return undefined;
    case 'opaque':
      return END;
    case 'open':
      return difference(shape.inner, value, field);
    case 'recursive':
      return difference(shape.resolve(), value, field);
    case 'boolean':
      return mismatch(String(value), String(/^(1|True)$/.test(field.show)));
    case 'octets':
      return mismatch(hexOf(value as Uint8Array), field.bytes, shownBytes);
    case 'bits':
      return mismatch(hexOf((value as BitString).bytes), shownBytes);
    case 'list': {
      const items = value as unknown[];
      const found = children.slice(0, items.length).map((child, index) => difference(shape.item, items[index], child));
      return (
        found.find(Boolean) ?? (items.length === children.length ? undefined : `: ${items.length} items are read as ${children.length}`)
      );
    }
    case 'sequence':
    case 'choice': {
      const fields = value as Record<string, unknown>;
      // tshark omits an empty bit string.
      const members = membersOf(shape).filter(([name]) => name in fields && (fields[name] as BitString | null)?.bitCount !== 0);
      for (const [index, [name, member]] of members.entries()) {
        const child = children[index];
        if (child === undefined || (normalizeName(child.label) !== normalizeName(name) && child.label !== RENAMED[name]))
          return `.${name} is read as ${child?.label}`;
        const found = difference(member, fields[name], child);
        if (found) return `.${name}${found}`;
      }
      const extra = children[members.length];
      return extra && `: ${extra.label} was not sent`;
    }
    default:
      return mismatch(String(value), field.show);
  }
}

const randomOptions: RandomValueOptions = {
  rng: createRng(691),
  allows: (name, type) => type.shape.kind !== 'opaque' && type !== Signed && name !== 'cryptoSignedToken',
  // tshark decodes these fields, although our tables treat them as plain bytes.
  given(name, { shape }) {
    if (name === 'fastStart') return [hex('00 0064 06 04 0100')];
    if (name === 'h245Control' || name === 'parallelH245Control') return [hex('0900 07')];
    if (name === 'returnedFunction') return hex('0900 07');
    // All zeros encodes the smallest value of almost any type.
    return shape.kind === 'opaque' ? new Uint8Array(40) : undefined;
  },
};

const VALUES_PER_PATH = 4;

function differences(dissector: string, type: AsnType): string[] {
  const values = pathsOf(type).flatMap((path) => Array.from({ length: VALUES_PER_PATH }, () => randomValue(type, randomOptions, path)));
  const messages = values.map((value) => encodePer(type, value));
  const packets = dissect(dissector, messages, '-T', 'pdml').split('<packet>').slice(1);
  expect(packets.length).toBe(values.length);
  const found = packets.map((packet, index) => {
    const [top] = fieldsOf(packet);
    if (top === undefined) return 'not dissected';
    return (
      difference(type, values[index], top) ??
      (packet.includes('_ws.malformed') ? `malformed: ${hexOf(encodePer(type, values[index]))}` : undefined)
    );
  });
  return [...new Set(found.filter((each) => each !== undefined).filter((each) => !each.endsWith(END)))];
}

describe.skipIf(tshark.isMissing)(tshark.title('tshark'), { timeout: 300_000 }, () => {
  it('decodes our call signaling identically', () => expect(differences('h323ui', H323UserInformation)).toEqual([]));
  it('decodes our RAS identically', () => expect(differences('h225.ras', RasMessage)).toEqual([]));
  it('decodes our H.245 identically', () => expect(differences('h245dg', MultimediaSystemControlMessage)).toEqual([]));

  it('reveals a range that is off by one, although no packet is malformed', () => {
    const offByOne = sequence({ requestSeqNum: integer(0, 65_534) }, {});
    const root = membersOf(RasMessage.shape)
      .slice(0, 25)
      .map(([name]) => [name, name === 'unknownMessageResponse' ? offByOne : UNSUPPORTED]);
    expect(differences('h225.ras', choice(Object.fromEntries(root), {}))[0]).toMatch(/requestSeqNum: \d+ is read as \d+/);
  });

  it('decodes our Q.931 information elements identically', () => {
    const message = encodeQ931({
      type: Q931_TYPE.setup,
      callReference: 0x1234,
      isFromCallee: true,
      bearerCapability: { transfer: TRANSFER.unrestrictedDigital, channelCount: 12, layer1: LAYER_1.h221 },
      cause: { value: 17, location: 2 },
      callState: 10,
      progress: { value: 8, location: 0 },
      display: 'Room 7',
      keypad: '12#',
      callingNumber: { digits: '100', presentation: 0x20 },
      calledNumber: { digits: '200' },
    });
    const text = dissect('q931', [message], '-V');
    const lines = [
      'Message sent to originating side',
      'Call reference value: 1234',
      'SETUP',
      'Unrestricted digital information',
      'Multirate',
      'H.221',
      'User busy',
      'Call state: Active',
      'In-band information',
      'Room 7',
      '12#',
      'Presentation restricted',
      "Calling party number: '100'",
      "Called party number: '200'",
    ];
    for (const line of lines) expect(text).toContain(line);
  });
});
