// `quilt-swarm validate FILE...`: lists every problem in the scenario files, each with its line, key and hint, and
// exits with 104 if there is any. It also prints the fault schedule. `--schema` prints the JSON Schema for editors
// instead.

import { Command } from 'commander';
import { err, out, write } from '../../adapters/terminal.ts';
import { finish, finishWithProblems } from '../../app/finish.ts';
import { scenarioNeeds } from '../../app/needs/scenario-needs.ts';
import { codeWarnings } from '../../app/needs/warnings.ts';
import { openExtras, withOption } from '../../app/options/extras.ts';
import { addK6Flags } from '../../app/options/k6-flags.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { targetOption } from '../../app/options/scenario-argument.ts';
import { envFileOption, type VariableFlags, variableFileOption, variableOption } from '../../app/options/variable-sources.ts';
import { planFaults, readHosts, scoutOption } from '../../app/plan/fault-plan.ts';
import { renderFaultPlan } from '../../app/plan/fault-plan-view.ts';
import { readScenarioFile } from '../../app/plan/read-scenario.ts';
import type { Problem } from '../../base/errors.ts';
import { renderNote } from '../../base/yaml/problems.ts';
import { loadEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../runtime/registry/fault-registry.ts';
import { editorSchemaText } from '../../scenario/json-schema.ts';

interface Flags extends VariableFlags {
  readonly scout: readonly string[];
  readonly with: readonly string[];
  readonly json?: boolean;
  readonly schema?: boolean;
}

async function validate(files: readonly string[], flags: Flags, command: Command): Promise<void> {
  if (flags.schema) return write(editorSchemaText([...(await loadEndpointTypes()).values()], await loadFaultTypes()));
  if (files.length + flags.scout.length === 0) command.error("error: missing required argument 'file'");
  const extras = await openExtras(flags.with);
  if (!extras.ok) return finishWithProblems(extras.problems);
  const hosts = await readHosts(flags.scout);
  const problems: Problem[] = hosts.ok ? [] : [...hosts.problems];
  if (hosts.ok && files.length === 0 && !flags.json) for (const path of flags.scout) err(`${path}: valid`);
  for (const file of files) {
    const loaded = await readScenarioFile(file, flags, extras.value.folder);
    if (!loaded.ok) {
      problems.push(...loaded.problems);
      continue;
    }
    const { scenario, text } = loaded.value;
    const needs = await scenarioNeeds(file, loaded.value, extras.value.folder);
    for (const note of needs.groups.flatMap((group) => codeWarnings(group))) err(renderNote({ ...note, file }));
    const faults = scenario.faultSchedule && (await planFaults(scenario.faultSchedule, hosts.ok ? hosts.value : [], { text, file }));
    problems.push(...(faults?.problems ?? []));
    if (flags.json) continue;
    if (faults !== undefined) for (const line of renderFaultPlan(faults.plan)) err(line);
    if (faults === undefined || faults.problems.length === 0) err(`${file}: valid`);
  }
  extras.value.close();
  if (flags.json) out(JSON.stringify({ ok: problems.length === 0, problems }));
  if (problems.length === 0) return;
  if (flags.json) finish('badConfiguration');
  else finishWithProblems(problems);
}

export function command(): Command {
  const cli = new Command('validate')
    .description('check scenario files and list every problem with its line number and a hint')
    .addArgument(new PathArgument('[file...]', 'scenario files'))
    .addOption(variableOption())
    .addOption(variableFileOption())
    .addOption(envFileOption())
    .addOption(targetOption())
    .addOption(withOption())
    .addOption(scoutOption())
    .option('--json', 'print the problems as JSON')
    .option('--schema', 'print the JSON Schema for scenario files')
    .action(validate);
  return addK6Flags(cli);
}
