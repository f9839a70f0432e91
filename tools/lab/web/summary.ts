// Reads the summary that a run in the web lab printed with --json.

import type { MetricValues, Summary } from '../../../node/results/schemas/summary-types.ts';
import type { Finished } from './lab.ts';

/** Throws with the run's output if it has no summary. */
export function summaryOf({ exitCode, stdout, stderr }: Finished): Summary {
  const summary = stdout.startsWith('{') ? (JSON.parse(stdout) as Summary) : undefined;
  if (summary?.categories === undefined) throw new Error(`the run exited with ${exitCode} and no summary: ${stdout}${stderr}`);
  return summary;
}

function valuesOf({ categories }: Summary, name: string): MetricValues | undefined {
  const metrics = categories.flatMap((category) => category.metrics);
  return metrics.find(({ metric, tags }) => metric === name && Object.keys(tags).length === 0)?.values;
}

export function counterOf(summary: Summary, name: string): number {
  const values = valuesOf(summary, name);
  return values?.kind === 'counter' ? values.sum : 0;
}

/** Reads a rate such as `http_req_failed`, whose true samples are the failures. */
export function outcomesOf(summary: Summary, name: string): { readonly failed: number; readonly total: number } {
  const values = valuesOf(summary, name);
  return values?.kind === 'rate' ? { failed: values.pass, total: values.total } : { failed: 0, total: 0 };
}
