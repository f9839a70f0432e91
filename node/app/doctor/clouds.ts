// `doctor --cloud NAME[:REGION]`: checks whether a launch at a provider would succeed (reachability, credentials,
// permissions, quotas) without provisioning anything. With --permissions, it prints the minimum permissions for a launch,
// generated from the table of API calls.

import type { CloudFinding, CloudType } from '../../../bootstrap/cloud.ts';
import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import { parseCloudRegion } from '../../../bootstrap/launch-request.ts';
import { isPodRequest } from '../../../bootstrap/pod-request.ts';
import { bundledPriceTables } from '../../../bootstrap/prices/table.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { err, print } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { openClouds } from '../launch/clouds.ts';
import { portsFinding } from '../launch/ports.ts';

export interface CloudReport {
  readonly cloud: string;
  readonly region: string;
  readonly findings: readonly CloudFinding[];
}

/** Fails with QUILT_CLOUD_UNKNOWN or QUILT_DOCTOR_PLACE. Missing credentials are reported as a finding. */
export async function checkClouds(specs: readonly string[]): Promise<Result<readonly CloudReport[]>> {
  const reports: CloudReport[] = [];
  const problems: Problem[] = [];
  for (const spec of specs) {
    const { cloud, region: specifiedRegion } = parseCloudRegion(spec) ?? {};
    if (cloud === undefined) {
      problems.push({
        code: 'QUILT_DOCTOR_PLACE',
        message: `invalid --cloud ${spec}`,
        hint: 'use NAME or NAME:REGION, for example aws:us-east-1',
      });
      continue;
    }
    const type = await loadCloudType(cloud);
    if (!type.ok) problems.push(...type.problems);
    else
      reports.push(
        await checkCloud(
          cloud,
          specifiedRegion ??
            defaultRegion(type.value) ??
            type.value.defaultRegion ??
            bundledPriceTables().get(cloud)?.regions[0]?.region ??
            'default',
        ),
      );
  }
  return problems.length > 0 ? fail(...problems) : ok(reports);
}

const defaultRegion = ({ regionVariables = [] }: CloudType): string | undefined =>
  regionVariables.map((name) => environmentVariable(name)?.trim()).find((region) => region !== undefined);

async function checkCloud(cloud: string, region: string): Promise<CloudReport> {
  const opened = await openClouds([cloud], { places: [{ cloud, region }] });
  if (opened.ok) {
    const findings = await opened.value.cloudOf(cloud).check(region);
    // Local instances run on this computer and pods are reached through the API server, so no ports need to be open.
    return { cloud, region, findings: cloud === 'local' || isPodRequest({ cloud }) ? findings : [...findings, await portsFinding()] };
  }
  const findings = opened.problems.map(({ code, message, hint = '' }) => ({
    name: code === 'QUILT_PROXY_ADDRESS' ? 'proxy' : 'credentials',
    isOk: false,
    detail: message,
    remedy: hint,
  }));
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
    print(`${cloud} in ${region}`);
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
