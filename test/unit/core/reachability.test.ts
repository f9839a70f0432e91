// Tests the limits on what members can cause with addresses, probes and redundancy warnings (P7).

import { expect, it } from 'vitest';
import { append } from '../../../node/core/append.ts';
import { CORE_LIMITS } from '../../../node/core/config.ts';
import { noEffects } from '../../../node/core/events.ts';
import { step } from '../../../node/core/node.ts';
import { addressesOf } from '../../../node/core/reachability/addresses.ts';
import { redundancyWarning } from '../../../node/core/reachability/warning.ts';
import { createStory, manifestOf, type Story, signedForTests } from '../../support/swarm/story.ts';

function runningSwarm(): Story {
  const story = createStory(2);
  for (const node of ['seed', 'n0', 'n1']) story.join(node);
  story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'manifest', manifest: manifestOf() }) });
  story.until(2000);
  return story;
}

it('spreads the last of a hundred address changes with a few entries', () => {
  const story = runningSwarm();
  for (let port = 1; port <= 100; port++) {
    story.dispatch('n0', { type: 'addresses-changed', addresses: [`/ip4/203.0.113.5/tcp/${port}`] });
    story.until(story.nowMs() + 20);
  }
  story.until(8000);
  expect(addressesOf(story.nodes.get('n1')!, 'n0')).toEqual(['/ip4/203.0.113.5/tcp/100']);
  expect(story.lines.filter((line) => line.includes('writes addresses'))).toHaveLength(5);
});

it('keeps half of a log free of address changes', () => {
  const state = runningSwarm().nodes.get('n0')!;
  const kindsAfterChange = (port: number): string[] =>
    step(state, { type: 'addresses-changed', nowMs: state.nowMs + 300, addresses: [`/ip4/203.0.113.5/tcp/${port}`] }).persist.map(
      ({ kind }) => kind,
    );
  expect(kindsAfterChange(1)).toEqual(['addresses']);
  for (let count = 0; count < CORE_LIMITS.entriesPerAuthorMax / 2; count++) append(state, noEffects(), 'addresses', { addresses: [] });
  expect(kindsAfterChange(2)).toEqual([]);
});

it('probes only for the coordinator, only members, and not again at once', () => {
  const state = runningSwarm().nodes.get('n0')!;
  step(state, { type: 'peer-up', nowMs: state.nowMs, peer: 'n1', isRelayed: true });
  const nowMs = state.nowMs + 950;
  const dialsFor = (from: string): string[] =>
    step(state, { type: 'message', nowMs, from, message: { type: 'probe-request', peers: ['n1', 'stranger'] } }).dial.map(
      ({ peer }) => peer,
    );
  expect([dialsFor('n1'), dialsFor('seed'), dialsFor('seed')]).toEqual([[], ['n1'], []]);
});

it('lets only a coordinator issue or withdraw the warning', () => {
  const story = runningSwarm();
  const warningAfter = (author: string, warning: string | null): string | null => {
    append(story.nodes.get(author)!, noEffects(), 'redundancy', { term: 1, warning });
    story.until(story.nowMs() + 1000);
    return redundancyWarning(story.nodes.get('n1')!);
  };
  expect([warningAfter('n0', 'forged'), warningAfter('seed', 'real'), warningAfter('n0', null)]).toEqual([null, 'real', 'real']);
});
