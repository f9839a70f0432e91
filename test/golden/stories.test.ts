// Protocol scenarios as text transcripts. Each file in stories/ is the expected output, and also documents the
// protocol. After a deliberate change, run `npx vitest run --config test/vitest.config.ts test/golden/stories.test.ts
// -u` and review the diff.

import { describe, expect, it } from 'vitest';
import { createStory, manifestOf, type Story, signedForTests } from '../support/swarm/story.ts';

function submit(story: Story, overrides: Parameters<typeof manifestOf>[0] = {}): void {
  story.until(100);
  story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'manifest', manifest: manifestOf(overrides) }) });
}

const STORIES: Record<string, () => Story> = {
  'form-run-seal': () => {
    const story = createStory(3);
    submit(story);
    story.until(70_000);
    return story;
  },
  'ordinary-node-lost': () => {
    const story = createStory(3);
    submit(story);
    story.until(3000);
    story.kill('n1');
    story.until(70_000);
    return story;
  },
  'coordinator-lost-terminate': () => {
    const story = createStory(3);
    submit(story);
    story.until(3000);
    story.kill('seed');
    story.until(70_000);
    return story;
  },
  'coordinator-lost-reelect': () => {
    const story = createStory(3);
    submit(story, { onCoordinatorLoss: 'reelect' });
    story.until(3000);
    story.kill('seed');
    story.until(70_000);
    return story;
  },
  'owner-cut-off-returns': () => {
    const story = createStory(3);
    submit(story);
    story.until(1500);
    for (const peer of ['seed', 'n1', 'n2']) story.cut('n0', peer, true);
    story.until(16_500);
    for (const peer of ['seed', 'n1', 'n2']) story.cut('n0', peer, false);
    story.until(70_000);
    return story;
  },
  'joiner-while-running': () => {
    const story = createStory(2);
    submit(story);
    story.until(6000);
    story.join('n9');
    story.until(70_000);
    return story;
  },
  'node-leaves-on-request': () => {
    const story = createStory(3);
    submit(story);
    story.until(6000);
    story.dispatch('n2', { type: 'signal', mode: 'leave' });
    story.until(70_000);
    return story;
  },
  'more-nodes-than-announced': () => {
    const story = createStory(2);
    for (const node of ['x0', 'x1', 'x2', 'x3']) story.join(node);
    submit(story);
    story.until(70_000);
    return story;
  },
  'coordinator-lost-while-claiming': () => {
    const story = createStory(3);
    submit(story);
    for (let ms = 101; story.nodes.get('n0')?.chain.committee.outgoing.length !== 1; ms++) story.until(ms);
    for (let ms = story.nowMs(); story.nodes.get('n0')?.chain.committee.outgoing.length !== 0; ms++) story.until(ms);
    story.kill('seed');
    story.until(70_000);
    return story;
  },
  'even-split': () => {
    const story = createStory(3);
    submit(story, { onCoordinatorLoss: 'reelect' });
    story.until(6000);
    for (const [first, peer] of [
      ['seed', 'n1'],
      ['seed', 'n2'],
      ['n0', 'n1'],
      ['n0', 'n2'],
    ] as const)
      story.cut(first, peer, true);
    story.until(70_000);
    return story;
  },
  'deposed-coordinator-returns': () => {
    const story = createStory(3);
    submit(story);
    story.until(6000);
    for (const peer of ['n0', 'n1', 'n2']) story.cut('seed', peer, true);
    story.until(15_500);
    for (const peer of ['n0', 'n1', 'n2']) story.cut('seed', peer, false);
    story.until(70_000);
    return story;
  },
  'coordinator-leaves': () => {
    const story = createStory(4);
    submit(story, { onCoordinatorLoss: 'reelect' });
    story.until(1000);
    story.dispatch('seed', { type: 'signal', mode: 'leave' });
    story.until(11_300);
    const coordinator = story.nodes.get('n1')?.coordinator?.node ?? '';
    story.dispatch(coordinator, { type: 'signal', mode: 'leave' });
    story.until(70_000);
    return story;
  },
  'stopped-while-forming': () => {
    const story = createStory(3);
    story.kill('n2');
    submit(story);
    story.until(3000);
    story.dispatch('n0', { type: 'order', order: signedForTests({ order: 'stop', runId: 'run', mode: 'drain', reason: 'enough' }) });
    story.until(70_000);
    return story;
  },
  'stopped-by-the-operator': () => {
    const story = createStory(2);
    submit(story);
    story.until(6000);
    story.dispatch('n0', { type: 'order', order: signedForTests({ order: 'stop', runId: 'run', mode: 'drain', reason: 'enough' }) });
    story.until(70_000);
    return story;
  },
};

describe('protocol stories', () => {
  for (const [name, runStory] of Object.entries(STORIES)) {
    it(name, async () => {
      const story = runStory();
      expect(story.alive.size, 'every node has left in the end').toBe(0);
      await expect(`${story.lines.join('\n')}\n`).toMatchFileSnapshot(`./stories/${name}.txt`);
    });
  }
});
