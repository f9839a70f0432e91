// Pins the bytes of wire version 6. If this test fails, nodes of the previous build cannot understand this one:
// increase WIRE_VERSION, let this fixture replace that of the previous version, and add an upgrade step in docs/releases.
// `vitest -u` rewrites the fixture.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { bodyShapes } from '../../node/core/codec/entry-validators.ts';
import { createMessageCodec } from '../../node/core/codec/message-codec.ts';
import { entryCodec, sampleEntries, sampleGossip, sampleMessages } from '../support/swarm/wire-samples.ts';

const FIXTURE = new URL('wire-v6.txt', import.meta.url);
const messageCodec = createMessageCodec(entryCodec);
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

describe('wire version 6', () => {
  it('has a sample of every kind of entry', () => {
    expect(new Set(sampleEntries().map(({ kind }) => kind))).toEqual(new Set(Object.keys(bodyShapes)));
  });

  it('encodes every entry and message to the recorded bytes', async () => {
    const lines = [
      ...sampleEntries().map((entry) => `entry ${entry.kind} ${entry.hash} ${hex(entryCodec.encode(entry))}`),
      ...Object.values(sampleGossip()).map((gossip) => `gossip ${gossip.type} - ${hex(messageCodec.encodeGossip(gossip))}`),
      ...Object.values(sampleMessages()).map((message) => `message ${message.type} - ${hex(messageCodec.encodeMessage(message))}`),
    ];
    await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot(FIXTURE.pathname);
  });

  it('decodes the recorded bytes to the original values', () => {
    const entries = new Map(sampleEntries().map((entry) => [entry.kind, entry]));
    const gossips = sampleGossip();
    const messages = sampleMessages();
    const lines = readFileSync(FIXTURE, 'utf8').trim().split('\n');
    expect(lines.length).toBe(entries.size + Object.keys(gossips).length + Object.keys(messages).length);
    for (const line of lines) {
      const [category = '', type = '', hash, bytes = ''] = line.split(' ');
      const raw = new Uint8Array(Buffer.from(bytes, 'hex'));
      if (category === 'entry') {
        const decoded = entryCodec.decode(raw);
        expect(decoded, line).toEqual({ ok: true, value: entries.get(type as never) });
        expect(decoded.ok && decoded.value.hash).toBe(hash);
      } else {
        const decoded = category === 'gossip' ? messageCodec.decodeGossip(raw) : messageCodec.decodeMessage(raw);
        const original = category === 'gossip' ? gossips[type as keyof typeof gossips] : messages[type as keyof typeof messages];
        expect(decoded, line).toEqual({ ok: true, value: { message: original, rejectedEntries: 0 } });
      }
    }
  });
});

it('rejects the messages of wire version 5 as another version', () => {
  const lines = readFileSync(new URL('wire-v5.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  const messages = lines.filter((line) => !line.startsWith('entry ')).map((line) => Buffer.from(line.split(' ')[3] ?? '', 'hex'));
  expect(messages).toHaveLength(15);
  for (const bytes of messages) expect(messageCodec.decodeMessage(bytes)).toMatchObject({ problems: [{ code: 'QUILT_WIRE_VERSION' }] });
});
