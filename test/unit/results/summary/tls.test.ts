// Tests the report of TLS handshakes, from the workers' counters to the table and the note, and the diagnosis of failed ones.

import { expect, it } from 'vitest';
import { networkCause, networkDetail, networkFields } from '../../../../node/base/network-cause.ts';
import { handshakeCounter } from '../../../../node/protocols/http/transport/tls-handshakes.ts';
import { diagnoseError } from '../../../../node/results/explain/errors/diagnosis.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { tlsNotes, tlsSummary } from '../../../../node/results/measure/sections/tls.ts';
import { tlsTable } from '../../../../node/results/present/view/tls.ts';
import { tlsSummarySchema } from '../../../../node/results/schemas/summary-sections.ts';
import { isAdditive } from '../../../../node/stats/merged-rows.ts';
import { negotiatedTags } from '../../../../node/stats/metrics/tls-metrics.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const USUAL = { version: 'TLSv1.3', cipher: 'TLS_AES_128_GCM_SHA256', alpn: '' };

function summaryOf(nodeCount: number, handshakes: number, keyExchangeOf: (node: number, handshake: number) => string, fallbackNode = -1) {
  const aggregate = createAggregate({ isWinner: () => true });
  const nodes = Array.from({ length: nodeCount }, (_, index) => ({ node: `id${index}`, name: `n${index}` }));
  for (const [index, { node }] of nodes.entries()) {
    const statistics = createStatistics();
    const count = handshakeCounter(statistics.tagged({ group: 'users' }));
    for (let at = 0; at < handshakes; at++)
      count({ ...USUAL, keyExchange: keyExchangeOf(index, at), isResumed: at > 0, ...(index === fallbackNode && { isFallback: true }) });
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

it('counts the handshakes that fell back to node:tls', () => {
  const tls = summaryOf(2, 5, () => 'X25519', 1);
  expect([tls.length, ...tlsNotes(tls)]).toEqual([1, expect.stringMatching(/^5 TLS handshakes used node:tls/)]);
});

it('blames no node for a mix of servers', () => {
  expect(tlsNotes(summaryOf(3, 100, (_node, at) => (at % 2 === 0 ? 'P-384' : 'X25519')))).toEqual([]);
  expect(tlsNotes(summaryOf(3, 100, (node, at) => (node + at === 0 ? 'P-384' : 'X25519')))).toEqual([]);
});

it.each([
  ['DHE-RSA-AES128-GCM-SHA256', 'DHE'],
  ['AES128-SHA', 'RSA'],
  [USUAL.cipher, 'none'],
])('reports the key exchange of %s without a group as %s', (cipher, expected) => {
  expect(negotiatedTags({ ...USUAL, cipher, keyExchange: '' }).key_exchange).toBe(expected);
});

it.each([
  ['ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE', 'ssl/tls alert handshake failure', 'refused the TLS handshake', 'tls.groups'],
  ['ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', 'tlsv13 alert certificate required', 'client certificate', 'cert: FILE'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'tlsv1 alert unknown ca', 'client certificate', 'cert: FILE'],
  ['ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION', 'tlsv1 alert protocol version', 'TLS versions', 'minVersion'],
  ['ERR_SSL_TLSV1_UNRECOGNIZED_NAME', 'tlsv1 unrecognized name', 'host name', 'serverName'],
  ['ERR_SSL_BAD_RECORD_TYPE', 'bad record type', 'connection failed', "target's log"],
  ['CERT_HAS_EXPIRED', 'certificate has expired', 'not trusted', 'dates'],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'unable to verify the first certificate', 'not trusted', 'intermediate'],
  ['INVALID_PURPOSE', 'unsuitable certificate purpose', 'not trusted', 'replace'],
  ['UNSPECIFIED', 'EE certificate key too weak', 'not trusted', 'replace'],
])('explains %s', (code, reason, text, hint) => {
  const framed = `407D030A4E7F0000:error:0A000410:SSL routines:ssl3_read_bytes:${reason}:../ssl/record/rec_layer_s3.c:918:SSL alert number 40\n`;
  const error = { code, message: code.startsWith('ERR_SSL') ? framed : reason };
  const example = networkDetail(error, 'shop.example');
  expect(example).toBe(reason);
  const diagnosis = diagnoseError({ cause: networkCause(error).cause, fields: networkFields(error) });
  expect(diagnosis.text).toContain(`${text} (${reason})`);
  expect(diagnosis.hint).toContain(hint);
});
