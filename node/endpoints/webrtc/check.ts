// Validation across keys: checks that the chosen signaling supports the requested behavior, and that referenced files
// exist.

import type { Problem } from '../../base/errors.ts';
import { filesOf } from '../../http/bodies.ts';
import { linkProblems, missingFiles } from '../../http/link.ts';
import type { MachineFacts } from '../endpoint.ts';
import { behaviorOf, type WebrtcOptions } from './options.ts';
import { kindsOf } from './role.ts';

export function check(options: WebrtcOptions, facts: MachineFacts): Problem[] {
  const { signalling, own } = behaviorOf(options);
  const files = (['before', 'after'] as const).flatMap((list) =>
    options[list].flatMap((call, index) => filesOf(call).map(({ key, path }) => ({ key: `${list}[${index}].${key}`, path }))),
  );
  return [
    ...missingFiles(files, facts),
    ...linkProblems(options, facts),
    ...(signalling.check?.(own) ?? []).map((problem) => ({ ...problem, key: `${signalling.name}.${problem.key}` })),
    ...roleProblems(options),
  ];
}

function roleProblems(options: WebrtcOptions): Problem[] {
  const { abilities, sends, subscription } = behaviorOf(options);
  const { title, publishersMax, usual } = abilities;
  const { data, ice, turns } = options;
  const problems: Problem[] = [];
  const refuse = (key: string, message: string, hint = 'remove it'): void =>
    void problems.push({ code: 'QUILT_WEBRTC_ROLE', key, message, hint });
  const kinds = kindsOf(sends);
  const unsendable = kinds.filter((kind) => !abilities.sends.includes(kind));
  if (unsendable.length > 0) refuse('publish', `${title} does not accept ${unsendable.join(' or ')}`, `use publish: ${usual.profile}`);
  if (kinds.length === 0 && data === undefined) {
    if (abilities.needsSending) refuse('publish', `${title} requires the endpoint to publish`, `use publish: ${usual.profile}`);
    else if (subscription.publishers === 0) refuse('subscribe', 'the endpoint neither publishes nor subscribes', 'use subscribe: 1');
  }
  if (subscription.publishers > publishersMax)
    refuse('subscribe', `${title} has ${publishersMax === 0 ? 'no publishers' : `only ${publishersMax}`} to subscribe to`);
  if (subscription.layer !== undefined && !abilities.hasLayers) refuse('subscribe.layer', `${title} does not support layer selection`);
  if (data !== undefined && !abilities.hasData) refuse('data', `${title} does not support data channels`);
  if (ice.restartEvery !== undefined && !abilities.hasRestart) refuse('ice.restartEvery', `${title} cannot restart ICE`);
  if (ice.trickle && !abilities.hasTrickle) refuse('ice.trickle', `${title} does not support trickle ICE`);
  if (ice.relayOnly && !abilities.namesRelays && ice.servers.every(({ url }) => url.startsWith('stun:')))
    refuse('ice.relayOnly', 'no TURN relay is configured', 'add a TURN server under ice.servers');
  if (turns !== undefined && sends.audio === null) refuse('turns', 'turns requires the endpoint to publish audio');
  return problems;
}
