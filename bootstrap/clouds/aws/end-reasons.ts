// Fetches EC2's reasons for terminated instances. An instance that EC2 terminates within seconds of its launch has no
// console output, so this is the only diagnostic ("Troubleshoot instance launch issues", EC2 User Guide).

import type { Answer, CallEc2 } from './calls.ts';

const ONE_DESCRIPTION_MAX = 100;

/** Explanations that are appended to EC2's message. */
const MEANINGS: Readonly<Record<string, string>> = {
  'Client.InternalError': 'usually the volume is encrypted with a key that this account may not use: check the KMS key policy',
  'Client.VolumeLimitExceeded': 'request a higher EBS volume quota in the Service Quotas console',
  'Server.InsufficientInstanceCapacity': 'list more zones or instance types in --on',
  'Server.SpotInstanceTermination': 'the spot instance was interrupted: use @spot+ to fall back to on-demand',
};

export async function endReasons(call: CallEc2, ids: readonly string[]): Promise<Answer<ReadonlyMap<string, string>>> {
  const reasons = new Map<string, string>();
  for (let from = 0; from < ids.length; from += ONE_DESCRIPTION_MAX) {
    const answer = await call('DescribeInstances', { InstanceIds: ids.slice(from, from + ONE_DESCRIPTION_MAX) });
    if (!answer.ok) return answer;
    for (const { InstanceId = '', StateReason } of (answer.value.Reservations ?? []).flatMap(({ Instances }) => Instances ?? [])) {
      const { Code = '', Message = '' } = StateReason ?? {};
      // The message usually begins with the code.
      const said = Message.startsWith(Code) ? Message : `${Code}: ${Message}`;
      const meaning = MEANINGS[Code];
      if (said !== '') reasons.set(InstanceId, meaning === undefined ? said : `${said} (${meaning})`);
    }
  }
  return { ok: true, value: reasons };
}
