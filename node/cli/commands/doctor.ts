// `quilt-swarm doctor`: checks this machine's prerequisites and shows the impact of each missing one. `--install`
// installs missing Debian packages if it can (as root, with apt-get) and otherwise lists them. `--cloud` checks a
// provider instead (app/doctor/clouds.ts), `--scout` a host under test (app/doctor/scout.ts) and `--source` metric
// sources (app/report/sources.ts); `--artifacts` also checks an artifact store.
//
// Exit codes: 0 if only optional components are missing, 1 if a required one is broken, 104 if the store does not work.

import { Command, Option } from 'commander';
import { isCi } from '../../adapters/environment.ts';
import { out, print } from '../../adapters/terminal.ts';
import { type DoctorFinding, runDoctorChecks } from '../../app/doctor/checks.ts';
import { checkClouds, hasFailedCheck, minimumPermissionsText, printCloudReports } from '../../app/doctor/clouds.ts';
import { installPackages, remedyOf } from '../../app/doctor/install.ts';
import { finish, finishWithProblems, repeated } from '../../app/finish.ts';
import { type ArtifactFlags, artifactsOption, openVerifiedStore, s3Options } from '../../app/options/artifact-store.ts';
import { type SourceFlags, sourceOptions } from '../../app/options/source-flags.ts';

function stateOf({ isOk, isRequired }: DoctorFinding): string {
  if (isOk) return 'ok';
  return isRequired ? 'BROKEN' : 'missing';
}

function printFindings(findings: readonly DoctorFinding[]): void {
  const nameWidth = Math.max(...findings.map(({ name }) => name.length)) + 2;
  for (const finding of findings) {
    print(`${stateOf(finding).padEnd(8)}${finding.name.padEnd(nameWidth)}${finding.detail}`);
    if (finding.isOk) continue;
    print(`${''.padEnd(8 + nameWidth)}impact: ${finding.cost}`);
    print(`${''.padEnd(8 + nameWidth)}fix:    ${remedyOf(finding)}`);
  }
  const broken = findings.filter(({ isOk, isRequired }) => !isOk && isRequired);
  const missing = findings.filter(({ isOk, isRequired }) => !isOk && !isRequired);
  print('');
  if (broken.length > 0) print(`broken: ${broken.map(({ name }) => name).join(', ')}; quilt-swarm cannot run here until that is fixed`);
  else if (missing.length > 0) print(`ready; optional components are missing: ${missing.map(({ name }) => name).join(', ')}`);
  else print('ready; nothing is missing');
}

interface Options extends Omit<ArtifactFlags, 'artifactsEvery'>, SourceFlags {
  readonly install?: boolean;
  readonly forTests?: boolean;
  readonly json?: boolean;
  readonly permissions?: boolean;
  readonly scout?: string | true;
  readonly cloud: readonly string[];
}

async function doctorClouds({ cloud, permissions, json }: Options): Promise<void> {
  if (permissions === true) {
    const text = await minimumPermissionsText(cloud);
    return text.ok ? out(text.value) : finishWithProblems(text.problems);
  }
  const reports = await checkClouds(cloud);
  if (!reports.ok) return finishWithProblems(reports.problems);
  if (json === true) out(JSON.stringify(reports.value, null, 2));
  else printCloudReports(reports.value);
  finish(reports.value.some(hasFailedCheck) ? 'internalFault' : 'pass');
}

async function doctor(options: Options): Promise<void> {
  if (options.cloud.length > 0) return doctorClouds(options);
  if (options.scout !== undefined) {
    const { doctorScout } = await import('../../app/doctor/scout.ts');
    return doctorScout(options.scout === true ? undefined : options.scout, options.json === true);
  }
  if (options.source !== undefined || options.sources !== undefined) {
    const { doctorSources } = await import('../../app/report/sources.ts');
    return doctorSources(options, options.json === true);
  }
  const forTests = options.forTests === true;
  let findings = await runDoctorChecks(forTests);
  const missing = findings.filter(({ isOk }) => !isOk);
  if (options.install === true && missing.length > 0) {
    installPackages(missing, forTests && isCi());
    findings = await runDoctorChecks(forTests);
  }
  const isReady = findings.every(({ isOk, isRequired }) => isOk || !isRequired);
  const opened = await openVerifiedStore({ ...options, artifactsEvery: 0 });
  const artifacts = opened.ok ? [] : opened.problems;
  if (options.json === true) out(JSON.stringify({ ready: isReady && opened.ok, parts: findings, artifacts }, null, 2));
  else printFindings(findings);
  if (options.json !== true && opened.ok && opened.value !== undefined) print(`the artifact store ${opened.value.store.address} works`);
  if (!isReady) finish('internalFault');
  else if (!opened.ok) finishWithProblems(artifacts);
}

export function command(): Command {
  const cli = new Command('doctor')
    .description('check this machine for missing programs and limits, and show which features they affect')
    .option('--install', 'install missing Debian packages (requires root and apt-get), and with --for-tests k6 (micromamba)')
    .option('--for-tests', 'also check the programs that the test suite of quilt-swarm needs')
    .option('--cloud <name>', 'check access to a cloud provider instead, as NAME or NAME:REGION; repeatable', repeated, [])
    .addOption(new Option('--permissions', 'with --cloud, print the minimum permissions for launch without contacting the provider'))
    .addOption(
      new Option(
        '--scout [file]',
        'check instead which metrics and faults a scout supports on this host, optionally with a scout.yaml',
      ).conflicts(['cloud', 'install']),
    )
    .option('--json', 'print the findings as JSON')
    .action(doctor);
  for (const option of [artifactsOption(), ...s3Options()]) cli.addOption(option);
  for (const option of sourceOptions()) cli.addOption(option.conflicts(['cloud', 'scout', 'install']));
  return cli;
}
