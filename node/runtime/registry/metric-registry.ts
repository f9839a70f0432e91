// Registry of the metric sources in node/results/measure/sources (see api/registry-scan.ts). Each file is named after its source, so names
// are unique. A file that exports a different source is a programming error.

import { scan } from '../../api/registry-scan.ts';
import type { MetricSource, WindowSource } from '../../results/measure/sources/metric.ts';

export async function loadMetricSources(): Promise<MetricSource[]> {
  return (await scan('metrics')).map(({ file, module }) => {
    const { metricSource } = module as { metricSource?: MetricSource };
    const name = file.replace(/(\/index)?\.ts$/, '');
    if (metricSource?.name !== name)
      throw new Error(`node/results/measure/sources/${file} must export a \`metricSource\` whose name is '${name}'`);
    return metricSource;
  });
}

export const loadWindowSources = async (): Promise<WindowSource[]> =>
  (await loadMetricSources()).filter((source) => source.kind === 'windows');
