// Runs one combination of the differential suite in the web lab. For HTTP, plain k6 runs the same test at the same time, and
// must agree with the log and with the expected verdict too. That guards against an oracle that shares our mistakes.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../node/base/errors.ts';
import { DISABLE_VARIABLE } from '../../../node/base/fast-paths/fast-path.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { LabClient, WebLab } from '../web/lab.ts';
import { counterOf, summaryOf } from '../web/summary.ts';
import { type Combination, forK6, isBroken, isWebSocket, type Path } from './combination.ts';
import type { Outcome } from './delivery-oracle.ts';
import {
  describeLog,
  handshakeMismatches,
  httpMismatches,
  isOverloaded,
  mismatch,
  pathMismatches,
  unservedCount,
  verdictMismatches,
} from './oracle.ts';
import { k6Variables, plannedRequests, type TestFile, testFileOf } from './test-files.ts';

export interface Trial {
  readonly mismatches: readonly string[];
  /** Null if plain k6 did not run the test. For WebSocket, it has no option for the timeout of a handshake. */
  readonly k6Mismatches: readonly string[] | null;
  readonly requests: number;
  readonly isOverloaded: boolean;
  /** Absent if the trial ended with an error. */
  readonly summary?: Summary;
  /** The right verdict. If it is unclear, only the counts were compared. */
  readonly expected: Outcome;
  /** Says why that verdict is right. */
  readonly evidence: string;
}

/** Returns k6's exit code, and where its counts disagree with the log. */
export async function runPlainK6(client: LabClient, file: TestFile, path: Path) {
  client.write(file.name, file.content);
  const command = ['k6', 'run', '--no-usage-report', '--quiet', '--address=', '--summary-export=summary.json', file.name];
  const { exitCode } = await client.run(...k6Variables(path), ...command);
  const { metrics } = JSON.parse(readFileSync(join(client.folder, 'summary.json'), 'utf8'));
  const logged = client.requests();
  const mismatches = [
    ...mismatch('http_reqs', metrics.http_reqs.count, logged.length),
    ...mismatch('failed requests', metrics.http_req_failed.passes, unservedCount(logged)),
  ];
  return { exitCode, mismatches };
}

export async function runQuiltSwarm(lab: WebLab, combination: Path & { readonly seed: number }, fileOf: (clientName: string) => TestFile) {
  const client = lab.client(`seed-${combination.seed}`, combination.isPortable ? { [DISABLE_VARIABLE]: 'all' } : {});
  const file = fileOf(client.name);
  const files = { [file.name]: file.content, ...file.imports, 'ca.pem': lab.certificate };
  for (const [name, content] of Object.entries(files)) client.write(name, content);
  return { client, run: await client.runScenario(file.name, file.args, combination.nodes) };
}

async function plainK6Mismatches(lab: WebLab, combination: Combination): Promise<string[]> {
  const client = lab.client(`k6-${combination.seed}`);
  const { exitCode, mismatches } = await runPlainK6(client, testFileOf(combination, client.name), combination);
  return [...mismatches, ...mismatch('exit code', exitCode, isBroken(combination) ? EXIT.thresholdFailed : EXIT.pass)];
}

export async function runTrial(lab: WebLab, combination: Combination): Promise<Trial> {
  const [{ client, run }, k6Mismatches] = await Promise.all([
    runQuiltSwarm(lab, combination, (clientName) => testFileOf(combination, clientName)),
    isWebSocket(combination) ? null : plainK6Mismatches(lab, forK6(combination)),
  ]);
  const summary = summaryOf(run);
  const logged = client.requests();
  const planned = plannedRequests(combination);
  const mismatches = [
    ...(planned === null ? [] : mismatch('requests in the log', logged.length, planned)),
    ...mismatch('the log shows failures', unservedCount(logged) > 0, isBroken(combination)),
    ...(isWebSocket(combination) ? handshakeMismatches(summary, logged) : httpMismatches(summary, logged)),
    ...mismatch('ws_msgs_sent', counterOf(summary, 'ws_msgs_sent'), client.messageCount()),
    ...pathMismatches(combination, logged),
    ...verdictMismatches(summary, run.exitCode, isBroken(combination)),
  ];
  return {
    mismatches,
    k6Mismatches,
    requests: logged.length,
    isOverloaded: isOverloaded(summary),
    summary,
    expected: isBroken(combination) ? 'fail' : 'pass',
    evidence: [describeLog(logged), ...summary.errors.causes.map(({ count, cause, example }) => `${count} ${cause}: ${example}`)].join(
      '; ',
    ),
  };
}
