// Tests the time bands derived from notes: core reports, threshold breaches and recoveries, and the console's merged
// event log.

import { describe, expect, it } from 'vitest';
import { createEventLog } from '../../../../node/console/server/event-log.ts';
import type { NodeReportEvent } from '../../../../node/core/events.ts';
import { createBreaches, noteBreaches, noteMetAfterTakeover, noteMetAtEnd } from '../../../../node/results/judge/breaches.ts';
import { bandsOf, type Note, type NoteKind } from '../../../../node/results/measure/notes.ts';
import type { ThresholdResult } from '../../../../node/results/schemas/summary-types.ts';
import { type EventNote, noteOf } from '../../../../node/runtime/event-notes.ts';

const ALL_KINDS = new Set<NoteKind>(['election', 'loss', 'move', 'scale', 'threshold', 'fault', 'leave']);

/** Returns the bands for core reports at these times. */
function bands(reports: readonly (readonly [atMs: number, report: NodeReportEvent])[]): unknown[] {
  const rows = reports.map(([atMs, report]) => ({ atMs, ...noteOf(report, (node) => node, 'self') }));
  return bandsOf(rows, ALL_KINDS).map(({ kind, fromMs, toMs }) => [kind, fromMs, toMs]);
}

const down = (node: string, shards: number): NodeReportEvent => ({ event: 'down', node, silentMs: 7000, shards });
const moved = (from: string, to: string, isFirst: boolean): NodeReportEvent => ({
  event: 'moved',
  shards: 1,
  from,
  to,
  handover: 1,
  isFirst,
});
const takenOver = (lost: readonly string[]): NodeReportEvent => ({ event: 'taken-over', handover: 1, shards: 2, lost, tookMs: 1000 });

describe('notes of the core', () => {
  it('make a loss a band from the last message until the takeover, and the handover a separate band', () => {
    const reports = [
      [10_000, down('a', 2)],
      [10_000, moved('a', 'b', true)],
      [10_000, moved('a', 'c', false)],
      [11_000, takenOver(['a'])],
    ] as const;
    expect(bands(reports)).toEqual([
      ['loss', 3000, 11_000],
      ['move', 10_000, 11_000],
    ]);
  });

  it('leave a loss open until its load is taken over or the node returns', () => {
    expect(bands([[10_000, down('a', 2)]])).toEqual([['loss', 3000, null]]);
    expect(
      bands([
        [10_000, down('a', 2)],
        [20_000, { event: 'back', node: 'a' }],
      ]),
    ).toEqual([['loss', 3000, 20_000]]);
    expect(bands([[10_000, down('a', 0)]]), 'nothing to take over').toEqual([['loss', 3000, 10_000]]);
  });

  it('do not end a loss with the handover of a node that left', () => {
    const reports = [
      [10_000, moved('a', 'b', true)],
      [11_000, takenOver(['a'])],
    ] as const;
    expect(bands(reports)).toEqual([['move', 10_000, 11_000]]);
  });

  it('make an election a band from the start of the silence, and the first election an instant', () => {
    const coordinator: NodeReportEvent = { event: 'coordinator', node: 'a', term: 1 };
    const silent: NodeReportEvent = { event: 'coordinator-silent', node: 'a', silentMs: 2500 };
    const rounds = [
      [1000, coordinator],
      [10_000, silent],
      [12_000, { event: 'coordinator', node: 'b', term: 2 }],
      [20_000, { ...silent, node: 'b' }],
      [21_000, { event: 'coordinator-heard', node: 'b' }],
    ] as const;
    expect(bands(rounds)).toEqual([
      ['election', 1000, 1000],
      ['election', 7500, 12_000],
      ['election', 17_500, 21_000],
    ]);
  });

  it('make each scale factor a band, until the load is back to plan', () => {
    const scaled = (group: string, factor: number): NodeReportEvent => ({ event: 'scaled', group, factor, fromMs: 0, agoMs: 500 });
    const scaleEvents = [
      [1000, scaled('callers', 2)],
      [5000, scaled('*', 0)],
      [9000, scaled('*', 1)],
    ] as const;
    expect(bands(scaleEvents)).toEqual([
      ['scale', 500, 4500],
      ['scale', 4500, 8500],
    ]);
  });

  it('include only the requested kinds', () => {
    const rows = [{ atMs: 1, ...noteOf(down('a', 0), (node) => node, 'self') }];
    expect(bandsOf(rows, new Set(['election']))).toEqual([]);
  });
});

