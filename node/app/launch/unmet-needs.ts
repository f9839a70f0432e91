// Compares what a scenario needs (app/needs/) with what the instances of a launch will have, before anything is paid for.
// Existing hosts are asked, a default image is known, and the user's own image is assumed to have every program.

import { basename } from 'node:path';
import { fieldAt, NODE_CONTAINER } from '../../../bootstrap/clouds/k8s/pod-template.ts';
import { readPodTemplate } from '../../../bootstrap/clouds/k8s/pod-template-file.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { isHostList } from '../../../bootstrap/host-list.ts';
import { KUBERNETES } from '../../../bootstrap/pod-request.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import type { ProgramNeed } from '../../api/machine-needs.ts';
import type { Problem } from '../../base/errors.ts';
import { installationOf } from '../../base/programs/known-programs.ts';
import type { GroupNeeds, ScenarioNeeds } from '../needs/types.ts';
import { codeWarnings, hostsFileWarnings } from '../needs/warnings.ts';
import type { OpenClouds } from './clouds.ts';

interface Machine {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly has: (command: string) => boolean;
  readonly variables?: readonly string[];
  readonly remedy: (program: ProgramNeed) => string;
}

const inSystemFolders = (names: string): string[] => names.split(' ').flatMap((name) => [`/bin/${name}`, `/usr/bin/${name}`]);

/** The programs of Debian's essential packages with which a command is likely to begin. */
const ESSENTIAL = inSystemFolders('sh bash dash env awk sed grep cat echo date hostname sleep timeout nice stdbuf tar gzip perl openssl');
/** The cloud images of Debian and Ubuntu have Python for cloud-init. The default image of a pod is python:slim. */
const OF_CLOUD_IMAGE = [...ESSENTIAL, ...inSystemFolders('python3 curl')];
const OF_POD_IMAGE = [...ESSENTIAL, '/usr/local/bin/python3', '/usr/local/bin/python'];
const IMAGE_VARIABLES: Readonly<Record<string, string>> = {
  k8s: 'QUILT_K8S_IMAGE',
  openstack: 'QUILT_OS_IMAGE',
  rackspace: 'QUILT_OS_IMAGE',
};

function imageMachine({ cloud, request }: FleetPart): Omit<Machine, 'labels'> {
  const templatePath = cloud === KUBERNETES ? environmentVariable('QUILT_K8S_POD_TEMPLATE') : undefined;
  const container = templatePath && fieldAt(readPodTemplate(templatePath), ['spec', 'containers', NODE_CONTAINER]);
  const ownImage = request.image ?? environmentVariable(IMAGE_VARIABLES[cloud] ?? '') ?? fieldAt(container, ['image']);
  const mayHaveAnything = ownImage !== undefined || fieldAt(container, ['volumeMounts']) !== undefined;
  const paths = cloud === KUBERNETES ? OF_POD_IMAGE : OF_CLOUD_IMAGE;
  return {
    name: `the default image of ${cloud}`,
    has: (command) => mayHaveAnything || paths.some((path) => command === path || command === basename(path)),
    variables: ((fieldAt(container, ['env']) ?? []) as { name: string }[]).map(({ name }) => name),
    remedy: ({ debianPackage }) =>
      debianPackage === undefined
        ? 'name an image that has it with --image, or send it with --with NAME=FOLDER and refer to ./extras/NAME'
        : `name an image that has it with --image; on Debian, run apt-get install ${debianPackage} when you build that image`,
  };
}

type Clouds = Pick<OpenClouds, 'cloudOf'>;

async function machinesOf(clouds: Clouds, part: FleetPart, commands: readonly string[]): Promise<Machine[]> {
  const { cloud, request } = part;
  const labels = { vendor: cloud, region: isHostList(request.region) ? 'hosts' : request.region };
  const found = await clouds.cloudOf(cloud).findCommands?.(request, commands);
  if (found === undefined) return [{ ...imageMachine(part), labels }];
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
  const ofCode = { refusals: [], warnings: [...codeWarnings(needs, definedVariables), ...ofMacPrograms] };
  return [ofCode, ...programs.map((program) => missingProgram(group, program, machines))];
}

/** `parts` are the requests for load instances, which their providers have validated. */
export async function unmetNeeds(needs: ScenarioNeeds | undefined, clouds: Clouds, parts: readonly FleetPart[]): Promise<UnmetNeeds> {
  if (needs === undefined) return { refusals: [], warnings: [] };
  const commands = [...new Set(needs.groups.flatMap(({ programs }) => programs.flatMap((program) => program.commands)))];
  const machines = (await Promise.all(parts.map((part) => machinesOf(clouds, part, commands)))).flat();
  const unmet = needs.groups.flatMap((group) => unmetByGroup(group, machines));
  const ofHostsFile = parts.some(({ cloud }) => cloud !== 'local') ? hostsFileWarnings(needs) : [];
  return { refusals: unmet.flatMap(({ refusals }) => refusals), warnings: [...unmet.flatMap(({ warnings }) => warnings), ...ofHostsFile] };
}
