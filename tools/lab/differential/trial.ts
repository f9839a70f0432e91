// Runs one combination of the differential suite in the web lab. For HTTP, plain k6 runs the same test at the same time, and
// must agree with the log and with the expected verdict too. That guards against an oracle that shares our mistakes.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../node/base/errors.ts';
import { DISABLE_VARIABLE } from '../../../node/base/fast-paths/fast-path.ts';
import type { WebLab } from '../web/lab.ts';
import { counterOf, summaryOf } from '../web/summary.ts';
import { type Combination, forK6, isBroken, isWebSocket } from './combination.ts';
import { handshakeMismatches, httpMismatches, isOverloaded, mismatch, pathMismatches, unservedCount, verdictMismatches } from './oracle.ts';
import { k6Variables, plannedRequests, testFileOf } from './test-files.ts';

export interface Trial {
  readonly mismatches: readonly string[];
  /** Null for WebSocket, because k6 has no option for the timeout of a handshake. */
  readonly k6Mismatches: readonly string[] | null;
  readonly requests: number;
  readonly isOverloaded: boolean;
}

async function runPlainK6(lab: WebLab, combination: Combination): Promise<string[]> {
  const client = lab.client(`k6-${combination.seed}`);
  const file = testFileOf(combination, client.name);
  client.write(file.name, file.content);
  const command = ['k6', 'run', '--no-usage-report', '--quiet', '--address=', '--summary-export=summary.json', file.name];
  const { exitCode } = await client.run(...k6Variables(combination), ...command);
  const { metrics } = JSON.parse(readFileSync(join(client.folder, 'summary.json'), 'utf8'));
  const logged = client.requests();
  return [
    ...mismatch('http_reqs', metrics.http_reqs.count, logged.length),
    ...mismatch('failed requests', metrics.http_req_failed.passes, unservedCount(logged)),
    ...mismatch('exit code', exitCode, isBroken(combination) ? EXIT.thresholdFailed : EXIT.pass),
  ];
}

export async function runTrial(lab: WebLab, combination: Combination): Promise<Trial> {
  const client = lab.client(`seed-${combination.seed}`, combination.isPortable ? { [DISABLE_VARIABLE]: 'all' } : {});
  const file = testFileOf(combination, client.name);
  client.write(file.name, file.content);
  client.write('ca.pem', lab.certificate);
  const [run, k6Mismatches] = await Promise.all([
    client.quiltSwarm('run', file.name, ...file.args, '--nodes', String(combination.nodes), '--json'),
    isWebSocket(combination) ? null : runPlainK6(lab, forK6(combination)),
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
  return { mismatches, k6Mismatches, requests: logged.length, isOverloaded: isOverloaded(summary) };
}
