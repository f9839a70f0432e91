// The part of a Pod that the mock kubelet understands, and how its environment and volumes are derived from it.

import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Api } from './api.ts';
import { requestToken } from './control-plane.ts';

export interface SecurityContext {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly runAsNonRoot?: boolean;
  readonly fsGroup?: number;
  readonly readOnlyRootFilesystem?: boolean;
}

interface FieldRef {
  readonly fieldPath: string;
}

export interface ContainerSpec {
  readonly name: string;
  readonly image: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly workingDir?: string;
  readonly env?: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef?: FieldRef; readonly secretKeyRef?: { readonly name: string; readonly key: string } };
  }[];
  readonly volumeMounts?: readonly { readonly name: string; readonly mountPath: string; readonly readOnly?: boolean }[];
  readonly resources: { readonly limits?: { readonly cpu?: string } };
  readonly securityContext?: SecurityContext;
  readonly terminationMessagePolicy: string;
}

interface FileSource {
  readonly secret?: { readonly name?: string; readonly secretName?: string; readonly defaultMode?: number };
  readonly configMap?: { readonly name: string; readonly defaultMode?: number };
  readonly serviceAccountToken?: { readonly path: string };
  readonly downwardAPI?: { readonly items: readonly { readonly path: string; readonly fieldRef: FieldRef }[] };
}

interface Volume extends FileSource {
  readonly name: string;
  readonly emptyDir?: object;
  readonly hostPath?: { readonly path: string };
  readonly projected?: { readonly sources: readonly FileSource[] };
}

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
    readonly deletionGracePeriodSeconds?: number;
  };
  readonly spec: {
    readonly nodeName?: string;
    readonly containers: readonly [ContainerSpec];
    readonly volumes?: readonly Volume[];
    readonly restartPolicy: string;
    readonly serviceAccountName: string;
    readonly securityContext?: SecurityContext;
  };
  readonly status: { readonly phase: string; readonly podIP?: string };
}

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
}

/** Resolves a path of the downward API, such as status.podIP or metadata.labels['app']. */
function fieldOf(pod: Pod, { fieldPath }: FieldRef): string {
  const [path = '', key] = fieldPath.split("'");
  const keys = [...path.replace('[', '').split('.'), ...(key === undefined ? [] : [key])];
  return String(keys.reduce<unknown>((value, each) => (value as Record<string, unknown> | undefined)?.[each], pod) ?? '');
}

/** Replaces $(NAME) if the variable is defined, and $$ by $, as Kubernetes does in commands and variables. */
export const expand = (text: string, variables: Readonly<Record<string, string>>): string =>
  text.replace(/\$\$|\$\(([^)]*)\)/g, (whole, name?: string) => (name === undefined ? '$' : (variables[name] ?? whole)));

async function dataOf(api: Api, pod: Pod, kind: 'secrets' | 'configmaps', name = ''): Promise<Record<string, Buffer>> {
  const path = `/api/v1/namespaces/${pod.metadata.namespace}/${kind}/${name}`;
  const { data = {} } = await api.request<{ data?: Record<string, string> }>('GET', path);
  return Object.fromEntries(Object.entries(data).map(([key, text]) => [key, Buffer.from(text, kind === 'secrets' ? 'base64' : 'utf8')]));
}

export async function environmentOf(api: Api, pod: Pod): Promise<Record<string, string>> {
  const variables: Record<string, string> = {};
  for (const { name, value = '', valueFrom: { fieldRef, secretKeyRef } = {} } of pod.spec.containers[0].env ?? []) {
    if (secretKeyRef !== undefined) variables[name] = String((await dataOf(api, pod, 'secrets', secretKeyRef.name))[secretKeyRef.key]);
    else variables[name] = fieldRef === undefined ? expand(value, variables) : fieldOf(pod, fieldRef);
  }
  return variables;
}

async function filesOf(api: Api, pod: Pod, source: FileSource): Promise<Record<string, Buffer | string>> {
  const { secret, configMap, serviceAccountToken, downwardAPI } = source;
  if (secret !== undefined) return dataOf(api, pod, 'secrets', secret.secretName ?? secret.name);
  if (configMap !== undefined) return dataOf(api, pod, 'configmaps', configMap.name);
  if (serviceAccountToken !== undefined)
    return { [serviceAccountToken.path]: await requestToken(api, pod.metadata.namespace, pod.spec.serviceAccountName) };
  return Object.fromEntries(downwardAPI?.items.map(({ path, fieldRef }) => [path, fieldOf(pod, fieldRef)]) ?? []);
}

/** Writes the volumes below `folder`. Only an emptyDir is writable, so that no pod can change this machine through a hostPath. */
export async function prepareVolumes(api: Api, pod: Pod, folder: string): Promise<Mount[]> {
  const { fsGroup } = pod.spec.securityContext ?? {};
  const mounts: Mount[] = [];
  for (const { name, mountPath: target, readOnly = false } of pod.spec.containers[0].volumeMounts ?? []) {
    const volume = pod.spec.volumes?.find((each) => each.name === name) ?? { name };
    const source = volume.hostPath?.path ?? join(folder, name);
    mounts.push({ source, target, isReadOnly: readOnly || volume.emptyDir === undefined });
    if (volume.hostPath !== undefined) continue;
    mkdirSync(source, { recursive: true });
    chmodSync(source, 0o777);
    const mode = ((volume.secret ?? volume.configMap)?.defaultMode ?? 0o644) | (fsGroup === undefined ? 0 : 0o440);
    for (const part of volume.projected?.sources ?? [volume]) {
      for (const [path, content] of Object.entries(await filesOf(api, pod, part))) {
        const file = join(source, path);
        mkdirSync(dirname(file), { recursive: true });
        writeFileSync(file, content);
        chmodSync(file, mode);
        chownSync(file, 0, fsGroup ?? 0);
      }
    }
  }
  return mounts;
}
