// Compares what a scenario needs (app/needs/) with what the instances of a launch will have, before anything is paid for.
// Existing hosts are asked, a default image is known, and the user's own image is assumed to have every program.

import { basename } from 'node:path';
import { fieldAt, NODE_CONTAINER } from '../../../bootstrap/clouds/k8s/pod-template.ts';
import { readPodTemplate } from '../../../bootstrap/clouds/k8s/pod-template-file.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { isHostList } from '../../../bootstrap/host-list.ts';
import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import { KUBERNETES } from '../../../bootstrap/pod-request.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { err } from '../../adapters/terminal.ts';
import type { ProgramNeed } from '../../api/machine-needs.ts';
import type { Problem } from '../../base/errors.ts';
import { installationOf } from '../../base/programs/known-programs.ts';
import { renderProblem } from '../../base/yaml/problems.ts';
import type { GroupNeeds, ScenarioNeeds } from '../needs/types.ts';
import { codeWarnings, hostsFileWarnings, printPrograms, printWarnings, uncheckedWarnings } from '../needs/warnings.ts';
import type { OpenClouds } from './clouds.ts';

interface Machine {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly has: (command: string) => boolean;
  readonly variables?: readonly string[];
  readonly remedy: (program: ProgramNeed) => string;
}

const inSystemFolders = (names: string): string[] => names.split(/\s+/).flatMap((name) => [`/bin/${name}`, `/usr/bin/${name}`]);

/** The programs of Debian's essential packages that a command or a shell script is likely to start. */
const ESSENTIAL = inSystemFolders(`sh bash dash env awk sed grep egrep cat echo date hostname sleep timeout nice stdbuf tar gzip gunzip zcat
  perl openssl base64 basename chmod chown cmp comm cp cut dd df diff dirname du expr false find getent head id ln ls md5sum mkdir mkfifo
  mktemp mv nohup nproc od paste printenv printf readlink realpath rm rmdir seq setsid sha1sum sha256sum shuf sort split stat tac tail
  tee test touch tr true uname uniq wc which whoami xargs yes`);
/** The cloud images of Debian and Ubuntu have Python for cloud-init. The default image of a pod is python:slim. */
const OF_CLOUD_IMAGE = [...ESSENTIAL, ...inSystemFolders('python3 curl')];
const OF_POD_IMAGE = [...ESSENTIAL, '/usr/local/bin/python3', '/usr/local/bin/python'];
const IMAGE_VARIABLES: Readonly<Record<string, string>> = {
  k8s: 'QUILT_K8S_IMAGE',
  openstack: 'QUILT_OS_IMAGE',
  rackspace: 'QUILT_OS_IMAGE',
};

const labelsOf = (cloud: string, region: string): Machine['labels'] => ({ vendor: cloud, region: isHostList(region) ? 'hosts' : region });

function imageMachine(cloud: string, region: string, image: string | null | undefined): Machine {
  const templatePath = cloud === KUBERNETES ? environmentVariable('QUILT_K8S_POD_TEMPLATE') : undefined;
  const container = templatePath && fieldAt(readPodTemplate(templatePath), ['spec', 'containers', NODE_CONTAINER]);
  const ownImage = image ?? environmentVariable(IMAGE_VARIABLES[cloud] ?? '') ?? fieldAt(container, ['image']);
  const mayHaveAnything = ownImage !== undefined || fieldAt(container, ['volumeMounts']) !== undefined;
  const paths = cloud === KUBERNETES ? OF_POD_IMAGE : OF_CLOUD_IMAGE;
  return {
    name: `the default image of ${cloud}`,
    labels: labelsOf(cloud, region),
    has: (command) => mayHaveAnything || paths.some((path) => command === path || command === basename(path)),
    variables: ((fieldAt(container, ['env']) ?? []) as { name: string }[]).map(({ name }) => name),
    remedy: ({ debianPackage }) =>
      debianPackage === undefined
        ? 'name an image that has it with --image, or send it with --with NAME=FOLDER and refer to ./extras/NAME'
        : `name an image that has it with --image; on Debian, run apt-get install ${debianPackage} when you build that image`,
  };
}

type Clouds = Pick<OpenClouds, 'cloudOf'>;

