// Tests the starter scenarios for a user's target address. They must validate and plan both as generated and with their
// commented-out suggestions enabled.

import { describe, expect, it } from 'vitest';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { NO_FILES } from '../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { addressStarter, janusStarter } from '../../../node/scenario/starter.ts';

const endpointTypes = [...(await loadEndpointTypes()).values()];

function scenarioOf(text: string) {
  const parsed = parseScenario(text, 'starter.yaml', { endpointTypes, files: { ...NO_FILES, commandExists: () => true } });
  if (!parsed.ok) throw new Error(`${renderProblems(parsed.problems)}\n${text}`);
  expect(makePlan(parsed.value).endpointCount).toBeGreaterThan(0);
  return parsed.value;
}

describe.each([
  ['http://127.0.0.1:8080/a?b=c', 'http'],
  ["https://example.com/it's/${x}", 'http'],
  ['wss://example.com/live', 'websocket'],
  ['sip:8000@10.0.0.5', 'sip'],
  ['h323:8000@10.0.0.5', 'h323'],
])('for %s', (address, type) => {
  const text = addressStarter(address);
  it('is valid as generated', () => {
    expect(scenarioOf(text).groups.map((group) => group.type)).toEqual([type]);
  });
  it('is valid with its suggestions enabled', () => {
    // Prose comments end in a period or a colon and stay commented out.
    const uncommented = text.replace(/^( {6} *)# (.*[^.:])$/gm, '$1$2');
    expect(uncommented).not.toBe(text);
    scenarioOf(uncommented);
  });
});

it.each(['sip:8000@10.0.0.5', 'h323:8000@10.0.0.5'])('puts the callers of %s into a verified meeting once verify is true', (address) => {
  const { meetings, groups } = scenarioOf(addressStarter(address).replace('verify: false', 'verify: true').replace('# pin:', 'pin:'));
  expect(meetings?.verify).toBeDefined();
  expect(groups).toMatchObject([{ meetings: expect.anything(), behavior: { pin: expect.anything() } }]);
});

it('allows the media of a local Janus from another address', () => {
  expect(JSON.stringify(scenarioOf(janusStarter('ws://127.0.0.1:8188', '10.0.0.7')).targets)).toContain('10.0.0.7');
});

it('joins an existing Janus room without provisioning, and verifies audio and video', () => {
  expect(scenarioOf(janusStarter('ws://10.0.0.5:8188'))).toMatchObject({
    meetings: { provision: null, verify: { video: 'all' } },
    groups: [{ type: 'webrtc', behavior: { janus: { url: 'ws://10.0.0.5:8188', plugin: 'videoroom' } } }],
  });
});
