// Lets an instance delete itself, because Nova only stops one that powers off and keeps billing it.
//
// Once the instance ID is known, the launcher creates an application credential that only allows `DELETE
// .../servers/THAT_ID` and stores it in the instance's metadata, which, unlike user data, can be written later. A
// script from the user data uses it at shutdown, and before the kill timer powers off (kill-timer.ts). If the provider
// does not enforce access rules, the call is rejected, and the launcher or `reap` deletes the instance. See
// "Application Credentials" at docs.openstack.org/keystone.

import { createHash } from 'node:crypto';
import { type Instance, type LaunchOrder, MARKS, type Refusal } from '../../cloud.ts';
import { BOOT_FOLDER, END_PROGRAM } from '../../kill-timer.ts';
import type { Answer } from './identity.ts';
import { ruledPath } from './permissions.ts';
import type { Place } from './place.ts';

/** Metadata key that holds the ID and secret of the instance's credential. */
const END_KEY = 'quilt-end';
/**
 * Extra validity of the credential. An instance counts its lifetime from boot, boots are slow and clocks differ, and
 * Keystone rejects expired credentials. The credential only permits one deletion, so the margin is harmless.
 */
const OUTLIVES_MS = 3_600_000;

interface Credential {
  readonly id?: string;
  readonly secret?: string;
  readonly description?: string;
  readonly access_rules?: ReadonlyArray<{ readonly id?: string }>;
}

const textOf = (runId: string, region: string): string => `${MARKS.run}=${runId} region=${region}`;

/**
 * Returns the deletion script, in Python because cloud-init guarantees it. Its optional argument overrides the metadata
 * service URL, for tests.
 */
