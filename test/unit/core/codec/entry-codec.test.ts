import { decode as decodeCbor, encode as encodeCbor } from '@ipld/dag-cbor';
import { describe, expect, it } from 'vitest';
import { makeIdentity, verifyByKey, verifyByNode } from '../../../../node/adapters/identity.ts';
import { isSignedCommand, signCommand } from '../../../../node/core/codec/command-signing.ts';
import { createEntryCodec, ENTRY_BYTES_MAX } from '../../../../node/core/codec/entry-codec.ts';
import { createMessageCodec } from '../../../../node/core/codec/message-codec.ts';
import { type EntryDraft, WIRE_VERSION } from '../../../../node/core/messages.ts';
import { author, entryCodec, operator, SWARM, sampleBodies, sampleCommands, sampleEntries } from '../../../support/swarm/wire-samples.ts';

const codeOf = (result: { ok: boolean; problems?: readonly { code: string }[] }): string =>
  result.ok ? 'ok' : (result.problems?.[0]?.code ?? '');
const [first, second] = sampleEntries();
if (first === undefined || second === undefined) throw new Error('no samples');

/** Encodes the sample entry with modified content and its original signature. */
function forged(change: (content: unknown[]) => unknown): Uint8Array {
  const [content, sig] = decodeCbor(entryCodec.encode(second as never)) as [Uint8Array, Uint8Array];
  const parts = decodeCbor(content) as unknown[];
  return encodeCbor([encodeCbor(change(parts)), sig]);
}

describe('an entry', () => {
  it('round-trips and verifies only for its author', () => {
    for (const entry of sampleEntries()) {
      const decoded = entryCodec.decode(entryCodec.encode(entry));
      expect(decoded).toEqual({ ok: true, value: entry });
      expect(entryCodec.isSigned(entry, verifyByNode)).toBe(true);
      expect(entryCodec.isSigned({ ...entry, author: makeIdentity().nodeId }, verifyByNode)).toBe(false);
      expect(entryCodec.isSigned({ ...entry, hash: first.hash.replace(/^./, (digit) => (digit === '0' ? '1' : '0')) }, verifyByNode)).toBe(
        false,
      );
    }
  });

  it('encodes to the same bytes whether it was sealed here or received', () => {
    const received = entryCodec.decode(entryCodec.encode(first));
    expect(received.ok && Buffer.compare(entryCodec.encode({ ...received.value }), entryCodec.encode(first))).toBe(0);
  });

  it('from another swarm has a different hash, so its signature does not verify', () => {
    const foreign = createEntryCodec('another-swarm').decode(entryCodec.encode(first));
    expect(foreign.ok && foreign.value.hash).not.toBe(first.hash);
    expect(foreign.ok && entryCodec.isSigned(foreign.value, verifyByNode)).toBe(false);
  });

  it.each([
    ['an unknown kind', (parts: unknown[]) => parts.with(4, 'coup'), 'QUILT_ENTRY_UNKNOWN_KIND'],
    ['the body of another kind', (parts: unknown[]) => parts.with(4, 'hello'), 'QUILT_ENTRY_MALFORMED'],
    [
      'an unknown role',
      (parts: unknown[]) => parts.with(4, 'hello').with(5, { ...sampleBodies.hello, role: 'king' }),
      'QUILT_ENTRY_MALFORMED',
    ],
    ['an extra key', (parts: unknown[]) => parts.with(5, { ...sampleBodies.vote, extra: 1 }), 'QUILT_ENTRY_MALFORMED'],
    ['a missing key', (parts: unknown[]) => parts.with(5, { term: 3 }), 'QUILT_ENTRY_MALFORMED'],
    ['a wrong type', (parts: unknown[]) => parts.with(5, { ...sampleBodies.vote, term: '3' }), 'QUILT_ENTRY_MALFORMED'],
    ['a fractional term', (parts: unknown[]) => parts.with(5, { ...sampleBodies.vote, term: 3.5 }), 'QUILT_ENTRY_MALFORMED'],
    ['a negative term', (parts: unknown[]) => parts.with(5, { ...sampleBodies.vote, term: -1 }), 'QUILT_ENTRY_MALFORMED'],
    [
      'a term near the largest safe integer',
      (parts: unknown[]) => parts.with(5, { ...sampleBodies.vote, term: 2 ** 53 - 1 }),
      'QUILT_ENTRY_MALFORMED',
    ],
    ['a list as the body', (parts: unknown[]) => parts.with(5, []), 'QUILT_ENTRY_MALFORMED'],
    ['no predecessor', (parts: unknown[]) => parts.with(2, new Uint8Array(0)), 'QUILT_ENTRY_MALFORMED'],
    ['seq zero', (parts: unknown[]) => parts.with(1, 0), 'QUILT_ENTRY_MALFORMED'],
    ['a long author', (parts: unknown[]) => parts.with(0, 'x'.repeat(129)), 'QUILT_ENTRY_MALFORMED'],
    ['one part too many', (parts: unknown[]) => [...parts, 1], 'QUILT_ENTRY_MALFORMED'],
    ['a map as the content', () => ({ author: 'x' }), 'QUILT_ENTRY_MALFORMED'],
  ])('with %s is rejected', (_title, change, code) => {
    expect(codeOf(entryCodec.decode(forged(change)))).toBe(code);
  });

  it('in a non-canonical encoding is rejected', () => {
    const canonical = entryCodec.encode(second);
    // Encodes the length of the outer list in two bytes instead of one (0x82 -> 0x98 0x02), which the dag-cbor decoder
    // rejects.
    expect(codeOf(entryCodec.decode(Buffer.concat([Buffer.from([0x98, 2]), canonical.subarray(1)])))).toBe('QUILT_ENTRY_MALFORMED');
    // The decoder accepts reordered map keys, so the re-encoding check must detect them.
    const [content, sig] = decodeCbor(canonical) as [Uint8Array, Uint8Array];
    const termKey = Buffer.from('647465726d03', 'hex');
    const candidateKey = encodeCbor(['candidate', author.nodeId]).subarray(1);
    const swapped = Buffer.concat([content.subarray(0, content.length - termKey.length - candidateKey.length), candidateKey, termKey]);
    expect(Buffer.compare(swapped, content)).not.toBe(0);
    expect(decodeCbor(swapped)).toEqual(decodeCbor(content));
    expect(codeOf(entryCodec.decode(encodeCbor([new Uint8Array(swapped), sig])))).toBe('QUILT_ENTRY_NOT_CANONICAL');
  });

  it('that is too large is rejected and cannot be sealed', () => {
    expect(codeOf(entryCodec.decode(new Uint8Array(ENTRY_BYTES_MAX + 1)))).toBe('QUILT_ENTRY_TOO_LARGE');
    const claims = Array.from({ length: 90_000 }, (_, shard) => ({ shard, epoch: 1 }));
    const draft = {
      author: 'a',
      seq: 1,
      prev: '',
      lamport: 1,
      kind: 'claim',
      body: { decision: { author: 'a', seq: 1 }, claims },
    } as EntryDraft;
    expect(() => entryCodec.seal(draft, author.sign)).toThrow(/split it into several entries/);
    expect(() => entryCodec.seal({ ...draft, kind: 'bye', body: { reason: 7 } } as never, author.sign)).toThrow(/well formed/);
  });

  it('nested 100,000 levels deep is rejected without a crash', () => {
    expect(codeOf(entryCodec.decode(new Uint8Array(100_000).fill(0x81)))).toBe('QUILT_ENTRY_MALFORMED');
  });

  it('with a __proto__ key is rejected', () => {
    const withKey = (value: string) => JSON.parse(`{"__proto__": ${value}}`);
    const facts = forged((parts) => parts.with(4, 'meeting').with(5, { facts: [{ meeting: 1, values: withKey('"x"') }], torndown: [] }));
    expect(codeOf(entryCodec.decode(facts))).toBe('QUILT_ENTRY_MALFORMED');
    const fault = forged((parts) => parts.with(4, 'fault-report').with(5, { message: withKey('{"x": 1}') }));
    expect(codeOf(entryCodec.decode(fault))).toBe('QUILT_ENTRY_MALFORMED');
    expect(({} as Record<string, unknown>).x).toBeUndefined();
  });
});

