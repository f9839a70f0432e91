// Tests machines that an operator joins from a terminal: one with the line of `seed --join-command` under nohup, and one
// with a plain `join`. Both must get the files of --with, and closing their terminals must not harm the run.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { defaultNodeName } from '../../../node/app/compose/default-name.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { needs } from '../../support/prerequisites.ts';
import { createSwarmHarness, HARNESS_VARIABLE, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { openTerminal } from '../../support/terminal.ts';
import { until } from '../../support/until.ts';

const programs = needs('python3', 'curl');

it.skipIf(programs.isMissing)(
  programs.title('a node continues under nohup, and otherwise hands over'),
  { timeout: 3 * SWARM_TIMEOUT_MS },
  async () => {
    const harness = await createSwarmHarness();
    onTestFinished(() => harness.close());
    const { folder } = harness;
    mkdirSync(join(folder, 'tables'));
    writeFileSync(join(folder, 'tables', 'rows.csv'), 'row\n1\n');
    const file = harness.scenario('bare', { holdS: 240 });
    writeFileSync(file, '\ndata: { rows: { file: ./extras/tables/rows.csv } }\n', { flag: 'a' });
    const listen = '--listen=/ip4/127.0.0.1/tcp/0';
    const seed = harness.start(
      'seed',
      '--scenario',
      file,
      '--expect-nodes=2',
      '--with=tables=tables',
      '--bundle-port=0',
      '--data=seed',
      listen,
    );
    await until('the seed prints the line', () => seed.out().split('\n').length > 2, SWARM_TIMEOUT_MS);
    const [ticket = '', line] = seed.out().split('\n');

    const options = { cwd: folder, env: { ...process.env, [HARNESS_VARIABLE]: folder } };
    const program = [process.execPath, join(harness.dist, 'quilt-swarm.mjs')];
    const bare = openTerminal(['sh', '-c', `exec nohup ${line} ${listen} --data=bare`], options);
    const plain = openTerminal([...program, 'join', ticket, listen, '--label=name=plain'], options);
    await harness.untilStatus(join(folder, 'seed'), 'the load runs', ({ phase }) => phase === 'running');
    bare.close();
    await until('the terminal is closed', () => bare.screen().endsWith('[closed]'));
    plain.close();
    expect(await plain.exitCode).toBe(105);
    seed.child.kill('SIGINT');
    expect(await Promise.all([seed.ended, bare.exitCode])).toEqual([105, 105]);

    const { nodes } = JSON.parse(readFileSync(join(folder, 'seed/report/summary.json'), 'utf8')) as Summary;
    expect(nodes.find(({ name }) => name === 'plain')?.state).toBe('left');
    expect(nodes.find(({ node, name }) => name === defaultNodeName(hostname(), node))?.state).toBe('finished');
    expect(readFileSync(join(folder, 'bare/node.log'), 'utf8')).not.toContain('worker died');
  },
);
