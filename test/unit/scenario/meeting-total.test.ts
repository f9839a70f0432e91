// Tests counting the load in meetings: in a plan, in the load line, and in the steps of a capacity search.

import { describe, expect, it } from 'vitest';
import { ok } from '../../../node/base/errors.ts';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { endpointType } from '../../../node/endpoints/http/index.ts';
import { endpointType as sipType } from '../../../node/endpoints/sip/index.ts';
import { expandShard, makePlan } from '../../../node/plan/plan.ts';
import type { ScaleCommand } from '../../../node/plan/plan-types.ts';
import type { ValidScenario } from '../../../node/plan/scenario-types.ts';
import { writeConstantLoadScenario } from '../../../node/scenario/constant-load.ts';
import { NO_FILES } from '../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { type LoadTotal, writeTotal } from '../../../node/scenario/total.ts';
import { unwrap } from '../../support/unwrap.ts';

const ROOMS = new TextEncoder().encode('room\na\nb\nc\nd\ne\n');
const files = { ...NO_FILES, fileExists: () => true, read: () => ok(ROOMS) };
const parse = (text: string, total: LoadTotal = {}) =>
  parseScenario(writeTotal(text, total), 'x.yaml', { endpointTypes: [endpointType, sipType], files });

function problemsOf(text: string, total: LoadTotal): string {
  const parsed = parse(text, total);
  return parsed.ok ? '' : renderProblems(parsed.problems);
}

const SHAPE = 'shape: [{ ramp: 100%, over: 2s }, { hold: 8s }]';
const group = (keys: string, path: string): string => `{ type: http, ${keys}, behavior: { requests: [{ url: 'http://a/${path}' }] } }`;
const OUTSIDERS = `  visitors: ${group(`load: { endpoints: 7, ${SHAPE} }`, '')}\n`;
const scenarioOf = (path: string, keys = ''): string => `name: x
meetings: { count: 2 }
data: { rooms: { file: rooms.csv } }
groups:
  members: ${group(`${keys}perMeeting: 3, load: { ${SHAPE} }`, path)}
${OUTSIDERS}`;
const NUMBERED = scenarioOf('${meeting.index}');
const LISTED = scenarioOf('${data.room}', 'data: rooms, ');

const sessionsAt = (scenario: ValidScenario, atMs: number, scales: ScaleCommand[] = []) =>
  makePlan(scenario)
    .shards.flatMap((shard) => [...expandShard(scenario, shard, scales)])
    .filter(({ startMs, stopMs }) => startMs <= atMs && atMs < stopMs);

/** Counts the endpoints by the index of their meeting, which is -1 outside meetings. */
function membersAt(scenario: ValidScenario, atMs: number, scales?: ScaleCommand[]): Record<string, number> {
  const byMeeting = Map.groupBy(sessionsAt(scenario, atMs, scales), ({ meetingIndex }) => meetingIndex);
  return Object.fromEntries([...byMeeting].map(([meeting, members]) => [meeting, members.length]));
}

describe('a number of meetings', () => {
  it('keeps the members of each meeting, and the load outside meetings', () => {
    expect(membersAt(unwrap(parse(NUMBERED, { meetings: 3 })), 5000)).toEqual({ 0: 3, 1: 3, 2: 3, '-1': 7 });
    expect(membersAt(unwrap(parse(NUMBERED, { meetings: 1 })), 5000)).toEqual({ 0: 3, '-1': 7 });
  });

  it('also scales a group that is spread over the meetings', () => {
    const spread = NUMBERED.replace('perMeeting: 3, load: { ', 'meetings: round-robin, load: { endpoints: 8, ');
    expect(membersAt(unwrap(parse(spread, { meetings: 3 })), 5000)).toEqual({ 0: 4, 1: 4, 2: 4, '-1': 7 });
  });

  it('gives all members of a meeting the same room of a list', () => {
    const members = sessionsAt(unwrap(parse(LISTED, { meetings: 4 })), 5000).filter(({ groupIndex }) => groupIndex === 0);
    expect(members).toHaveLength(12);
    expect(members.map(({ dataRow }) => dataRow)).toEqual(members.map(({ meetingIndex }) => meetingIndex));
  });

  it.each([
    ['more meetings than a list has', LISTED, { meetings: 6 }, '6 meetings need 6 rooms, but rooms.csv lists 5'],
    ['more meetings than a constant address has', scenarioOf('room'), { meetings: 3 }, 'has fixed rooms for 2 meetings'],
    ['a scenario without meetings', `name: x\ngroups:\n${OUTSIDERS}`, { meetings: 3 }, 'no group joins one'],
    ['a number of users as well', NUMBERED, { meetings: 3, endpoints: 50 }, '--meetings cannot be combined with --users'],
  ])('refuses %s', (_name, text, total, message) => {
    expect(problemsOf(text, total)).toContain(message);
  });
});

