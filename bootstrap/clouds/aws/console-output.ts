// Reads the serial console of an EC2 instance.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { CallEc2 } from './calls.ts';

/** Only a running Nitro instance has its latest output. For others, EC2 keeps what it posted at the last change of state. */
export async function fetchConsoleOutput(call: CallEc2, InstanceId: string): Promise<Result<string>> {
  const latest = await call('GetConsoleOutput', { InstanceId, Latest: true });
  const output = latest.ok && latest.value.Output ? latest : await call('GetConsoleOutput', { InstanceId });
  return output.ok ? ok(Buffer.from(output.value.Output ?? '', 'base64').toString()) : fail(output.error);
}
