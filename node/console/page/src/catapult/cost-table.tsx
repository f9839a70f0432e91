// The estimated cost of a launch by provider, as `plan --on` computes it: instances, addresses and traffic, plus the
// items without a known price.

import type { CostView, ProblemView } from '../../../protocol.ts';
import { UntrustedText } from '../components/components.tsx';
import { Grid } from '../components/grid.tsx';
import { displayCount, displayOffset, displayText, displayUsd } from '../state/text.ts';

export function CostTable({ cost }: { cost: CostView }) {
  const { vendors, totalUsd, worstUsd, usdPerHour, runMs, missing, notes } = cost;
  const rows = vendors.map(({ cloud, machines, machinesUsd, addressesUsd, trafficUsd, totalUsd: sum }) => [
    ...[cloud, displayCount(machines)],
    ...[sum, machinesUsd, addressesUsd, trafficUsd].map(displayUsd),
  ]);
  const isFree = totalUsd === 0 && missing.length === 0;
  return (
    <div class="cost">
      <p>
        {isFree ? (
          'These machines cost nothing.'
        ) : worstUsd === null ? (
          <>
            <strong>Cost unknown</strong>
            {totalUsd > 0 && `: ${displayUsd(totalUsd)} plus the items without a price`}.
          </>
        ) : (
          <>
            About <strong>{displayUsd(totalUsd)}</strong> for {displayOffset(runMs)} per machine, {displayUsd(usdPerHour)} per hour; at most{' '}
            <strong>{displayUsd(worstUsd)}</strong>.
          </>
        )}
      </p>
      {missing.map((item) => (
        <p key={item} class="warn">
          Unknown: <UntrustedText text={item} max={200} />
        </p>
      ))}
      <Grid caption="Cost by provider" head={['Provider', 'Count', 'Total', 'Machines', 'Addresses', 'Traffic']} rows={rows} />
      {!isFree &&
        notes.map((note) => (
          <p key={note} class="dim note">
            <UntrustedText text={note} max={60} />
          </p>
        ))}
    </div>
  );
}

/** Lists the reasons why `launch` would reject the request. */
export function LaunchProblems({ problems }: { problems: readonly ProblemView[] }) {
  if (problems.length === 0) return null;
  return (
    <ul class="troubles" aria-label="Why the launch would be rejected">
      {problems.map(({ code, message, hint, line, key }) => (
        <li key={`${code} ${line} ${key} ${message}`} class="bad">
          {line !== null && `line ${line}: `}
          {key !== null && (
            <>
              <code>{displayText(key)}</code>{' '}
            </>
          )}
          <UntrustedText text={message} max={300} />
          {hint !== null && (
            <p class="dim">
              <UntrustedText text={hint} max={300} />
            </p>
          )}
        </li>
      ))}
    </ul>
  );
}
