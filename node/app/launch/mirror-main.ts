// The helper program of a committee instance (bootstrap/committee-boot.ts), run in the instance's folder. `unseal`
// decrypts the launcher's start message into the files that `join` reads. `serve HOST PORT SHA256` serves the program
// to the load instances, in a separate process so that their downloads do not delay the voter. It prints one line
// when it listens, after which nothing reads its standard output.

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { serveBundle } from '../../../bootstrap/bundle/server.ts';
import { COMMITTEE_FILES } from '../../../bootstrap/committee-boot.ts';
import { unsealStart } from '../../../bootstrap/committee-upload.ts';
import { identityFromSeed, saveIdentity } from '../../adapters/identity.ts';
import { err, out } from '../../adapters/terminal.ts';
import type { Result } from '../../base/errors.ts';

const start = unsealStart(readFileSync(COMMITTEE_FILES.key, 'utf8'), readFileSync(COMMITTEE_FILES.start));

function unseal(): Result<unknown> {
  writeFileSync('ticket', `${start.ticket}\n`);
  writeFileSync(COMMITTEE_FILES.announce, start.announce);
  return saveIdentity('data/node.key', identityFromSeed(Buffer.from(start.nodeSeed, 'hex')));
}

async function serve([host = '', port, sha256 = '']: readonly string[]): Promise<Result<unknown>> {
  const bundle = { path: COMMITTEE_FILES.program, sha256, sizeBytes: statSync(COMMITTEE_FILES.program).size };
  const served = await serveBundle({ bundle, host, port: Number(port), token: start.token, machines: start.machines });
  if (served.ok) out('listening');
  return served;
}

const [command, ...args] = process.argv.slice(2);
const result = command === 'unseal' ? unseal() : await serve(args);
if (!result.ok) {
  for (const { message } of result.problems) err(message);
  process.exitCode = 1;
}
