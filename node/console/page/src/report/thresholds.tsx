// The live thresholds with their measured values and their distance from the limit. The bar fills as a value approaches its
// limit, whether that is an upper or a lower limit.

import { observedText, thresholdStateOf } from '../../../../results/present/view/run.ts';
import { usedMargin } from '../../../../results/present/view/threshold-texts.ts';
import type { ThresholdResult } from '../../../../results/schemas/summary-types.ts';
import { formatValue } from '../../../../stats/units.ts';
import { Bar, Card, Chip, type Tone, UntrustedText } from '../components/components.tsx';
import { displayPercent, NONE } from '../state/text.ts';

const isLowerLimit = (expression: string): boolean => expression.includes('>');

/** A ratio cannot exceed 100 %, so `rate>0.98` is a budget of 2 %, like `rate<0.02`. */
const isRatioFloor = ({ expression, unit, limit }: ThresholdResult): boolean => unit === 'percent' && isLowerLimit(expression) && limit < 1;

/**
 * Returns the remaining margin as a fraction of the limit or budget. It is negative if the threshold is not met, and null
 * if no value could do better, as with `count==0` or `rate>=1`.
 */
function marginOf(threshold: ThresholdResult): number | null {
  const { expression, unit, observed, limit } = threshold;
  const isBestValue = isLowerLimit(expression) ? unit === 'percent' && observed === 1 : observed === 0;
  if (observed === null || !/[<>]/.test(expression) || (isBestValue && observed === limit)) return null;
  const scale = isRatioFloor(threshold) ? 1 - limit : Math.abs(limit) || 1;
  return (isLowerLimit(expression) ? observed - limit : limit - observed) / scale;
}

function toneOf(threshold: ThresholdResult): Tone {
  if (threshold.state === 'fail') return threshold.isUncertain ? 'warn' : 'bad';
  if (threshold.state === 'no-samples') return 'calm';
  return (marginOf(threshold) ?? 1) < 0.1 ? 'warn' : 'good';
}

interface ThresholdsProps {
  readonly thresholds: readonly ThresholdResult[];
  /** While the swarm forms, thresholds are not reported yet, although the scenario may have some. */
  readonly isForming?: boolean;
}

export function Thresholds({ thresholds, isForming = false }: ThresholdsProps) {
  const failing = thresholds.filter(({ state }) => state === 'fail').length;
  const aside = failing === 0 ? null : <Chip tone="bad">{`${failing} of ${thresholds.length} not met`}</Chip>;
  return (
    <Card title="Thresholds" aside={aside}>
      {thresholds.length === 0 && (
        <p class="dim">{isForming ? 'Thresholds are evaluated once the load starts.' : 'The scenario has no thresholds.'}</p>
      )}
      <ul class="thresholds">
        {thresholds.map((threshold) => {
          const { selector, expression, unit, observed, limit, abortOnFail } = threshold;
          const margin = marginOf(threshold);
          const tone = toneOf(threshold);
          const measured = observed === null ? NONE : observedText(threshold);
          return (
            <li key={selector + expression}>
              <div class="threshold-head">
                <span class="threshold-name">
                  <UntrustedText text={selector} max={64} /> <code>{expression}</code>
                </span>
                <Chip tone={tone}>{thresholdStateOf(threshold).text}</Chip>
              </div>
              <Bar
                share={usedMargin(threshold) / 1.25}
                mark={0.8}
                tone={tone}
                label={`measured ${measured}, limit ${formatValue(limit, unit)}`}
              />
              <div class="threshold-foot dim">
                <span>
                  {threshold.why === undefined || threshold.isUncertain ? `now ${measured}` : threshold.why} · limit{' '}
                  {formatValue(limit, unit)}
                  {abortOnFail ? ' · ends the run' : ''}
                </span>
                <span>{margin === null ? '' : `${displayPercent(Math.abs(margin))} ${margin >= 0 ? 'margin' : 'over'}`}</span>
              </div>
            </li>
          );
        })}
      </ul>
    </Card>
  );
}
