// The lab's target, which prints the path of each request. The setup and the teardown are slow, so that their phases last.

import { createServer } from 'node:http';
import { out } from '../../../node/adapters/terminal.ts';
import { sleep } from '../swarm-harness.ts';

const HOOK_MS = 3000;

createServer(async ({ url = '' }, response) => {
  out(url);
  if (url !== '/load') await sleep(HOOK_MS);
  response.end('{}');
}).listen(80, () => out('listening'));
