// Tests the report of TLS handshakes, from the workers' counters to the table and the note.

import { expect, it } from 'vitest';
import { handshakeCounter } from '../../../../node/protocols/http/transport/tls-handshakes.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/aggregate/aggregate.ts';
import { tlsTable } from '../../../../node/results/render/view/tls.ts';
import { tlsSummarySchema } from '../../../../node/results/schemas/summary-sections.ts';
import { tlsNotes, tlsSummary } from '../../../../node/results/summary/summary-tls.ts';
import { isAdditive } from '../../../../node/stats/merged-rows.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const USUAL = { version: 'TLSv1.3', cipher: 'TLS_AES_128_GCM_SHA256', alpn: '' };

function summaryOf(nodeCount: number, handshakes: number, keyExchangeOf: (node: number, handshake: number) => string) {
  const aggregate = createAggregate({ isWinner: () => true });
  const nodes = Array.from({ length: nodeCount }, (_, index) => ({ node: `id${index}`, name: `n${index}` }));
  for (const [index, { node }] of nodes.entries()) {
    const statistics = createStatistics();
    const count = handshakeCounter(statistics.tagged({ group: 'users' }));
    for (let at = 0; at < handshakes; at++) count({ ...USUAL, keyExchange: keyExchangeOf(index, at), isResumed: at > 0 });
    const { series } = statistics.snapshot();
    expect(series.some(isAdditive)).toBe(false);
    addWindowToAggregate(aggregate, node, { ...makeWindow({ number: 1 }), series });
  }
  return tlsSummarySchema.parse(tlsSummary(aggregate, nodes));
}

it('has one row for all names of a group, with full and resumed handshakes', () => {
  const tls = summaryOf(2, 10, (node) => (node === 0 ? 'prime256v1' : 'secp256r1'));
  expect(tlsTable({ tls }).rows.map((row) => row.map(({ text }) => text))).toEqual([
    ['users', 'TLSv1.3', USUAL.cipher, 'P-256', 'none', '2', '18', 'all'],
  ]);
});

it('names a few of the nodes that differ', () => {
  expect(tlsNotes(summaryOf(1000, 5, (node) => (node < 5 ? 'secp384r1' : 'x25519')))).toEqual([
    `the nodes differ in TLS: 995 nodes negotiated TLSv1.3, ${USUAL.cipher}, X25519, but n0, n1, n2 and 2 more never did (users)`,
  ]);
});

it('blames no node for a mix of servers', () => {
  expect(tlsNotes(summaryOf(3, 100, (_node, at) => (at % 2 === 0 ? 'P-384' : 'X25519')))).toEqual([]);
  expect(tlsNotes(summaryOf(3, 100, (node, at) => (node + at === 0 ? 'P-384' : 'X25519')))).toEqual([]);
});
