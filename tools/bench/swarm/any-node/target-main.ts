// The HTTP target of `any-node`. It prints the wall-clock time and the path of each request.

import { createServer } from 'node:http';
import { wallNowMs } from '../../../../node/adapters/clock.ts';
import { out } from '../../../../node/adapters/terminal.ts';

createServer((request, response) => {
  out(`${wallNowMs()} ${request.url}`);
  response.end('ok');
}).listen(Number(process.argv[2]), '::');
