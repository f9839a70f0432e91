// `doctor --cloud NAME[:REGION]`: checks whether a launch at a provider would succeed (reachability, credentials,
// permissions, quotas) without provisioning anything. With --permissions, it prints the minimum permissions for a launch,
// generated from the table of API calls.

import type { CloudFinding, CloudType } from '../../../bootstrap/cloud.ts';
import { failedFinding } from '../../../bootstrap/cloud.ts';
import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import { regionText } from '../../../bootstrap/host-list.ts';
import { parseCloudRegion } from '../../../bootstrap/launch-request.ts';
import { CURRENT_NAMESPACE, isPodRequest } from '../../../bootstrap/pod-request.ts';
import { bundledPriceTables } from '../../../bootstrap/prices/table.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { err, print } from '../../adapters/terminal.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { allResults } from '../../base/results.ts';
import { openClouds } from '../launch/clouds.ts';
import { portsFinding } from '../launch/ports.ts';

export interface CloudReport {
  readonly cloud: string;
  readonly region: string;
  readonly findings: readonly CloudFinding[];
}

/** Fails with QUILT_CLOUD_UNKNOWN or QUILT_DOCTOR_PLACE. Missing credentials are reported as a finding. */
export async function checkClouds(specs: readonly string[]): Promise<Result<readonly CloudReport[]>> {
  const reports: Result<CloudReport>[] = [];
  for (const spec of specs) reports.push(await checkSpec(spec));
  return allResults(reports);
}

async function checkSpec(spec: string): Promise<Result<CloudReport>> {
  const { cloud, region } = parseCloudRegion(spec) ?? {};
  const hint = 'use NAME or NAME:REGION, for example aws:us-east-1';
  if (cloud === undefined) return fail({ code: 'QUILT_DOCTOR_PLACE', message: `invalid --cloud ${spec}`, hint });
  const type = await loadCloudType(cloud);
  return type.ok ? ok(await checkCloud(cloud, region ?? defaultRegionOf(type.value))) : type;
}

function defaultRegionOf({ name: cloud, regionVariables = [], defaultRegion }: CloudType): string {
  const configured = regionVariables.map((name) => environmentVariable(name)?.trim()).find((region) => region !== undefined);
  return configured ?? defaultRegion ?? bundledPriceTables().get(cloud)?.regions[0]?.region ?? 'default';
}

async function checkCloud(cloud: string, region: string): Promise<CloudReport> {
  const opened = await openClouds([cloud], { places: [{ cloud, region }] });
  if (opened.ok) {
    const findings = await opened.value.cloudOf(cloud).check(region);
    // Local instances run on this computer and pods are reached through the API server, so no ports need to be open.
    return { cloud, region, findings: cloud === 'local' || isPodRequest({ cloud }) ? findings : [...findings, await portsFinding()] };
  }
  const findings = opened.problems.map((problem) =>
    failedFinding(problem.code === 'QUILT_PROXY_ADDRESS' ? 'proxy' : 'credentials', problem),
  );
  return { cloud, region, findings };
}

/** Fails with QUILT_CLOUD_UNKNOWN. */
export async function minimumPermissionsText(specs: readonly string[]): Promise<Result<string>> {
  const texts: string[] = [];
  for (const spec of specs) {
    const type = await loadCloudType(spec.split(':')[0] ?? '');
    if (!type.ok) return type;
    texts.push(type.value.minimumPermissions?.() ?? `${type.value.name} needs no permissions: ${type.value.summary}`);
  }
  return ok(texts.join('\n\n'));
}

export function printCloudReports(reports: readonly CloudReport[]): void {
  for (const { cloud, region, findings } of reports) {
    const width = Math.max(...findings.map(({ name }) => name.length)) + 2;
    print(`${cloud} in ${region === CURRENT_NAMESPACE ? 'the current namespace' : regionText(region)}`);
    for (const { isOk, name, detail, remedy } of findings) {
      print(`${(isOk ? 'ok' : 'BROKEN').padEnd(8)}${name.padEnd(width)}${detail}`);
      if (!isOk && remedy !== undefined && remedy !== '')
        for (const line of `fix: ${remedy}`.split('\n')) print(`${''.padEnd(8 + width)}${line}`);
    }
    print('');
  }
  const failedClouds = reports.filter(hasFailedCheck).map(({ cloud }) => cloud);
  if (failedClouds.length > 0) err(`a launch would fail at: ${failedClouds.join(', ')}`);
  else print('ready to launch');
}

export const hasFailedCheck = ({ findings }: CloudReport): boolean => findings.some(({ isOk }) => !isOk);
