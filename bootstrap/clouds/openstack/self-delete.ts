// Lets an instance delete itself, because Nova only stops one that powers off and keeps billing it.
//
// Once the instance ID is known, the launcher creates an application credential that only allows `DELETE
// .../servers/THAT_ID` and stores it in the instance's metadata, which, unlike user data, can be written later. A
// script from the user data uses it at shutdown, and before the kill timer powers off (kill-timer.ts). If the provider
// does not enforce access rules, the call is rejected, and the launcher or `reap` deletes the instance. See
// "Application Credentials" at docs.openstack.org/keystone.

import { createHash } from 'node:crypto';
import { type CloudError, type CloudLaunchRequest, type Instance, TAG_KEYS } from '../../cloud.ts';
import { BOOT_FOLDER, SELF_DELETE_FILE } from '../../kill-timer.ts';
import { deleteResource } from './api.ts';
import type { OpenStackContext } from './context.ts';
import type { OpenStackResult } from './identity.ts';
import { accessRulePath } from './permissions.ts';

/** Metadata key that holds the ID and secret of the instance's credential. */
const CREDENTIAL_METADATA_KEY = 'quilt-end';
/**
 * Extra validity of the credential. An instance counts its lifetime from boot, boots are slow and clocks differ, and
 * Keystone rejects expired credentials. The credential only permits one deletion, so the margin is harmless.
 */
const EXPIRY_MARGIN_MS = 3_600_000;

interface Credential {
  readonly id?: string;
  readonly name?: string;
  readonly secret?: string;
  readonly description?: string;
  readonly access_rules?: ReadonlyArray<{ readonly id?: string }>;
}

const descriptionOf = (runId: string, region: string): string => `${TAG_KEYS.run}=${runId} region=${region}`;

/**
 * Returns the deletion script, in Python because cloud-init guarantees it. Its optional argument overrides the metadata
 * service URL, for tests.
 */
export const selfDeleteScript = (authUrl: string, computeUrl: string, caCertificates = ''): string => `#!/usr/bin/python3
import json, ssl, sys, time, urllib.request
trust = ssl.create_default_context()
${caCertificates === '' ? '' : `trust.load_verify_locations(cadata=${JSON.stringify(caCertificates)})\n`}def ask(url, method="GET", body=None, headers={}):
    data = None if body is None else json.dumps(body).encode()
    return urllib.request.urlopen(urllib.request.Request(url, data, {"content-type": "application/json", **headers}, method=method), timeout=20, context=trust)
def end(base):
    me = json.load(ask(base + "/openstack/latest/meta_data.json"))
    id, secret = me["meta"][${JSON.stringify(CREDENTIAL_METADATA_KEY)}].split(" ")
    identity = {"methods": ["application_credential"], "application_credential": {"id": id, "secret": secret}}
    token = ask(${JSON.stringify(authUrl)} + "/auth/tokens", "POST", {"auth": {"identity": identity}}).headers["x-subject-token"]
    ask(${JSON.stringify(computeUrl)} + "/servers/" + me["uuid"], "DELETE", None, {"x-auth-token": token})
for pause in 2, 4, 8, 0:
    try:
        end(sys.argv[1] if len(sys.argv) > 1 else "http://169.254.169.254")
        break
    except OSError as error:
        if pause == 0 or getattr(error, "code", 0) in (400, 401, 403, 404): raise
        time.sleep(pause)
`;

const SCRIPT_PATH = `${BOOT_FOLDER}/${SELF_DELETE_FILE}`;

const installScript = (script: string): string => `#!/bin/sh
umask 077
mkdir -p ${BOOT_FOLDER}
cat >${SCRIPT_PATH} <<'QUILT_END'
${script}QUILT_END
chmod 700 ${SCRIPT_PATH}
cat >/etc/systemd/system/quilt-end.service <<'QUILT_END'
[Unit]
Description=deletes this machine at its shutdown
Wants=network-online.target
After=network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/true
ExecStop=${SCRIPT_PATH}
TimeoutStopSec=60
QUILT_END
systemctl daemon-reload
systemctl start --no-block quilt-end.service
`;

/**
 * Prepends the script to the user data as a cloud-init multipart message. Shell parts run in name order, before runcmd.
 * Other user data formats are returned unchanged.
 */
export function withSelfDelete(userData: string, script: string): string {
  const type = userData.startsWith('#cloud-config') ? 'text/cloud-config' : userData.startsWith('#!') ? 'text/x-shellscript' : null;
  if (type === null) return userData;
  const boundary = `quilt-${createHash('sha256').update(userData).digest('hex').slice(0, 16)}`;
  const part = (contentType: string, text: string): string => {
    const isPlain = /^[\t\n\r -~]*$/.test(text);
    const encoding = isPlain ? '7bit' : 'base64';
    const head = `--${boundary}\nContent-Type: ${contentType}; charset="utf-8"\nContent-Transfer-Encoding: ${encoding}\nMIME-Version: 1.0\n\n`;
    return `${head}${isPlain ? text : Buffer.from(text).toString('base64')}\n`;
  };
  const parts = [part('text/x-shellscript', installScript(script)), part(type, userData)];
  return `Content-Type: multipart/mixed; boundary="${boundary}"\nMIME-Version: 1.0\n\n${parts.join('')}--${boundary}--\n`;
}

/**
 * Returns the user data unchanged where no credential can be created: in Rackspace's classic cloud, or when logged in
 * with an application credential.
 */
