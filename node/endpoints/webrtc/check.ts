// What no single key can say: whether the signalling can do what the behaviour asks for, and whether its files are there.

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
  const refuse = (key: string, message: string, hint = 'leave it out'): void =>
    void problems.push({ code: 'QUILT_WEBRTC_ROLE', key, message, hint });
  const kinds = kindsOf(sends);
  const unsendable = kinds.filter((kind) => !abilities.sends.includes(kind));
  if (unsendable.length > 0) refuse('publish', `${title} takes no ${unsendable.join(' or ')}`, `write publish: ${usual.profile}`);
  if (kinds.length === 0 && data === undefined) {
    if (abilities.needsSending) refuse('publish', `${title} needs something that is sent`, `write publish: ${usual.profile}`);
    else if (subscription.publishers === 0) refuse('subscribe', 'nothing is published, and nothing subscribed to', 'write subscribe: 1');
  }
  if (subscription.publishers > publishersMax)
    refuse('subscribe', `${title} has ${publishersMax === 0 ? 'nobody' : `only ${publishersMax}`} to subscribe to`);
  if (subscription.layer !== undefined && !abilities.hasLayers) refuse('subscribe.layer', `${title} cannot ask for a layer`);
  if (data !== undefined && !abilities.hasData) refuse('data', `${title} carries no messages`);
  if (ice.restartEvery !== undefined && !abilities.hasRestart) refuse('ice.restartEvery', `${title} cannot restart ICE`);
  if (ice.trickle && !abilities.hasTrickle) refuse('ice.trickle', `${title} cannot trickle`);
  if (ice.relayOnly && !abilities.namesRelays && ice.servers.every(({ url }) => url.startsWith('stun:')))
    refuse('ice.relayOnly', 'there is no relay', 'name a TURN server under ice.servers');
  if (turns !== undefined && sends.audio === null) refuse('turns', 'who publishes no audio takes no turns');
  return problems;
}
