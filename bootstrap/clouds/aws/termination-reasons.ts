// Fetches EC2's reasons for terminated instances. An instance that EC2 terminates within seconds of its launch has no
// console output, so this is the only diagnostic ("Troubleshoot instance launch issues", EC2 User Guide).

import type { CallEc2, Ec2Result } from './calls.ts';

const IDS_PER_CALL_MAX = 100;

/** Explanations that are appended to EC2's message. */
const EXPLANATIONS: Readonly<Record<string, string>> = {
  'Client.InternalError': 'usually the volume is encrypted with a key that this account may not use: check the KMS key policy',
  'Client.VolumeLimitExceeded': 'request a higher EBS volume quota in the Service Quotas console',
  'Server.InsufficientInstanceCapacity': 'list more zones or instance types in --on',
  'Server.SpotInstanceTermination': 'the spot instance was interrupted: use @spot+ to fall back to on-demand',
};

export async function terminationReasons(call: CallEc2, ids: readonly string[]): Promise<Ec2Result<ReadonlyMap<string, string>>> {
  const reasons = new Map<string, string>();
  for (let from = 0; from < ids.length; from += IDS_PER_CALL_MAX) {
    const result = await call('DescribeInstances', { InstanceIds: ids.slice(from, from + IDS_PER_CALL_MAX) });
    if (!result.ok) return result;
    for (const { InstanceId = '', StateReason } of (result.value.Reservations ?? []).flatMap(({ Instances }) => Instances ?? [])) {
      const { Code = '', Message = '' } = StateReason ?? {};
      // The message usually begins with the code.
      const reason = Message.startsWith(Code) ? Message : `${Code}: ${Message}`;
      const explanation = EXPLANATIONS[Code];
      if (reason !== '') reasons.set(InstanceId, explanation === undefined ? reason : `${reason} (${explanation})`);
    }
  }
  return { ok: true, value: reasons };
}
