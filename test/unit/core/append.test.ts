import { expect, it } from 'vitest';
import { receiveEntries } from '../../../node/core/append.ts';
import { nextHeader } from '../../../node/core/log.ts';
import { effectsOf, stateOf } from '../../support/swarm/node-state.ts';
import { sealForTests } from '../../support/swarm/story.ts';

it('gives the mesh the new addresses of a node that has moved', () => {
  const addresses = ['/ip4/127.0.0.2/tcp/4001'];
  const { dial } = effectsOf(stateOf('b'), (state, effects) => {
    const entry = sealForTests({ ...nextHeader(state.log, 'c'), kind: 'addresses', body: { addresses } });
    receiveEntries(state, effects, [entry], 'a');
  });
  expect(dial).toEqual([{ peer: 'c', addresses, connect: false, isRelay: false }]);
});
