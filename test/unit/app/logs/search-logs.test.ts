import { describe, expect, it } from 'vitest';
import { type LogFilters, parseLogTime, queryOf, selectSources } from '../../../../node/app/logs/log-filters.ts';
import type { LogSource } from '../../../../node/app/logs/run-logs.ts';
import { searchLogs } from '../../../../node/app/logs/search-logs.ts';
import { stampOf } from '../../../../node/results/storage/logs/log-format.ts';
import { unwrap } from '../../../support/unwrap.ts';

const STARTED_MS = Date.parse('2027-01-31T14:00:00Z');
const stampAt = (seconds: number): string => stampOf(STARTED_MS + seconds * 1000);

/** Chunks of seven bytes split lines and characters. */
function sourceOf(host: string, log: string, kind: LogSource['kind'], lines: readonly string[]): LogSource {
  const bytes = Buffer.from(lines.join('\n'));
  async function* read(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += 7) yield bytes.subarray(at, at + 7);
  }
  return { host, log, kind, node: kind === 'server' ? '' : '12D3KooWabcdef', read };
}

const NODE_LINE = `{"time":"${stampAt(2.5)}"}`;
const SOURCES = [
  sourceOf('web1', 'app', 'server', [`${stampAt(1)} GET /a.b`, `${stampAt(3)} Größe error`]),
  sourceOf('web2', 'app', 'server', [`${stampAt(2)} GET /axb`, `${stampAt(4)} ERROR`]),
  sourceOf('lab1-abcdef', 'node', 'node', [NODE_LINE]),
  sourceOf('lab1-abcdef', 'output', 'output', ['printed']),
];

describe('searching logs', () => {
  it.each<[LogFilters, string[]]>([
    [{}, ['GET /a.b', 'GET /axb', NODE_LINE, 'Größe error', 'ERROR']],
    [{ from: parseLogTime('00:02'), to: parseLogTime('3s') }, ['GET /axb', NODE_LINE]],
    [{ from: parseLogTime('2027-01-31T15:00:04+01:00') }, ['ERROR']],
    [{ grep: ['a.b'] }, ['GET /a.b']],
    [{ grep: ['2027'], log: ['app'] }, []],
    [{ grep: ['error', 'größe'], ignoreCase: true }, ['Größe error']],
    [{ regex: ['^GET'], host: ['web2'] }, ['GET /axb']],
    [{ host: ['lab1'] }, [NODE_LINE]],
    [{ host: ['cdef'], log: ['output'] }, ['printed']],
  ])('%j', async (filters, expected) => {
    const texts: string[] = [];
    const batches = searchLogs(unwrap(selectSources(SOURCES, filters)), unwrap(queryOf(filters, STARTED_MS)), () => {});
    for await (const lines of batches) texts.push(...lines.map(({ text }) => text));
    expect(texts).toEqual(expected);
  });

  it.each<LogFilters>([{ host: ['web3'] }, { log: ['ap'] }, { log: ['output'], to: { runMs: 1 } }])('refuses %j', (filters) => {
    expect(selectSources(SOURCES, filters).ok).toBe(false);
  });

  it('refuses times that it cannot use', () => {
    expect(() => parseLogTime('90')).toThrow('such as 01:30');
    expect(queryOf({ from: { runMs: 1 } }, null).ok).toBe(false);
    expect(queryOf({ from: { runMs: 2 }, to: { runMs: 1 } }, STARTED_MS).ok).toBe(false);
  });
});
