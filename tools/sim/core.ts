// The simulator's single point of access to the code under test. The core's functions are collected in one record, so
// that tests can wrap them and the rest of the simulator does not depend on the core's state layout.

import { createNode, step } from '../../node/core/node.ts';
import { isActing } from '../../node/core/view.ts';
import { entrySetDigest, ownersOf, viewDigest } from './state-views.ts';

export type NodeState = ReturnType<typeof createNode>;

export const core = { createNode, step, isActing, ownersOf, viewDigest, entrySetDigest };
export type Core = typeof core;
