// Completes the scenario fragments in the manual so that they can be validated. Top-level sections are added to a scenario
// that defines everything they may refer to. Group keys are put into a group of the endpoint type that the heading names.

import { scenarioSchema } from '../../../node/scenario/schema.ts';
import { keysOf } from '../../../tools/docs/schema-keys.ts';

type Mapping = Readonly<Record<string, unknown>>;
const isMapping = (value: unknown): value is Mapping => typeof value === 'object' && value !== null && !Array.isArray(value);

const TYPES: Readonly<Record<string, Mapping>> = {
  http: { requests: [{ name: 'log in', url: 'http://127.0.0.1:1/' }] },
  websocket: { url: 'ws://127.0.0.1:1/' },
  hls: { url: 'http://127.0.0.1:1/live.m3u8' },
  viewer: { stream: { url: 'http://127.0.0.1:1/live.m3u8' } },
  webrtc: { whep: { url: 'http://127.0.0.1:1/' } },
  sip: { server: 'sip:127.0.0.1:5060', call: 'sip:a@127.0.0.1' },
  h323: { server: 'h323:127.0.0.1', call: '8000' },
  rtp: { streams: [{ to: '127.0.0.1:4000', audio: 'audio-80k' }] },
  sipp: { server: '127.0.0.1:5060' },
  exec: { command: ['program'], targets: ['127.0.0.1:1'] },
};

const typeOf = (heading: string): string => Object.keys(TYPES).find((type) => heading.toLowerCase().split(/\W+/).includes(type)) ?? 'http';

function completeGroup(part: Mapping, heading: string, length = '10s'): Mapping {
  const type = typeof part.type === 'string' ? part.type : typeOf(heading);
  const load = { shape: [{ step: '100%', for: length }], ...(part.perMeeting === undefined ? { endpoints: 3 } : {}) };
  return { type, load, behavior: TYPES[type], ...part };
}

/** Returns `fragment` itself if it is already a complete scenario. */
export function completeScenario(fragment: Mapping, heading: string): Mapping {
  if (fragment.name !== undefined && fragment.groups !== undefined) return fragment;
  const sections = keysOf([scenarioSchema]).map(({ name }) => name);
  const hasSections = Object.keys(fragment).every((key) => sections.includes(key) && (key !== 'data' || isMapping(fragment.data)));
  const baseScenario = {
    name: 'part',
    targets: { api: 'http://127.0.0.1:1', rooms: 'ws://127.0.0.1:1', events: 'ws://127.0.0.1:1' },
    meetings: { count: 3, provision: { url: 'http://127.0.0.1:1/', captures: { id: '$.id', passcode: '$.passcode' } } },
  };
  if (!hasSections) return { ...baseScenario, groups: { visitors: completeGroup({ meetings: 'round-robin', ...fragment }, heading) } };
  const hasFaults = fragment.faults !== undefined;
  const groups = isMapping(fragment.groups) ? fragment.groups : { visitors: {}, ...(hasFaults ? { callers: { type: 'sip' } } : {}) };
  const completedGroups = Object.entries(groups).map(([name, part]) => [
    name,
    completeGroup(isMapping(part) ? part : {}, heading, hasFaults ? '1h' : undefined),
  ]);
  return { ...baseScenario, ...fragment, groups: Object.fromEntries(completedGroups) };
}