async function machinesOf(clouds: Clouds, { cloud, request }: FleetPart, commands: readonly string[]): Promise<Machine[]> {
  const labels = labelsOf(cloud, request.region);
  const found = await clouds.cloudOf(cloud).findCommands?.(request, commands);
  if (found === undefined) return [imageMachine(cloud, request.region, request.image)];
  const remedy = (program: ProgramNeed): string =>
    cloud === 'local'
      ? `${installationOf(program)}, or add its folder to QUILT_SYSTEM_PATH`
      : `${installationOf(program, 'linux')} there; a node searches /usr/local/bin, /usr/bin and /bin`;
  return [...found].map(([name, own]) => ({ name, labels: { ...labels, name }, has: (command) => own.includes(command), remedy }));
}

export interface UnmetNeeds {
  readonly refusals: readonly Problem[];
  readonly warnings: readonly Problem[];
}

function missingProgram(group: string, program: ProgramNeed, machines: readonly Machine[]): UnmetNeeds {
  const lacking = machines.filter(({ has }) => !program.commands.some(has));
  const names = [...new Set(lacking.map(({ name }) => name))].join(', ');
  const message = `group ${group} needs ${program.name}, which is missing on ${names}, so ${program.loss ?? 'it cannot run there'}`;
  if (lacking.length === 0) return { refusals: [], warnings: [] };
  if (program.refusal !== undefined && lacking.length === machines.length)
    return { refusals: [{ ...program.refusal, message }], warnings: [] };
  const hint = [...new Set(lacking.map(({ remedy }) => remedy(program)))].join('; ');
  return { refusals: [], warnings: [{ code: 'QUILT_PROGRAM_MISSING', message, hint }] };
}

function unmetByGroup(needs: GroupNeeds, allMachines: readonly Machine[]): UnmetNeeds[] {
  const { group, constraints, programs, macPrograms } = needs;
  const machines = allMachines.filter(({ labels }) =>
    Object.entries(constraints).every(([key, value]) => (labels[key] ?? value) === value),
  );
  const definedVariables = machines[0]?.variables?.filter((name) => machines.every(({ variables }) => variables?.includes(name)));
  const ofMacPrograms = (machines.some(({ labels }) => labels.vendor !== 'local') ? macPrograms : []).map(
    (name): Problem => ({
      code: 'QUILT_PROGRAM_MISSING',
      message: `group ${group} would send a build of ${name} for macOS, but the instances run Linux`,
      hint: 'send a build for Linux',
    }),
  );
  const ofCode = { refusals: [], warnings: [...codeWarnings(needs, definedVariables), ...uncheckedWarnings(needs), ...ofMacPrograms] };
  return [ofCode, ...programs.map((program) => missingProgram(group, program, machines))];
}

function unmetOn(needs: ScenarioNeeds, machines: readonly Machine[]): UnmetNeeds {
  const unmet = needs.groups.flatMap((group) => unmetByGroup(group, machines));
  const ofHostsFile = machines.some(({ labels }) => labels.vendor !== 'local') ? hostsFileWarnings(needs) : [];
  return { refusals: unmet.flatMap(({ refusals }) => refusals), warnings: [...unmet.flatMap(({ warnings }) => warnings), ...ofHostsFile] };
}

/** `parts` are the requests for load instances, which their providers have validated. */
export async function unmetNeeds(needs: ScenarioNeeds | undefined, clouds: Clouds, parts: readonly FleetPart[]): Promise<UnmetNeeds> {
  if (needs === undefined) return { refusals: [], warnings: [] };
  const commands = [...new Set(needs.groups.flatMap(({ programs }) => programs.flatMap((program) => program.commands)))];
  return unmetOn(needs, (await Promise.all(parts.map((part) => machinesOf(clouds, part, commands)))).flat());
}

/** Says what a launch would say, but contacts nobody. For existing hosts it can therefore only list the programs. */
export function printPlannedNeeds(needs: ScenarioNeeds, requests: readonly LaunchRequest[]): void {
  const isOnHosts = ({ cloud }: LaunchRequest): boolean => cloud === 'ssh' || cloud === 'local';
  try {
    const machines = requests.map((request) => ({
      ...imageMachine(request.cloud, request.region, request.settings?.image),
      ...(isOnHosts(request) && { has: () => true }),
    }));
    const { refusals, warnings } = unmetOn(needs, machines);
    for (const refusal of refusals) err(`a launch would fail: ${renderProblem(refusal)}`);
    printWarnings(warnings);
  } catch (error) {
    // No provider has validated the pod template yet.
    err(`a launch would fail: ${(error as Error).message}`);
  }
  if (requests.some(isOnHosts)) printPrograms(needs);
}
