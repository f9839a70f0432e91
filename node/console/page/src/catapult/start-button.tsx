// The start button and its equivalent command. A local run starts immediately; a cloud launch needs a confirmation.

import { useEffect, useRef, useState } from 'preact/hooks';
import type { PlanView } from '../../../protocol.ts';
import { CommandLine } from '../components/components.tsx';
import { ConfirmDialog } from '../components/confirm-dialog.tsx';
import { CostTable } from './cost-table.tsx';

interface StartButtonProps {
  readonly plan: PlanView | null;
  /** The form has changed since the plan was made, so the confirmation waits for the next plan. */
  readonly isPlanStale: boolean;
  readonly isEnabled: boolean;
  /** Whether to focus the button once it is enabled, unless another element has the focus. */
  readonly shouldFocus: boolean;
  /** Receives the cost that the user accepted, or null for a local run. */
  readonly onStart: (agreedUsd: number | null) => void;
}

export function StartButton({ plan, isPlanStale, isEnabled, shouldFocus, onStart }: StartButtonProps) {
  const [isConfirming, setConfirming] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const placeablePlan = plan?.ok === true && plan.unplaceable.length === 0 ? plan : null;
  const cost = placeablePlan?.machines?.cost ?? null;
  const isCloudLaunch = plan?.ok === true && plan.machines !== null;
  const isPlanReady =
    placeablePlan !== null && (placeablePlan.machines === null || (cost !== null && placeablePlan.machines.problems.length === 0));
  const canStart = isEnabled && isPlanReady;
  useEffect(() => {
    if (shouldFocus && canStart && document.activeElement === document.body) button.current?.focus();
  }, [shouldFocus, canStart]);
  return (
    <>
      <button
        ref={button}
        type="button"
        class="primary"
        disabled={!canStart}
        onClick={() => (isCloudLaunch ? setConfirming(true) : onStart(null))}
      >
        {isCloudLaunch ? 'Launch…' : 'Start the run'}
      </button>
      {plan?.ok === true && <CommandLine command={plan.start} />}
      {isConfirming && !isPlanStale && isPlanReady && cost !== null && plan?.ok === true && (
        <ConfirmDialog
          title="Launch these instances?"
          confirmLabel="Launch"
          cancelLabel="Cancel"
          tone="primary"
          command={`${plan.start} --yes`}
          onConfirm={() => onStart(cost.totalUsd)}
          onClose={() => setConfirming(false)}
        >
          <CostTable cost={cost} />
        </ConfirmDialog>
      )}
    </>
  );
}

const LINES_MAX = 5;

/** Explains why the button is disabled, so that the reason does not depend on color or on messages further up. */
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
