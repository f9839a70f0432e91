// Determines which parts of a run this machine cannot do, because it lacks a program or cannot resolve a target's name.
// A group whose constraints place it elsewhere needs nothing here.

import type { Problem } from '../../base/errors.ts';
import { hostOf, targetPatternOf } from '../../base/host-port.ts';
import { keyText } from '../../base/yaml/problems.ts';
import { HOOK_WORK, MEETING_WORK, type Trouble } from '../../core/trouble/work.ts';
import { meetingCalls, type ValidGroup, type ValidScenario } from '../../plan/scenario-types.ts';
import { matchesTags } from '../../stats/series.ts';

export interface PreflightFindings {
  readonly scenario: ValidScenario;
  readonly labels: Readonly<Record<string, string>>;
  readonly missingPrograms: readonly Problem[];
  /** The reason for each name that does not resolve. */
  readonly unresolved: ReadonlyMap<string, string>;
}

/** Something that the machine lacks, and the parts of the scenario that are known to need it. */
interface Lack {
  readonly cause: string;
  readonly groups: readonly ValidGroup[];
  readonly isInHooks?: boolean;
  readonly isInMeetings?: boolean;
}

const problemText = ({ message, hint }: Problem): string => (hint === undefined ? message : `${message} (${hint})`);

function programLack({ groups }: ValidScenario, problem: Problem): Lack {
  return {
    cause: problemText(problem),
    groups: groups.filter(({ name }) => `${problem.key}.`.startsWith(`${keyText(['groups', name])}.`)),
  };
}

function hostLack({ groups, setup, teardown, meetings }: ValidScenario, host: string, reason: string): Lack {
  const isOnHost = (url: string): boolean => hostOf(targetPatternOf(url) ?? '') === host;
  return {
    cause: `the host ${host} does not resolve: ${reason}`,
    groups: groups.filter(({ targets }) => targets.some(isOnHost)),
    isInHooks: [setup, teardown].some((hook) => hook?.targets.some(isOnHost)),
    isInMeetings: [meetings?.provision, meetings?.teardown].flatMap(meetingCalls).some(({ url }) => isOnHost(url)),
  };
}

function troublesOfLack({ cause, groups, isInHooks, isInMeetings }: Lack, labels: PreflightFindings['labels']): Trouble[] {
  // Any script or redirect may use a host that appears only under `targets`.
  if (groups.length === 0 && !isInHooks && !isInMeetings) return [{ work: 'all', message: `cannot run the scenario: ${cause}` }];
  const localGroups = groups.filter(({ constraints }) => matchesTags(labels, constraints));
  const parts = new Map(localGroups.map(({ index, name }) => [index, `group ${name}`]));
  if (isInMeetings) parts.set(MEETING_WORK, 'the provisioning of meetings');
  if (isInHooks || groups.some((group) => group.hasSetupOrTeardown)) parts.set(HOOK_WORK, 'the setup and teardown');
  return parts.size === 0 ? [] : [{ work: [...parts.keys()], message: `cannot run ${[...parts.values()].join(', ')}: ${cause}` }];
}

export function preflightTroubles({ scenario, labels, missingPrograms, unresolved }: PreflightFindings): Trouble[] {
  const programTroubles = missingPrograms.flatMap((problem) => troublesOfLack(programLack(scenario, problem), labels));
  const hostTroubles = [...unresolved].sort().flatMap(([host, reason]) => troublesOfLack(hostLack(scenario, host, reason), labels));
  return [...programTroubles, ...hostTroubles.map((trouble) => ({ ...trouble, isUnresolvedTarget: true }))];
}