describe('thresholds', () => {
  const result = (state: ThresholdResult['state']): ThresholdResult => ({
    selector: 'm',
    expression: 'p(95)<200',
    unit: 'ms',
    limit: 200,
    abortOnFail: false,
    observed: state === 'fail' ? 250 : 150,
    state,
  });

  it('are breached immediately, and met again after holding for five seconds', () => {
    const breaches = createBreaches();
    const states = ['no-samples', 'pass', 'fail', 'pass', 'fail', 'pass', 'pass', 'pass', 'pass', 'pass', 'pass', 'pass'] as const;
    const notes = states.flatMap((state, second) =>
      noteBreaches(breaches, [result(state)], second * 1000).map((note) => ({ ...note, atMs: second * 1000 })),
    );
    expect(notes.map(({ text }) => text)).toEqual([
      'threshold not met: m p(95)<200, measured 250 ms',
      'threshold met again: m p(95)<200, measured 150 ms',
    ]);
    expect(bandsOf(notes, ALL_KINDS).map(({ fromMs, toMs }) => [fromMs, toMs])).toEqual([[2000, 5000]]);
    expect(noteMetAtEnd(notes, [result('pass')]), 'already reported').toEqual([]);
  });

  it('are reported as met at the end if they recovered too late for an event', () => {
    const notes = noteBreaches(createBreaches(), [result('fail')], 0);
    expect(noteMetAtEnd(notes, [result('fail')])).toEqual([]);
    const ended = noteMetAtEnd(notes, [result('pass')]);
    expect(ended.map(({ text }) => text)).toEqual(['threshold met at the end: m p(95)<200, measured 150 ms']);
    const rows = [...notes.map((note) => ({ ...note, atMs: 1000 })), ...ended.map((note) => ({ ...note, atMs: 3000 }))];
    expect(bandsOf(rows, ALL_KINDS).map(({ fromMs, toMs }) => [fromMs, toMs])).toEqual([[1000, 3000]]);
  });
});

it("a breach reported by a lost coordinator ends with its successor's evaluation", () => {
  const threshold = (selector: string, state: ThresholdResult['state']): ThresholdResult => ({
    selector,
    expression: 'p(95)<200',
    unit: 'ms',
    limit: 200,
    abortOnFail: false,
    observed: 1,
    state,
  });
  const before = noteBreaches(createBreaches(), [threshold('a', 'fail'), threshold('b', 'fail')], 0);
  const now = [threshold('a', 'pass'), threshold('b', 'fail'), threshold('c', 'pass')];
  const after = [...noteMetAfterTakeover(now), ...noteBreaches(createBreaches(), now, 0)];
  const rows = [...before.map((note) => ({ ...note, atMs: 1000 })), ...after.map((note) => ({ ...note, atMs: 9000 }))];
  expect(bandsOf(rows, ALL_KINDS).map(({ kind, fromMs, toMs }) => [kind, fromMs, toMs])).toEqual([
    ['threshold', 1000, 9000],
    ['threshold', 1000, 9000],
    ['threshold', 9000, null],
  ]);
  expect(noteMetAfterTakeover([threshold('a', 'no-samples')])).toEqual([]);
});

describe('the event log of the console', () => {
  const note = (number: number, atSwarmMs: number, text: string): EventNote => ({
    ...({ level: 'info', kind: 'join' } satisfies Omit<Note, 'text'>),
    number,
    atSwarmMs,
    text,
  });
  const texts = (log: ReturnType<typeof createEventLog>, from = 0): string[] => log.rows(0, from).map(({ text }) => text);

  it('stores each note once, and returns the new ones', () => {
    const log = createEventLog();
    log.add('a', [note(1, 10, 'one'), note(2, 20, 'two')]);
    const { count, version } = log;
    log.add('a', [note(2, 20, 'two'), note(3, 30, 'three')]);
    expect(texts(log)).toEqual(['one', 'two', 'three']);
    expect(texts(log, count)).toEqual(['three']);
    expect(log.version).toBe(version);
  });

  it('changes its version when older notes are inserted', () => {
    const log = createEventLog();
    log.add('a', [note(3, 30, 'three')]);
    const { version } = log;
    log.add('a', [note(1, 10, 'one'), note(2, 20, 'two'), note(3, 30, 'three')]);
    expect(texts(log)).toEqual(['one', 'two', 'three']);
    expect(log.version).not.toBe(version);
  });

  it("keeps a lost coordinator's notes and continues with its successor's, without duplicates", () => {
    const log = createEventLog();
    log.add('a', [note(1, 10_000, 'joined'), note(2, 60_000, 'threshold not met')]);
    log.add('b', [note(1, 10_001, 'joined'), note(2, 60_003, 'threshold not met'), note(3, 66_000, 'b is coordinator')]);
    expect(texts(log)).toEqual(['joined', 'threshold not met', 'b is coordinator']);
  });
});

it.each([
  [9200, 10_000],
  [7000, 7000],
  [10_500, 10_500],
])('dates a silence since %i ms at %i ms if a fault begins at 10 s', (contactMs, fromMs) => {
  for (const kind of ['loss', 'election'] as const) {
    const rows = [
      { atMs: 10_100, text: 'fault', spans: [{ kind: 'fault', key: 'a', is: 'begin', agoMs: 100 }] },
      { atMs: 15_000, text: 'silent', spans: [{ kind, key: 'b', is: 'begin', agoMs: 15_000 - contactMs }] },
    ] as const;
    expect(bandsOf(rows, new Set([kind]))).toMatchObject([{ fromMs }]);
  }
});
