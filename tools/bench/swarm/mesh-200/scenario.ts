// The scenario of this benchmark: 20,000 endpoints in 1,000 meetings, all starting at T0, which expands to 440 shards.
// Its target is never contacted, because the workers are mocks. Everything before the workers is real, including the
// operator's signature.

import type { Identity } from '../../../../node/adapters/identity.ts';
import { makeManifest, signOperatorCommand } from '../../../../node/app/control/operator.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import type { SignedCommand } from '../../../../node/core/messages.ts';
import { makePlan } from '../../../../node/plan/plan.ts';
import type { Plan } from '../../../../node/plan/plan-types.ts';
import { encodeBundle, sha256Hex } from '../../../../node/runtime/scenario-bundle.ts';

const FILE = 'mesh-200.yaml';
const TEXT = `
name: mesh-200
targets: { api: 'http://127.0.0.1:9' }
meetings:
  count: 1000
  provision: { method: POST, url: '\${targets.api}/meetings', captures: { id: $.id } }
groups:
  participants:
    type: http
    perMeeting: 20
    load: { shape: [{ step: 100%, for: 10m }] }
    behavior:
      baseUrl: \${targets.api}
      requests: [{ name: look up, url: '/meetings/\${meeting.id}' }]
deadline: 20m
`;

export interface SignedRun {
  readonly plan: Plan;
  readonly bundle: Uint8Array;
  readonly order: SignedCommand;
}

export async function makeSignedRun(swarmId: string, operator: Identity): Promise<SignedRun> {
  const read = await readScenario({ text: TEXT, file: FILE, folder: '.', variables: {} });
  if (!read.ok) throw new Error(read.problems.map((problem) => problem.message).join('; '));
  const { scenario } = read.value;
  const plan = makePlan(scenario);
  const bundle = encodeBundle({ scenarioFile: FILE, scenarioText: TEXT, variables: {}, tags: {}, files: [] });
  const manifest = makeManifest({
    scenario,
    plan,
    bundleHash: sha256Hex(bundle),
    onNodeLoss: scenario.policies.onNodeLoss,
    onCoordinatorLoss: scenario.policies.onCoordinatorLoss,
    wallMsMax: scenario.deadlineMs,
  });
  return { plan, bundle, order: signOperatorCommand(swarmId, operator, { order: 'manifest', manifest }) };
}