export async function userDataFor(context: OpenStackContext, { userData }: CloudLaunchRequest): Promise<OpenStackResult<string>> {
  const { login, caCertificates } = context.settings;
  if (!login.canDelegate) return { ok: true, value: userData };
  const compute = await context.api.endpoint('compute');
  return compute.ok ? { ok: true, value: withSelfDelete(userData, selfDeleteScript(login.url, compute.value, caCertificates)) } : compute;
}

/**
 * Gives each instance a self-deletion credential unless it has one. Returns the first error; an instance without a
 * credential can only be deleted externally.
 */
export async function enableSelfDelete(
  context: OpenStackContext,
  request: CloudLaunchRequest,
  instances: readonly Instance[],
  signal: AbortSignal,
): Promise<readonly CloudError[]> {
  if (!context.settings.login.canDelegate || instances.length === 0) return [];
  const known = await listCredentials(context);
  if (!known.ok) return [withHint(known.error)];
  const results = await Promise.all(
    instances.map(async ({ id }) => {
      const result = await grantSelfDelete(context, request, id, known.value, signal);
      if (result.ok || result.isAmbiguous !== true) return result;
      // A credential may have been created whose secret was lost with the response, so replace it.
      const refreshed = await listCredentials(context);
      return refreshed.ok ? grantSelfDelete(context, request, id, refreshed.value, signal) : refreshed;
    }),
  );
  const firstFailure = results.find((result) => !result.ok);
  return signal.aborted || firstFailure === undefined || firstFailure.ok ? [] : [withHint(firstFailure.error)];
}

const withHint = (error: CloudError): CloudError => ({
  ...error,
  hint: 'the instances are running but cannot delete themselves: a powered-off instance is billed until the launch ends or quilt-swarm reap deletes it',
});

async function currentUserPath({ api }: OpenStackContext): Promise<OpenStackResult<string>> {
  const session = await api.session();
  return session.ok ? { ok: true, value: `/users/${session.value.userId}` } : session;
}

async function listCredentials(context: OpenStackContext): Promise<OpenStackResult<readonly Credential[]>> {
  const user = await currentUserPath(context);
  if (!user.ok) return user;
  const path = `${user.value}/application_credentials`;
  const rows = await context.api.call<{ readonly application_credentials?: readonly Credential[] }>({
    service: 'identity',
    path,
    action: 'list application credentials',
  });
  return rows.ok ? { ok: true, value: rows.value.application_credentials ?? [] } : rows;
}

async function grantSelfDelete(
  context: OpenStackContext,
  request: CloudLaunchRequest,
  serverId: string,
  known: readonly Credential[],
  signal: AbortSignal,
): Promise<OpenStackResult<unknown>> {
  const { api, region, components } = context;
  const user = await currentUserPath(context);
  if (!user.ok) return user;
  const name = `quilt-${serverId}`;
  const action = `allow instance ${serverId} to delete itself`;
  const isWanted = (): boolean => !signal.aborted;
  const path = `/servers/${serverId}/metadata`;
  const existing = known.find((row) => row.name === name);
  if (existing !== undefined) {
    // Keystone returns a secret only once. Keep the credential if the instance has it; otherwise the secret was lost,
    // so replace it.
    const metadata = await api.call<{ readonly metadata?: Readonly<Record<string, string>> }>({ service: 'compute', path, action });
    if (!metadata.ok || metadata.value.metadata?.[CREDENTIAL_METADATA_KEY]?.startsWith(`${existing.id} `) === true) return metadata;
    const removeError = await removeCredential(context, existing);
    if (removeError !== null) return { ok: false, error: removeError };
  }
  const rule = { service: 'compute', method: 'DELETE', path: accessRulePath(`/servers/${serverId}`) };
  const application_credential = {
    name,
    description: descriptionOf(request.runId, region),
    unrestricted: false,
    access_rules: [rule],
    expires_at: new Date(components.wallNowMs() + request.wallMsMax + EXPIRY_MARGIN_MS).toISOString(),
  };
  const created = await api.call<{ readonly application_credential?: Credential }>({
    service: 'identity',
    method: 'POST',
    path: `${user.value}/application_credentials`,
    body: { application_credential },
    action,
    isWanted,
  });
  if (!created.ok) return created;
  const { id, secret } = created.value.application_credential ?? {};
  const body = { metadata: { [CREDENTIAL_METADATA_KEY]: `${id} ${secret}` } };
  return api.call({ service: 'compute', method: 'POST', path, body, action, isIdempotent: true });
}

/** Deletes the run's application credentials for this region. */
export async function removeCredentials(context: OpenStackContext, runId: string): Promise<readonly CloudError[]> {
  if (!context.settings.login.canDelegate) return [];
  const rows = await listCredentials(context);
  if (!rows.ok) return [rows.error];
  const runCredentials = rows.value.filter(({ description }) => description === descriptionOf(runId, context.region));
  return (await Promise.all(runCredentials.map((row) => removeCredential(context, row)))).filter((error) => error !== null);
}

/**
 * Deletes the credential and then its access rules, which Keystone keeps per user and which cannot be deleted while in
 * use. A rule that a crash leaves behind is harmless.
 */
async function removeCredential(context: OpenStackContext, { id, access_rules = [] }: Credential): Promise<CloudError | null> {
  const user = await currentUserPath(context);
  if (!user.ok) return user.error;
  const remove = (path: string): Promise<CloudError | null> =>
    deleteResource(context.api, 'identity', `${user.value}${path}`, path.slice(1));
  const credentialError = await remove(`/application_credentials/${id}`);
  if (credentialError !== null) return credentialError;
  for (const rule of access_rules) {
    const ruleError = await remove(`/access_rules/${rule.id}`);
    if (ruleError !== null) return ruleError;
  }
  return null;
}
