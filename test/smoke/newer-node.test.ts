// Tests which runtime the entry point chooses on Node 26 and newer.

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const mockRuntime = (version: string): string =>
  `#!/bin/sh\ncase "$*" in *--version) echo ${version};; *) shift 2; echo "pinned $$ $*";; esac\n`;

it.each([
  { when: 'by default', host: 99, pinned: mockRuntime('v26.9.0'), chosen: 'pinned' },
  { when: 'because it is tested', host: 26, pinned: mockRuntime('v26.0.0'), chosen: 'host' },
  { when: 'if their minor versions differ', host: 26, pinned: mockRuntime('v26.9.0'), chosen: 'pinned' },
  { when: 'on request', host: 99, pinned: mockRuntime('v26.9.0'), env: { QUILT_USE_HOST_NODE: '1' }, chosen: 'host' },
  { when: 'if a project has pinned another version', host: 99, pinned: mockRuntime('v24.1.0'), chosen: 'host' },
  { when: 'if the pinned one does not start', host: 99, pinned: '#!/missing-loader\n', chosen: 'host' },
  { when: 'if none is pinned', host: 99, pinned: null, chosen: 'host' },
])('Node $host runs the program on the $chosen runtime $when', ({ host, pinned, env = {}, chosen }) => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-runtime-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: 0o755 });
  };
  write('node/quilt-swarm.mjs', readFileSync(new URL('../../node/quilt-swarm.mjs', import.meta.url), 'utf8'));
  write('dist/quilt-swarm.mjs', "console.log('host', process.pid, ...process.argv.slice(2));");
  write('version.mjs', `Object.defineProperty(process.versions, 'node', { value: '${host}.0.0' });`);
  if (pinned !== null) {
    const name = `node-${process.platform}-${process.arch}`.replace('darwin-arm64', 'bin-$&');
    write(`node_modules/${name}/package.json`, '{}');
    write(`node_modules/${name}/bin/node`, pinned);
  }
  const args = ['--import=./version.mjs', 'node/quilt-swarm.mjs', 'run', 'a.yaml'];
  const { pid, stdout, stderr } = spawnSync(process.execPath, args, { cwd: folder, env, encoding: 'utf8' });
  expect({ stdout, stderr }).toEqual({ stdout: `${chosen} ${pid} run a.yaml\n`, stderr: '' });
});
