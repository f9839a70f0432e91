// A server that responds to every request and logs it as one line: `WALL_MS ADDRESS`. Run it on a different machine
// from the nodes: node counting-target.ts ADDRESS PORT FILE

import { createWriteStream } from 'node:fs';
import { createServer } from 'node:http';

const [address = '', port = '', file = ''] = process.argv.slice(2);
const log = createWriteStream(file);
createServer((request, response) => {
  log.write(`${(performance.timeOrigin + performance.now()).toFixed(3)} ${request.socket.remoteAddress}\n`);
  response.end('ok');
}).listen(Number(port), address);