export const endProgram = (authUrl: string, computeUrl: string, authority = ''): string => `#!/usr/bin/python3
import json, ssl, sys, time, urllib.request
trust = ssl.create_default_context()
${authority === '' ? '' : `trust.load_verify_locations(cadata=${JSON.stringify(authority)})\n`}def ask(url, method="GET", body=None, headers={}):
    data = None if body is None else json.dumps(body).encode()
    return urllib.request.urlopen(urllib.request.Request(url, data, {"content-type": "application/json", **headers}, method=method), timeout=20, context=trust)
def end(base):
    me = json.load(ask(base + "/openstack/latest/meta_data.json"))
    id, secret = me["meta"][${JSON.stringify(END_KEY)}].split(" ")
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

const PROGRAM_PATH = `${BOOT_FOLDER}/${END_PROGRAM}`;

const setUp = (program: string): string => `#!/bin/sh
umask 077
mkdir -p ${BOOT_FOLDER}
cat >${PROGRAM_PATH} <<'QUILT_END'
${program}QUILT_END
chmod 700 ${PROGRAM_PATH}
cat >/etc/systemd/system/quilt-end.service <<'QUILT_END'
[Unit]
Description=deletes this machine at its shutdown
Wants=network-online.target
After=network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/true
ExecStop=${PROGRAM_PATH}
TimeoutStopSec=60
QUILT_END
systemctl daemon-reload
systemctl start --no-block quilt-end.service
`;

/**
 * Prepends the script to the user data as a cloud-init multipart message. Shell parts run in name order, before runcmd.
 * Other user data formats are returned unchanged.
 */
export function withSelfEnd(userData: string, program: string): string {
  const type = userData.startsWith('#cloud-config') ? 'text/cloud-config' : userData.startsWith('#!') ? 'text/x-shellscript' : null;
  if (type === null) return userData;
  const boundary = `quilt-${createHash('sha256').update(userData).digest('hex').slice(0, 16)}`;
  const part = (contentType: string, text: string): string => {
    const isPlain = /^[\t\n\r -~]*$/.test(text);
    const encoding = isPlain ? '7bit' : 'base64';
    const head = `--${boundary}\nContent-Type: ${contentType}; charset="utf-8"\nContent-Transfer-Encoding: ${encoding}\nMIME-Version: 1.0\n\n`;
    return `${head}${isPlain ? text : Buffer.from(text).toString('base64')}\n`;
  };
  const parts = [part('text/x-shellscript', setUp(program)), part(type, userData)];
  return `Content-Type: multipart/mixed; boundary="${boundary}"\nMIME-Version: 1.0\n\n${parts.join('')}--${boundary}--\n`;
}

/**
 * Returns the user data unchanged where no credential can be created: in Rackspace's classic cloud, or when logged in
 * with an application credential.
 */
export async function userDataFor(place: Place, { userData }: LaunchOrder): Promise<Answer<string>> {
  const { login, authority } = place.settings;
  if (!login.canDelegate) return { ok: true, value: userData };
  const compute = await place.api.endpoint('compute');
  return compute.ok ? { ok: true, value: withSelfEnd(userData, endProgram(login.url, compute.value, authority)) } : compute;
}

/**
 * Gives each instance a self-deletion credential unless it has one. Returns the first error; an instance without a
 * credential can only be deleted externally.
 */
export async function letEndThemselves(
  place: Place,
  order: LaunchOrder,
  machines: readonly Instance[],
  signal: AbortSignal,
): Promise<readonly Refusal[]> {
  if (!place.settings.login.canDelegate || machines.length === 0) return [];
  const known = await credentialsOf(place);
  if (!known.ok) return [withHint(known.refusal)];
  const answers = await Promise.all(
    machines.map(async ({ id }) => {
      const answer = await letEnd(place, order, id, known.value, signal);
      if (answer.ok || answer.isUnclear !== true) return answer;
      // A credential may have been created whose secret was lost with the response, so replace it.
      const now = await credentialsOf(place);
      return now.ok ? letEnd(place, order, id, now.value, signal) : now;
    }),
  );
  const first = answers.find((answer) => !answer.ok);
  return signal.aborted || first === undefined || first.ok ? [] : [withHint(first.refusal)];
}

const withHint = (refusal: Refusal): Refusal => ({
  ...refusal,
  hint: 'the instances are running but cannot delete themselves: a powered-off instance is billed until the launch ends or quilt-swarm reap deletes it',
});

interface Row extends Credential {
  readonly name?: string;
}

async function usersPath({ api }: Place): Promise<Answer<string>> {
  const session = await api.session();
  return session.ok ? { ok: true, value: `/users/${session.value.userId}` } : session;
}

async function credentialsOf(place: Place): Promise<Answer<readonly Row[]>> {
  const user = await usersPath(place);
  if (!user.ok) return user;
  const path = `${user.value}/application_credentials`;
  const rows = await place.api.call<{ readonly application_credentials?: readonly Row[] }>({
    service: 'identity',
    path,
    doing: 'list application credentials',
  });
  return rows.ok ? { ok: true, value: rows.value.application_credentials ?? [] } : rows;
}

async function letEnd(
  place: Place,
  order: LaunchOrder,
  serverId: string,
  known: readonly Row[],
  signal: AbortSignal,
): Promise<Answer<unknown>> {
  const { api, region, components } = place;
  const user = await usersPath(place);
  if (!user.ok) return user;
  const name = `quilt-${serverId}`;
  const doing = `allow instance ${serverId} to delete itself`;
  const isWanted = (): boolean => !signal.aborted;
  const path = `/servers/${serverId}/metadata`;
  const there = known.find((row) => row.name === name);
  if (there !== undefined) {
    // Keystone returns a secret only once. Keep the credential if the instance has it; otherwise the secret was lost,
    // so replace it.
    const metadata = await api.call<{ readonly metadata?: Readonly<Record<string, string>> }>({ service: 'compute', path, doing });
    if (!metadata.ok || metadata.value.metadata?.[END_KEY]?.startsWith(`${there.id} `) === true) return metadata;
    const removed = await removeCredential(place, there);
    if (removed !== null) return { ok: false, refusal: removed };
  }
  const rule = { service: 'compute', method: 'DELETE', path: ruledPath(`/servers/${serverId}`) };
  const application_credential = {
    name,
    description: textOf(order.runId, region),
    unrestricted: false,
    access_rules: [rule],
    expires_at: new Date(components.wallNowMs() + order.wallMsMax + OUTLIVES_MS).toISOString(),
  };
  const made = await api.call<{ readonly application_credential?: Credential }>({
    service: 'identity',
    method: 'POST',
    path: `${user.value}/application_credentials`,
    body: { application_credential },
    doing,
    isWanted,
  });
  if (!made.ok) return made;
  const { id, secret } = made.value.application_credential ?? {};
  const body = { metadata: { [END_KEY]: `${id} ${secret}` } };
  return api.call({ service: 'compute', method: 'POST', path, body, doing, isRepeatable: true });
}

/** Deletes the run's application credentials for this region. */
export async function removeCredentials(place: Place, runId: string): Promise<readonly Refusal[]> {
  if (!place.settings.login.canDelegate) return [];
  const rows = await credentialsOf(place);
  if (!rows.ok) return [rows.refusal];
  const mine = rows.value.filter(({ description }) => description === textOf(runId, place.region));
  return (await Promise.all(mine.map((row) => removeCredential(place, row)))).filter((refusal) => refusal !== null);
}

/**
 * Deletes the credential and then its access rules, which Keystone keeps per user and which cannot be deleted while in
 * use. A rule that a crash leaves behind is harmless.
 */
async function removeCredential(place: Place, { id, access_rules = [] }: Row): Promise<Refusal | null> {
  const user = await usersPath(place);
  if (!user.ok) return user.refusal;
  const remove = async (path: string): Promise<Refusal | null> => {
    const done = await place.api.call({
      service: 'identity',
      method: 'DELETE',
      path: `${user.value}${path}`,
      doing: `delete ${path.slice(1)}`,
    });
    return done.ok || done.refusal.cause === 'not-found' ? null : done.refusal;
  };
  const refused = await remove(`/application_credentials/${id}`);
  if (refused !== null) return refused;
  for (const rule of access_rules) {
    const kept = await remove(`/access_rules/${rule.id}`);
    if (kept !== null) return kept;
  }
  return null;
}