it.each([
  ['a table of accounts', 'sip:100@127.0.0.1', '${data.room}', 'has fixed rooms for 2 meetings'],
  ["the meeting's index in the caller", 'sip:${data.room}@127.0.0.1', '${meeting.index}', 'rooms.csv lists 5'],
])('does not take %s for further rooms', (_name, call, from, message) => {
  const behavior = { server: 'sip:127.0.0.1', call, from: `sip:${from}@127.0.0.1` };
  const phones = `{ type: sip, data: rooms, perMeeting: 3, load: { ${SHAPE} }, behavior: ${JSON.stringify(behavior)} }`;
  const text = `name: x\nmeetings: { count: 2 }\ndata: { rooms: { file: rooms.csv } }\ngroups:\n  phones: ${phones}\n`;
  expect(problemsOf(text, { meetings: 6 })).toContain(message);
});

it.each([
  [2, 1],
  [5, 0],
])('warns if a list of five rooms would scatter the members of %d verified meetings', (count, warnings) => {
  const behavior = "{ server: 'sip:127.0.0.1', call: 'sip:${data.room}@127.0.0.1' }";
  const phones = `{ type: sip, data: rooms, perMeeting: 3, load: { ${SHAPE} }, behavior: ${behavior} }`;
  const text = `name: x\nmeetings: { count: ${count}, verify: true }\ndata: { rooms: { file: rooms.csv } }\ngroups:\n  phones: ${phones}\n`;
  const countOf = (total: LoadTotal): number => unwrap(parse(text, total)).notes.filter(({ code }) => code === 'QUILT_TOTAL').length;
  expect([countOf({}), countOf({ meetings: 2 })]).toEqual([warnings, 0]);
});

it('notes that a number of users resizes the meetings', () => {
  const notesOf = (total: LoadTotal) => unwrap(parse(NUMBERED, total)).notes.map(({ hint }) => hint);
  expect(notesOf({ endpoints: 26 })).toEqual([expect.stringContaining('--meetings')]);
  expect([notesOf({ endpoints: 13 }), notesOf({ for: 5000 }), notesOf({ meetings: 9 })]).toEqual([[], [], []]);
});

it('scales the stages with the load', () => {
  const [members] = unwrap(parse(NUMBERED, { meetings: 7, for: 20_000 })).groups;
  expect(members?.load.stages).toMatchObject([
    { fromMs: 0, toMs: 4000, fromLevel: 0, toLevel: 21 },
    { fromMs: 4000, toMs: 20_000, peakLevel: 21 },
  ]);
});

it.each([NUMBERED, LISTED])('occupies only whole meetings at each load of a search', (text) => {
  const load = { factor: 1, meetings: { count: 5, occupied: 2 }, rampMs: 1000, holdMs: 10_000 };
  const scenario = unwrap(parse(writeConstantLoadScenario(text, unwrap(parse(text)), load)));
  expect(scenario.meetings?.count).toBe(5);
  const scales = [{ group: 'members', factor: 3 / 2, atMs: 5000 }];
  expect(membersAt(scenario, 4000, scales)).toEqual({ 0: 3, 1: 3, '-1': 7 });
  expect(membersAt(scenario, 6000, scales)).toEqual({ 0: 3, 1: 3, 2: 3, '-1': 7 });
});