describe('messages', () => {
  const messageCodec = createMessageCodec(entryCodec);

  it('skip and count an invalid entry', () => {
    const bytes = encodeCbor({
      v: WIRE_VERSION,
      type: 'entries',
      entries: [entryCodec.encode(first), forged((parts) => parts.with(4, 'coup')), entryCodec.encode(second)],
    });
    const decoded = messageCodec.decodeMessage(bytes);
    expect(decoded).toEqual({ ok: true, value: { message: { type: 'entries', entries: [first, second] }, rejectedEntries: 1 } });
  });

  it.each([
    ['another version', { v: WIRE_VERSION + 1, type: 'have', have: {}, digest: 1, full: true }, 'QUILT_WIRE_VERSION'],
    ['an unknown type', { v: WIRE_VERSION, type: 'toString' }, 'QUILT_MESSAGE_MALFORMED'],
    ['a missing field', { v: WIRE_VERSION, type: 'have', have: {}, digest: 1 }, 'QUILT_MESSAGE_MALFORMED'],
    ['an extra field', { v: WIRE_VERSION, type: 'have', have: {}, digest: 1, full: true, more: 1 }, 'QUILT_MESSAGE_MALFORMED'],
    ['a list', [1], 'QUILT_MESSAGE_MALFORMED'],
    ['nothing', null, 'QUILT_MESSAGE_MALFORMED'],
  ])('with %s are rejected', (_title, message, code) => {
    expect(codeOf(messageCodec.decodeMessage(encodeCbor(message)))).toBe(code);
  });

  it('with many entries are split to fit, without losing or duplicating entries', () => {
    const entries = sampleEntries();
    const parts = messageCodec.encodeEntries(entries, 1500);
    expect(parts.length).toBeGreaterThan(2);
    expect(parts.every((part) => part.byteLength <= 1500)).toBe(true);
    const decodedEntries = parts.flatMap((part) => {
      const decoded = messageCodec.decodeGossip(part);
      return decoded.ok && decoded.value.message.type === 'entries' ? decoded.value.message.entries : [];
    });
    expect(decodedEntries).toEqual(entries);
    expect(messageCodec.encodeEntries([], 1500)).toEqual([]);
    expect(messageCodec.encodeEntries(entries, 1).length).toBe(entries.length);
  });
});

describe('operator commands', () => {
  const verify = (bytes: Uint8Array, signature: Uint8Array): boolean => verifyByKey(operator.publicKey, bytes, signature);

  it.each(Object.values(sampleCommands))('of kind $order are valid only if signed by the operator of this swarm', (command) => {
    const signed = signCommand(SWARM, command, operator.sign);
    expect(isSignedCommand(SWARM, signed, verify)).toBe(true);
    expect(isSignedCommand('another-swarm', signed, verify)).toBe(false);
    expect(isSignedCommand(SWARM, { ...signed, order: { ...command, runId: 'run-2' } as never }, verify)).toBe(false);
    expect(isSignedCommand(SWARM, signCommand(SWARM, command, author.sign), verify)).toBe(false);
    expect(isSignedCommand(SWARM, { order: undefined as never, signature: signed.signature }, verify)).toBe(false);
  });
});
