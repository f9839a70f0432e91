// The regression gate flags of `compare`, `run`, `seed` and `launch`. They are implemented in gate.ts, which is loaded
// only if they are used.

import { InvalidArgumentError, Option } from 'commander';
import { repeated, underHeading } from '../finish.ts';
import type { SummaryMode } from '../run-report.ts';
import { type BaselineStoreFlags, baselineName, baselinesOption } from './baseline-store.ts';

export interface GateFlags extends BaselineStoreFlags {
  readonly baseline?: string;
  readonly maxWorse?: number;
  readonly budget?: readonly string[];
  readonly failInconclusive?: boolean;
}

export interface RunGateFlags extends GateFlags {
  readonly json?: boolean;
  readonly color: boolean;
  readonly summaryMode?: SummaryMode;
  readonly variable: Readonly<Record<string, string>>;
}

/** Parses a percentage into a fraction. */
function percentArgument(text: string): number {
  const [, number = '', sign = ''] = /^\s*\+?(\d+(?:\.\d+)?)\s*(%?)\s*$/.exec(text) ?? [];
  // A bare 0.1 is ambiguous: it could mean 10% or 0.1%.
  if (number === '' || (sign === '' && Number(number) > 0 && Number(number) < 1))
    throw new InvalidArgumentError('Expected a percentage such as 10%.');
  return Number(number) / 100;
}

export const hasBudget = ({ maxWorse, budget }: GateFlags): boolean => maxWorse !== undefined || budget !== undefined;

export const gateOptions = (): readonly Option[] =>
  underHeading('Regression options:', [
    new Option('--baseline <name>', 'compare the run with this baseline (see quilt-swarm baseline save)').argParser(baselineName),
    baselinesOption(),
    new Option(
      '--max-worse <percent>',
      'exit 99 if the median, p95 or failure rate of a request, or the loss of a stream, rises by more than this, e.g. 10%',
    ).argParser(percentArgument),
    new Option(
      '--budget <budget>',
      "regression limit for any metric, e.g. 'http_req_duration: p(95)<+10%', or a file with one limit per line; repeatable",
    ).argParser(repeated),
    new Option('--fail-inconclusive', 'exit 117 instead of 0 if the runs cannot decide whether a budget is met'),
  ]);
