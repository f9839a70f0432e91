// Collects what a scenario takes from the machine that runs it. `run` provides all of that from this machine, whereas other
// machines get only the scenario's bundle. Each endpoint type declares its part (`needs` in api/endpoint.ts). `run` never
// loads this file.

import { existsSync, readFileSync } from 'node:fs';
import { dirname, isAbsolute, normalize } from 'node:path';
import { environmentVariable } from '../../adapters/environment.ts';
import type { MachineNeeds, ProgramNeed } from '../../api/machine-needs.ts';
import { derivedPath } from '../../api/user-code.ts';
import { ok } from '../../base/errors.ts';
import { hostOf } from '../../base/host-port.ts';
import { createRedactor } from '../../base/redactor.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import type { PluginBehavior, ValidGroup } from '../../plan/scenario-types.ts';
import type { ScenarioWithTypes } from '../../runtime/load-run.ts';
import { loadNamedEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import type { ScenarioFiles } from '../../scenario/endpoint-kind.ts';
import { scenarioFiles } from '../plan/read-scenario.ts';
import { type CodeRead, codeReads, interpreterOf } from './code-reads.ts';
import { readsOfCommand } from './shell-reads.ts';
import type { GroupNeeds, ScenarioNeeds } from './types.ts';

/** Every machine has its own value of these. */
const MACHINE_VARIABLES = /^(PATH|HOME|PWD|LANG|TMPDIR|NODE_EXTRA_CA_CERTS)$/;
const MACHINE_FILES = /^\/(proc|sys|dev)\//;
/** The first bytes of a 64-bit and of a universal program of macOS (mach-o/loader.h and fat.h). */
const MACH_O_MAGICS = ['\xcf\xfa\xed\xfe', '\xca\xfe\xba\xbe'];
const HEAD_BYTES = 256;

const pluginNeeds = ({ module }: PluginBehavior): MachineNeeds => ({
  code: { paths: [derivedPath(module.name)], variableHint: (name) => `give the plug-in an option with the value '\${vars.${name}}'` },
});

/** Returns the start of a program that travels with the scenario, or null for any other. */
function headOf({ commands }: ProgramNeed, files: ScenarioFiles): string | null {
  const path = commands.find((command) => command.includes('/') && !isAbsolute(command) && files.fileExists(command));
  const file = path === undefined ? undefined : files.open?.(path);
  return file?.ok ? Buffer.from(file.value.subarray(0, HEAD_BYTES)).toString('latin1') : null;
}

const programNamed = (name: string): ProgramNeed => ({ name, commands: [name] });

const firstOfEachName = <Item extends { readonly name: string | null }>(items: readonly Item[]): Item[] =>
  items.filter(({ name }, index) => items.findIndex((item) => item.name === name) === index);

function groupNeeds({ name: group, constraints }: ValidGroup, declared: readonly MachineNeeds[], files: ScenarioFiles): GroupNeeds {
  const code = declared.find((needs) => needs.code !== undefined)?.code;
  const ofCommand = readsOfCommand(code?.command ?? []).map((read) => ({ ...read, position: 'its command' }));
  const reads = [...ofCommand, ...(code?.paths ?? []).flatMap((path) => codeReads(path, files.read))];
  const readsOf = (kind: CodeRead['kind']): CodeRead[] => firstOfEachName(reads.filter((read) => read.kind === kind));
  const started = readsOf('program').flatMap(({ name }) => (name === null ? [] : programNamed(name)));
  const programs = [...declared.flatMap((needs) => needs.programs ?? []), ...started].map((need) => ({ need, head: headOf(need, files) }));
  const installed = programs.flatMap(({ need, head }) => (head === null ? need : [interpreterOf(head) ?? []].flat().map(programNamed)));
  const isGiven = (name: string): boolean => MACHINE_VARIABLES.test(name) || code?.isGiven?.(name) === true;
  // A file that is missing here too is no difference. A program, unlike a script, starts in the folder of the bundle.
  const isLocalFile = (path: string): boolean => existsSync(path) && !MACHINE_FILES.test(path) && (isAbsolute(path) || !code?.command);
  return {
    group,
    constraints,
    programs: firstOfEachName(installed),
    uncheckedCommand: readsOf('program').find(({ name }) => name === null)?.position,
    macPrograms: programs.filter(({ head }) => MACH_O_MAGICS.some((magic) => head?.startsWith(magic))).map(({ need }) => need.name),
    variables: readsOf('variable')
      .filter(({ name }) => name === null || !isGiven(name))
      .map(({ name, position }) => ({ name, position, isSet: name !== null && environmentVariable(name) !== undefined })),
    variableHint: code?.variableHint ?? String,
    files: readsOf('file').flatMap(({ name, position }) => (name !== null && isLocalFile(name) ? [{ name, position }] : [])),
  };
}

/** Returns the hosts that a hosts file (hosts(5)) defines. A name that every machine has is left out. */
export function hostsDefinedIn(hostsFile: string, hosts: readonly string[]): string[] {
  const defined = hostsFile.split('\n').flatMap((line) => line.replace(/#.*/, '').trim().toLowerCase().split(/\s+/).slice(1));
  return [...new Set(hosts)].filter((host) => host !== 'localhost' && defined.includes(host.toLowerCase()));
}

export async function scenarioNeeds(
  file: string,
  { scenario, built }: Pick<ScenarioWithTypes, 'scenario' | 'built'>,
  extrasFolder: string | null,
): Promise<ScenarioNeeds> {
  const onDisk = scenarioFiles(dirname(file), extrasFolder);
  const read: ScenarioFiles['read'] = (path) => {
    const bytes = built?.get(normalize(path));
    return bytes === undefined ? onDisk.read(path) : ok(bytes);
  };
  const files = { ...onDisk, read };
  const partsOf = (group: ValidGroup) => [...(group.isPlugin ? [] : [group]), ...(group.clients ?? [])];
  const types = await loadNamedEndpointTypes(scenario.groups.flatMap(partsOf).map(({ type }) => type));
  const redactor = createRedactor(scenario.secrets.values);
  // Read as shell text, a part of a secret could pass for a program or a variable, and be printed.
  const withoutSecrets = ({ code, ...needs }: MachineNeeds): MachineNeeds => ({
    ...needs,
    code: code?.command === undefined ? code : { ...code, command: code.command.map(redactor.values) },
  });
  const groups = scenario.groups.map((group) => {
    const ofPlugin = group.isPlugin ? [pluginNeeds(group.behavior as PluginBehavior)] : [];
    const ofTypes = partsOf(group).flatMap(({ type, behavior }) => types.get(type)?.needs?.(behavior, files) ?? []);
    return groupNeeds(group, [...ofPlugin, ...ofTypes.map(withoutSecrets)], files);
  });
  const hostsFile = existsSync('/etc/hosts') ? readFileSync('/etc/hosts', 'utf8') : '';
  return { groups, localHosts: hostsDefinedIn(hostsFile, targetsOf(scenario).map(hostOf)) };
}
