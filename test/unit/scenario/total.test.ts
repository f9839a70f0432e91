// Tests scaling the total load with `total:` or flags, and scenarios generated from a URL.

import { describe, expect, it } from 'vitest';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { curvePeak } from '../../../node/plan/load-profile.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { NO_FILES } from '../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { isAddress, quickRun, quickScenario } from '../../../node/scenario/quick.ts';
import { type LoadTotal, writeTotal } from '../../../node/scenario/total.ts';

const endpointTypes = [...(await loadEndpointTypes()).values()];
const parse = (text: string) => parseScenario(text, 'x.yaml', { endpointTypes, files: NO_FILES });
const parseValid = (text: string) => {
  const parsed = parse(text);
  if (!parsed.ok) throw new Error(renderProblems(parsed.problems));
  return parsed.value;
};

const group = (load: string): string => `{ type: http, load: ${load}, behavior: { requests: [{ url: 'http://a/' }] } }`;
const twoGroups = `name: two # of them
groups:
  few: ${group('{ endpoints: 10, shape: [{ ramp: 100%, over: 10s }, { hold: 10s }] }')}
  many: ${group('{ endpoints: 23, shape: [{ step: 100%, for: 40s }] }')}
`;
const peaks = (total: LoadTotal): number[] =>
  parseValid(writeTotal(twoGroups, total)).groups.map(({ load }) => Math.round(curvePeak(load.segments) * 1e6) / 1e6);

describe('a total', () => {
  it('is split into whole endpoints in proportion to the groups', () => {
    expect(peaks({ endpoints: 330 })).toEqual([100, 230]);
    expect(peaks({ endpoints: 10 })).toEqual([3, 7]);
    expect(makePlan(parseValid(writeTotal(twoGroups, { endpoints: 330 }))).activeMax).toBe(330);
  });

  it('keeps at least one endpoint in a small group, such as the speaker of a large audience', () => {
    const { groups } = parseValid(writeTotal(twoGroups.replace('endpoints: 23', 'endpoints: 2000'), { endpoints: 20 }));
    expect(groups.map(({ load }) => Math.round(curvePeak(load.segments)))).toEqual([1, 19]);
  });

  it('scales all durations proportionally', () => {
    const { groups } = parseValid(writeTotal(twoGroups, { for: 80_000 }));
    expect(groups.map(({ load }) => load.segments.at(-1)?.toMs)).toEqual([40_000, 80_000]);
  });

  it('preserves existing lines, and replaces an existing total', () => {
    const once = writeTotal(twoGroups, { endpoints: 5, for: 9000 });
    expect(once.startsWith(twoGroups)).toBe(true);
    expect(parseValid(writeTotal(once, { endpoints: 330 })).groups.map(({ load }) => load.segments.at(-1)?.toMs)).toEqual([4500, 9000]);
    expect(writeTotal(twoGroups, {})).toBe(twoGroups);
  });

  it('reports a kind of load that the scenario does not have', () => {
    expect(parse(writeTotal(twoGroups, { rate: 5 }))).toMatchObject({
      ok: false,
      problems: [{ key: 'total.rate', hint: 'set endpoints (--users) instead' }],
    });
  });
});

describe('a URL as a scenario', () => {
  it('subscribes to only one kind of media with --only', () => {
    expect(parseValid(quickScenario('whep://h/live', { only: 'video' })).groups[0]?.behavior).toMatchObject({
      subscribe: { only: 'video' },
    });
  });

  it.each([
    'whep://ann:hunter2@h/live',
    "https://ann:hunter2'$&%40;@h:8443/a@b",
    'ws://:hunter2@h/',
    'sip:ann:hunter2@h',
    'http://h:81/a@b',
  ])('%s runs unchanged, but the scenario text omits the password', (address) => {
    const { text, variables } = quickRun(address, {});
    const { groups, targets } = parseValid(quickScenario(address, { isOneLine: true }));
    expect(text).not.toContain('hunter2');
    expect(parseScenario(text, 'x.yaml', { variables, endpointTypes, files: NO_FILES })).toMatchObject({ value: { groups, targets } });
  });

  it.each(['http://my-service/', 'https://u:p@my-service:8443/a?b=${c}', 'ws://my-service/chat', 'sip:8000@10.0.0.5', "http://h/it's"])(
    '%s makes a scenario',
    (address) => {
      expect(isAddress(address)).toBe(true);
      for (const load of [{ endpoints: 50, for: 60_000 }, { rate: 5 }]) {
        const scenario = parseValid(quickScenario(address, load));
        expect(scenario.thresholds.length).toBeGreaterThan(1);
        expect(makePlan(scenario).endpointCount).toBeGreaterThan(0);
      }
    },
  );

  it.each([
    ['ws://h/socket.io/', true],
    ['ws://h/live?EIO=4&transport=websocket', true],
    ['ws://h/chat', false],
  ])('%s: Socket.IO is used only when the URL indicates it', (address, isSocketIo) => {
    const [behavior] = parseValid(quickScenario(address, {})).groups.map((each) => each.behavior);
    expect(Object.entries(behavior as object).some(([key, value]) => key === 'protocol' && value === 'socket.io')).toBe(isSocketIo);
  });

  it.each(['https://cdn.test/live/master.m3u8?token=a', 'http://h/a.M3U8', 'http://h/a.mpd', 'http://h/a.ism/manifest(format=m3u8-aapl)'])(
    '%s is an HLS stream',
    (address) => {
      expect(parseValid(quickScenario(address, {})).groups.map(({ type }) => type)).toEqual(['hls']);
    },
  );

  it('is distinguished from a file path', () => {
    expect(['http.yaml', 'C:\\x.yaml', './ws', 'sip.yaml'].map(isAddress)).toEqual([false, false, false, false]);
  });
});
