// Runs the compliance suite for the endpoint types that need another program. They are apart from endpoint.test.ts so that
// both files run concurrently, and CI repeats only this one with `--bare`.

import { loadEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { endpointCompliance } from './endpoint.ts';
import { samples } from './endpoint-samples.ts';

for (const [name, type] of await loadEndpointTypes()) {
  const sample = samples[name];
  if (sample?.needs !== undefined) endpointCompliance(type, sample);
}
