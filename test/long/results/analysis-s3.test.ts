// Tests the analysis commands against the S3 server fauxqs. Runs are uploaded to a bucket, which is the only input of
// report, baseline, compare and trend. The later runs come from seed and launch, and are compared with the first.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { DeleteObjectCommand, ListObjectsV2Command } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { needs } from '../../support/prerequisites.ts';
import { openFauxqsHarness, type S3Harness } from '../../support/results/store-harnesses.ts';
import { exitCodeOverBudget } from '../../support/results/verdicts.ts';
import { runInProcess } from '../../support/run-command.ts';
import { builtProgram } from '../../support/shared-build.ts';

const curl = needs('curl');
const program = await builtProgram();
const SLOW_MS = 240_000;

const outcome = (code: number, text: string) => ({ code, text: expect.stringContaining(text) });

describe.skipIf(curl.isMissing).each(['seed', 'launch'])(
  curl.title('a bucket with runs from `run` and `%s`'),
  { timeout: SLOW_MS },
  (command) => {
    let delayMs = 10;
    const target = createServer((_request, response) => setTimeout(() => response.end(), delayMs));
    let s3: S3Harness;
    let storeVariables: Record<string, string>;
    let env: NodeJS.ProcessEnv;
    let store: string;
    let first: Summary;
    let second: Summary;

    function runProgram(commandLine: string) {
      const { promise, resolve } = Promise.withResolvers<{ code: unknown; out: string; text: string }>();
      const { stdout } = execFile(
        process.execPath,
        [program, ...commandLine.split(' ')],
        { cwd: s3.folder, env, timeout: SLOW_MS },
        (error, out, err) => resolve({ code: error === null ? 0 : error.code, out, text: out + err }),
      );
      return Object.assign(promise, { stdout: stdout! });
    }

    async function quilt(commandLine: string) {
      const { status, stdout, stderr } = await runInProcess(commandLine.split(' '), { cwd: s3.folder, env: storeVariables });
      return { code: status, out: stdout, text: stdout + stderr };
    }

    async function runWithSeed(flags: string) {
      const common = `--listen /ip4/127.0.0.1/tcp/0 --artifacts ${store}`;
      const seed = runProgram(`seed --scenario s.yaml ${common} ${flags}`);
      const [ticket] = await once(seed.stdout, 'data');
      await runProgram(`join ${String(ticket).trim()} ${common}`);
      return seed;
    }

    beforeAll(async () => {
      s3 = await openFauxqsHarness();
      store = `s3://${s3.bucket}/team/shop`;
      const { accessKeyId, secretAccessKey } = await s3.client.config.credentials();
      storeVariables = {
        HOME: s3.folder,
        AWS_ENDPOINT_URL_S3: s3.url,
        AWS_ACCESS_KEY_ID: accessKeyId,
        AWS_SECRET_ACCESS_KEY: secretAccessKey,
        AWS_REGION: 'us-east-1',
        AWS_EC2_METADATA_DISABLED: 'true',
        QUILT_BASELINES: store,
      };
      env = {
        ...thinRuntimeEnvironment({ AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey }),
        PATH: process.env.PATH,
        QUILT_SYSTEM_PATH: process.env.QUILT_SYSTEM_PATH,
        NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
        ...storeVariables,
      };
      await once(target.listen(0, '127.0.0.1'), 'listening');
      const { port } = target.address() as AddressInfo;
      first = JSON.parse((await runProgram(`run http://127.0.0.1:${port}/ --rate 20 --for 4s --json --artifacts ${store}`)).out);
      writeFileSync(join(s3.folder, 's.yaml'), readFileSync(join(s3.folder, 'runs/latest/scenario.yaml')));
    }, SLOW_MS);

    afterAll(async () => {
      target.close();
      await s3.close();
    });

    it('stores a baseline next to the run, and reports that run as the only one', async () => {
      expect(await quilt(`baseline save main ${store}#${first.run.runId} --force`)).toMatchObject(outcome(0, `saved main in ${store}`));
      expect(await quilt('baseline list')).toMatchObject(outcome(0, first.run.runId));
      const { out } = await quilt(`report ${store} --json --out html=run.html`);
      expect(JSON.parse(out).requests).toEqual(first.requests);
      expect(readFileSync(join(s3.folder, 'run.html'), 'utf8')).toContain(first.run.runId);
    });

    it(`compares the run of ${command} with the baseline`, async () => {
      delayMs = 1500;
      const flags = '--baseline main --max-worse 10% --json';
      const { code, out, text } = await (command === 'seed'
        ? runWithSeed(flags)
        : runProgram(`launch s.yaml --on local:eu:c1=1 --artifacts ${store} ${flags}`));
      expect(text).toContain('compared with baseline main');
      expect(text).not.toContain('no per-window data');
      expect(code).toBe(exitCodeOverBudget([JSON.stringify(first), out], text));
      second = JSON.parse(out.trim().split('\n').at(-1)!);
    });

    it(`has the examples of ${command} in the bucket, and in a report from it`, async () => {
      const address = `${store}#${second.run.runId}`;
      const examples = JSON.parse((await quilt(`examples ${address} --json`)).out);
      expect(examples).toContainEqual(expect.objectContaining({ reason: expect.objectContaining({ kind: 'slow' }) }));
      await runProgram(`report ${address} --out html=second.html`);
      expect(readFileSync(join(s3.folder, 'second.html'), 'utf8')).toContain(examples[0].id);
    });

    it('compares with a baseline until it is removed, and then starts nothing', async () => {
      expect(await quilt(`compare --baseline main ${store}#${second.run.runId}`)).toMatchObject(outcome(0, `run ${first.run.runId}`));
      expect(await quilt('baseline remove main')).toMatchObject(outcome(0, 'removed'));
      const commandLine = command === 'seed' ? 'seed --scenario s.yaml' : 'launch s.yaml --on local:eu:c1=1';
      expect(await runProgram(`${commandLine} --baseline main`)).toMatchObject({ ...outcome(104, 'no baseline main'), out: '' });
    });

    it("has both runs in its trend, whose gate fails without the newest run's summary", async () => {
      const commandLine = `trend ${store} --with-tainted --fail-within 1`;
      expect(await quilt(commandLine)).toMatchObject(outcome(0, '2 runs: at least'));
      const { Contents = [] } = await s3.client.send(
        new ListObjectsV2Command({ Bucket: s3.bucket, Prefix: `team/shop/${second.run.runId}/` }),
      );
      for (const { Key } of Contents)
        if (Key?.includes('summary.json')) await s3.client.send(new DeleteObjectCommand({ Bucket: s3.bucket, Key }));
      expect(await runProgram(commandLine)).toMatchObject(outcome(116, 'including the newest'));
    });

    it.each(['report', 'trend', 'baseline list --baselines'])('%s names a missing bucket', async (commandLine) => {
      expect(await quilt(`${commandLine} s3://absent/shop`)).toMatchObject(outcome(104, 'absent'));
    });
  },
);
