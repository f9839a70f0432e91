// Tests individual rules for deriving facts from the log that the property tests cover only indirectly.

import { describe, expect, it } from 'vitest';
import { hasLeft } from '../../../node/core/leader.ts';
import { createLogBuilder, factsOf } from '../../support/log-builder.ts';
import { createSingleNode } from '../../support/swarm/single-node.ts';

describe('facts', () => {
  it('clear the released shards of a node when it rejoins, but not those of other nodes', () => {
    const builder = createLogBuilder();
    const claims = [{ shard: 3, epoch: 1 }];
    for (const node of ['a', 'b']) {
      builder.hello(node);
      builder.write(node, 'release', { claims, reason: 'leaves' });
      builder.write(node, 'bye', { reason: 'leaves' });
    }
    expect([...factsOf(builder.entries).releases]).toEqual(['3.1/a', '3.1/b']);
    builder.hello('a', { incarnation: 2 });
    const facts = factsOf(builder.entries);
    expect([...facts.releases]).toEqual(['3.1/b']);
    expect([facts.leaving, facts.byes].map((set) => [...set])).toEqual([['b'], ['b']]);
    const { state, receiveEntries } = createSingleNode('z');
    receiveEntries(builder.entries);
    expect(['a', 'b'].map((node) => hasLeft(state, node))).toEqual([false, true]);
  });

  it('ignore and count commands that are unsigned or stored under the wrong entry kind', () => {
    const builder = createLogBuilder();
    const manifest = builder.manifest('a');
    if (manifest.kind !== 'manifest') throw new Error('expected a manifest');
    builder.write('a', 'stop', manifest.body);
    builder.write('a', 'manifest', { ...manifest.body, signature: new Uint8Array([0]) });
    const facts = factsOf(builder.entries);
    expect([facts.commands.length, facts.ignored]).toEqual([1, 2]);
  });
});
