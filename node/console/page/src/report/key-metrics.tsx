// The top of the live view and of the report: the target address and the key metrics as large tiles.

import type { KeyMetric } from '../../../../results/measure/sections/key-metrics.ts';
import { targetsText } from '../../../../results/measure/sections/target-addresses.ts';
import { Figure, UntrustedText } from '../components/components.tsx';
import { displayText } from '../state/text.ts';

export function TargetAddressList({ addresses = [] }: { addresses: readonly string[] | undefined }) {
  if (addresses.length === 0) return null;
  return (
    <p class="target">
      <span class="dim">Target</span>{' '}
      <strong>
        <UntrustedText text={targetsText(addresses)} />
      </strong>
    </p>
  );
}

export function KeyMetrics({ metrics }: { metrics: readonly KeyMetric[] }) {
  if (metrics.length === 0) return null;
  return (
    <dl class="figures key-metrics">
      {metrics.map(({ label, value, detail, isBad }) => (
        <Figure key={`${label} ${detail}`} name={label} value={value} detail={displayText(detail, 60)} tone={isBad ? 'bad' : undefined} />
      ))}
    </dl>
  );
}
