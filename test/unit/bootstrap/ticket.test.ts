import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { decodeTicket, encodeTicket, type Ticket } from '../../../bootstrap/ticket.ts';
import { makeIdentity } from '../../../node/adapters/identity.ts';
import { unwrap } from '../../support/unwrap.ts';

const operator = makeIdentity();
const NOW = 1_800_000_000_000;
const ticket: Ticket = {
  swarmId: 'swarm-7f3a9c',
  swarmKey: new Uint8Array(32).fill(7),
  operatorKey: operator.publicKey,
  seeds: [`/ip4/203.0.113.17/tcp/4001/p2p/${makeIdentity().nodeId}`],
  expectNodes: 12,
  joinWithinMs: 600_000,
  witnesses: 1,
  expiresWallMs: NOW + 3_600_000,
  program: '0.1.0+0123456789ab',
};
const codeOf = (result: { ok: boolean; problems?: readonly { code: string }[] }): string =>
  result.ok ? 'ok' : (result.problems?.[0]?.code ?? '');
const encoded = (() => {
  const result = encodeTicket(ticket, operator.sign);
  if (!result.ok) throw new Error('not encoded');
  return result.value;
})();

/** Modifies the content and recomputes the checksum, as a forger would. */
function forge(change: (body: Buffer) => void): string {
  const body = Buffer.from(encoded.slice('quilt4-'.length), 'base64url').subarray(0, -4);
  change(body);
  const checksum = createHash('sha256').update('quilt4-').update(body).digest().subarray(0, 4);
  return `quilt4-${Buffer.concat([body, checksum]).toString('base64url')}`;
}

describe('a ticket', () => {
  it('is one line that fits a terminal and round-trips all fields', () => {
    expect(encoded).toMatch(/^quilt4-[A-Za-z0-9_-]+$/);
    expect(encoded.length).toBeLessThanOrEqual(400);
    expect(decodeTicket(encoded, NOW)).toEqual({ ok: true, value: ticket });
  });

  it('has the same prefix with its optional fields, and round-trips them', () => {
    const full = { ...ticket, isLedBySeed: true, minNodes: 9, coordinatorTimeoutMs: 30_000, founder: 'observer' };
    const text = unwrap(encodeTicket(full, operator.sign));
    expect(text).toMatch(/^quilt4-/);
    expect(decodeTicket(text, NOW)).toEqual({ ok: true, value: full });
  });

  it('tolerates line breaks and surrounding spaces', () => {
    const wrapped = `  ${encoded.slice(0, 70)}\r\n${encoded.slice(70, 150)}\n  ${encoded.slice(150)}\n`;
    expect(decodeTicket(wrapped, NOW)).toEqual({ ok: true, value: ticket });
  });

  it.each([
    ['a whole command', (text: string) => `quilt-swarm join ${text} --label region=eu`],
    ['a quoted env file value', (text: string) => `"${text}"`],
    ['a quoted email reply', (text: string) => `> ${text.slice(0, 70)}\n> ${text.slice(70)}\n> Best regards`],
    ['a sentence', (text: string) => `Take ${text}.`],
    ['invisible characters', (text: string) => `\ufeff${text}\u200b`],
  ])('is found in %s', (_, embed) => {
    expect(decodeTicket(embed(encoded), NOW)).toEqual({ ok: true, value: ticket });
  });

  it('that is truncated at any point is reported as damaged, not forged', () => {
    for (let length = 'quilt4-'.length; length < encoded.length; length++) {
      expect(codeOf(decodeTicket(encoded.slice(0, length), NOW)), `${length}`).toBe('QUILT_TICKET_DAMAGED');
    }
    expect(codeOf(decodeTicket(`${encoded}A`, NOW))).toBe('QUILT_TICKET_DAMAGED');
    expect(codeOf(decodeTicket(encoded + encoded, NOW))).toBe('QUILT_TICKET_DAMAGED');
  });

  it('that is altered with a valid checksum is reported as forged', () => {
    const expectNodesAt = (body: Buffer): number => body.length - 40;
    expect(
      codeOf(
        decodeTicket(
          forge((body) => {
            body[expectNodesAt(body)]! ^= 1;
          }),
          NOW,
        ),
      ),
    ).toBe('QUILT_TICKET_FORGED');
    expect(
      codeOf(
        decodeTicket(
          forge((body) => {
            body[5]! ^= 1;
          }),
          NOW,
        ),
      ),
    ).toBe('QUILT_TICKET_FORGED');
    expect(
      codeOf(
        decodeTicket(
          forge(() => {}),
          NOW,
        ),
      ),
    ).toBe('ok');
    const signedByOtherKey = encodeTicket(ticket, makeIdentity().sign);
    expect(signedByOtherKey.ok && codeOf(decodeTicket(signedByOtherKey.value, NOW))).toBe('QUILT_TICKET_FORGED');
  });

  it('is valid until it expires, and reports the expiry time', () => {
    expect(codeOf(decodeTicket(encoded, ticket.expiresWallMs - 1))).toBe('ok');
    const result = decodeTicket(encoded, ticket.expiresWallMs);
    expect(codeOf(result)).toBe('QUILT_TICKET_EXPIRED');
    expect(!result.ok && result.problems[0]?.message).toContain('2027-01-15T09:00:00.000Z');
  });

  it.each([
    ['', 'QUILT_TICKET_MALFORMED'],
    ['hello', 'QUILT_TICKET_MALFORMED'],
    ['quilt4', 'QUILT_TICKET_MALFORMED'],
    ['quilt4-', 'QUILT_TICKET_DAMAGED'],
    ['quilt2-abc', 'QUILT_TICKET_VERSION'],
    ['quilt3-abc', 'QUILT_TICKET_VERSION'],
    ['quilt40-abc', 'QUILT_TICKET_VERSION'],
    [`quilt4-${'A'.repeat(100_000)}`, 'QUILT_TICKET_DAMAGED'],
    [`quilt4-${Buffer.alloc(200).toString('base64url')}`, 'QUILT_TICKET_DAMAGED'],
  ])('%.20s is rejected as %s', (text, code) => {
    expect(codeOf(decodeTicket(text, NOW))).toBe(code);
  });

  it.each<[string, Partial<Ticket>]>([
    ['a swarm id with a slash', { swarmId: 'a/b' }],
    ['a short key', { swarmKey: new Uint8Array(31) }],
    ['no seed', { seeds: [] }],
    ['nine seeds', { seeds: Array.from({ length: 9 }, () => '/ip4/1.2.3.4/tcp/1') }],
    ['zero expected nodes', { expectNodes: 0 }],
    ['a fractional witness count', { witnesses: 0.5 }],
    ['a line break in the program version', { program: 'a\nb' }],
  ])('with %s cannot be encoded', (_what, change) => {
    expect(codeOf(encodeTicket({ ...ticket, ...change }, operator.sign))).toBe('QUILT_TICKET_CONTENT');
  });
});
