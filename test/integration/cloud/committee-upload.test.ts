// Tests the receiver of a committee instance, as the boot script runs it, against the launcher's uploads on loopback.

import { spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { renderUserData } from '../../../bootstrap/cloud-init.ts';
import { EC2_USER_DATA_BYTES_MAX } from '../../../bootstrap/clouds/aws/validate.ts';
import { receiveSteps } from '../../../bootstrap/committee-boot.ts';
import { unsealStart, uploadProgram, uploadStart } from '../../../bootstrap/committee-upload.ts';
import { freeLoopbackPorts } from '../../../node/app/launch/ports.ts';
import { needs } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const requirement = needs('python3');
const neverAborted = new AbortController().signal;
const START = { ticket: 'quilt2-secret', nodeSeed: '00', announce: '/ip4/127.0.0.1/tcp/1', token: 't', machines: 2 };

async function startReceiver(waitS: number) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-receiver-'));
  const [port = 0] = await freeLoopbackPorts(1);
  const target = { host: '127.0.0.1', port, uploadKey: randomBytes(32).toString('hex') };
  const child = spawn('sh', ['-c', `log() { :; }\n${receiveSteps({ ...target, waitS })}`], { cwd: folder, stdio: 'ignore' });
  const exited = once(child, 'exit').then(([code]) => code as number);
  onTestFinished(async () => {
    child.kill();
    await exited;
    rmSync(folder, { recursive: true });
  });
  return { folder, target, exited };
}

describe.skipIf(requirement.isMissing)(requirement.title('the receiver of a committee instance'), () => {
  it('accepts only uploads with the right key and hash, and exits when it has both files', async () => {
    const { folder, target, exited } = await startReceiver(60);
    const bytes = randomBytes(3_000_000);
    const bundle = { path: join(folder, 'source'), sizeBytes: bytes.length, sha256: createHash('sha256').update(bytes).digest('hex') };
    writeFileSync(bundle.path, bytes);
    const otherKey = { ...target, uploadKey: '00'.repeat(32) };
    await until('a wrong key is rejected', async () => (await uploadStart(otherKey, START, neverAborted)) === 'HTTP status 403');
    expect(await uploadProgram(target, { ...bundle, sha256: '0'.repeat(64) }, neverAborted)).toBe('HTTP status 400');
    expect(['bundle.tar.gz', 'start'].filter((name) => existsSync(join(folder, name)))).toEqual([]);

    expect(await uploadProgram(target, bundle, neverAborted)).toBeNull();
    expect(await uploadStart(target, START, neverAborted)).toBeNull();
    expect(await exited).toBe(0);
    expect(readFileSync(join(folder, 'bundle.tar.gz')).equals(bytes)).toBe(true);
    const sealed = readFileSync(join(folder, 'start'));
    expect(sealed.includes(START.ticket)).toBe(false);
    expect(unsealStart(target.uploadKey, sealed)).toEqual(START);
    expect(() => unsealStart(otherKey.uploadKey, sealed)).toThrow();
  });

  it('ends the boot script when no launcher connects', async () => {
    expect(await (await startReceiver(1)).exited).toBe(1);
  });
});

it("fits into EC2's user data with room for flags", () => {
  const committee = { uploadKey: '0'.repeat(64), host: '0.0.0.0', port: 4002, waitS: 720 };
  const boot = { committee, bundleSha256: '0'.repeat(64), killAfterS: 60, labels: {}, joinFlags: [], folder: '/opt/quilt-swarm' };
  expect(renderUserData(boot, EC2_USER_DATA_BYTES_MAX - 4096).ok).toBe(true);
});
