// The metric sources that this build has: whatever files lie in node/metrics (registry-scan.ts). A file is named after
// its source, so no two can claim one; a file that exports something else is a programmer's error.

import type { MetricSource, WindowSource } from '../metrics/metric.ts';
import { scan } from './registry-scan.ts';

export async function loadMetricSources(): Promise<MetricSource[]> {
  return (await scan('metrics')).map(({ file, module }) => {
    const { metricSource } = module as { metricSource?: MetricSource };
    const name = file.replace(/(\/index)?\.ts$/, '');
    if (metricSource?.name !== name) throw new Error(`node/metrics/${file} must export a \`metricSource\` whose name is '${name}'`);
    return metricSource;
  });
}

export const loadWindowSources = async (): Promise<WindowSource[]> => (await loadMetricSources()).filter((each) => each.kind === 'windows');
