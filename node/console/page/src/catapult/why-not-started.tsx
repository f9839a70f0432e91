// Explains next to the start button why it is disabled, so that the reason does not depend on color or on messages
// further up.

import type { PlanView } from '../../../protocol.ts';

const LINES_MAX = 5;

export function WhyNotStarted({
  plan,
  isLoadInvalid,
  areTagsInvalid,
}: {
  plan: PlanView | null;
  isLoadInvalid: boolean;
  areTagsInvalid: boolean;
}) {
  if (areTagsInvalid) return <span class="bad">Cannot start: a tag is not written as NAME=VALUE.</span>;
  if (isLoadInvalid) return <span class="bad">Cannot start: the number of meetings or users, the rate or the duration is invalid.</span>;
  if (plan === null || (plan.ok && plan.unplaceable.length === 0)) return null;
  return <span class="bad">Cannot start: {plan.ok ? 'some of the load cannot be placed; see the plan' : describeProblems(plan)}.</span>;
}

function describeProblems({ problems }: Extract<PlanView, { ok: false }>): string {
  const lines = [...new Set(problems.flatMap(({ line }) => line ?? []))].sort((left, right) => left - right);
  const count = problems.length === 1 ? 'the scenario has a problem' : `the scenario has ${problems.length} problems`;
  if (lines.length === 0) return count;
  const lineList = lines.slice(0, LINES_MAX).join(', ');
  return `${count}, in line ${lineList}${lines.length > LINES_MAX ? ` and ${lines.length - LINES_MAX} more` : ''}`;
}
