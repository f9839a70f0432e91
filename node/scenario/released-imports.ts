// Recognizes the journeys that earlier releases imported from a recording. Their `expect: 2xx` has a comment which promises
// that an unrecorded redirect fails. Only that comment tells them from handwritten journeys, in which the same key judges
// the end of a redirect chain.

import type { YamlSource } from '../base/yaml/source-map.ts';
import { EXPECTS_RECORDED_REDIRECTS } from '../plan/http-call-schema.ts';
import type { ValidGroup } from '../plan/scenario-types.ts';

const PROMISE = /\bexpect: +["']?2xx["']? +# a redirect that was not in the recording counts as a failure/;

export function markReleasedImports(groups: readonly ValidGroup[], text: string, source: YamlSource): readonly ValidGroup[] {
  if (!PROMISE.test(text)) return groups;
  const lines = text.split(/\r\n?|\n/);
  const hasPromise = (name: string, key: string): boolean => {
    const { line } = source.positionOf(['groups', name, key, 'expect'], 'key');
    return PROMISE.test(lines[line - 1] ?? '');
  };
  return groups.map((group) => {
    const isImported = group.type === 'http' && ['behavior', 'behaviour'].some((key) => hasPromise(group.name, key));
    return isImported ? { ...group, behavior: { ...(group.behavior as object), [EXPECTS_RECORDED_REDIRECTS]: true } } : group;
  });
}
