// Implements `seed --join-command`: packs the program, serves it with the bundle server of `launch`, and prints the line
// that downloads it and joins.

import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { joinCommand, joinScript } from '../../../bootstrap/bundle/join-command.ts';
import { unameOf } from '../../../bootstrap/bundle/platform.ts';
import { packProgram } from '../../../bootstrap/bundle/program-bundle.ts';
import { obtainRuntimes } from '../../../bootstrap/bundle/runtime.ts';
import { JOIN_SCRIPT_NAME } from '../../../bootstrap/bundle/server.ts';
import { err, out } from '../../adapters/terminal.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { tcpPartsOf } from '../../base/multiaddr.ts';
import { renderProblem } from '../../base/yaml/problems.ts';
import { builtProgram } from '../built-program.ts';
import { type ArchFlag, platformsOf } from '../options/arch-option.ts';
import { programVersion } from '../program-version.ts';
import { parseHost } from './host.ts';
import { serveProgram } from './ports.ts';

export interface ProgramOfferInit extends ArchFlag {
  /** The seed's listen multiaddr. */
  readonly listen?: string;
  readonly bundlePort?: number;
  readonly expectNodes: number;
}

export interface ProgramOffer {
  /** The version of the served program, which the swarm must admit. */
  readonly version: string;
  /** `addresses` are the seed's multiaddrs, with the preferred one first. */
  printCommand(ticket: string, addresses: readonly string[]): void;
}

/** Serves the program until this process exits. Fails as `packProgram` and `serveProgram` do. */
export async function offerProgram(
  { listen, bundlePort, expectNodes, arch }: ProgramOfferInit,
  swarmKey: Uint8Array,
): Promise<Result<ProgramOffer>> {
  const runtimes = await obtainRuntimes(platformsOf({ arch }), err);
  if (!runtimes.ok) return runtimes;
  const folder = mkdtempSync(join(tmpdir(), 'quilt-program-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const built = await builtProgram(folder);
  if (!built.ok) return built;
  const bundle = await packProgram({
    distFolder: built.value,
    runtimes: runtimes.value,
    extras: [],
    outPath: join(folder, 'program.tar.gz'),
  });
  if (!bundle.ok) return bundle;
  const platforms = runtimes.value.map(({ platform }) => unameOf(platform));
  const script = joinScript(bundle.value, ...platforms);
  // A restarted seed serves the same URL, so that the line of its first start still works.
  const token = createHmac('sha256', swarmKey).update('quilt join command').digest('hex').slice(0, 16);
  // Without --listen, the host is empty, which stands for all addresses of both IP families.
  const mesh = tcpPartsOf(listen ?? '');
  const served = await serveProgram(
    { bundle: bundle.value, host: mesh.host, token, machines: expectNodes, joinScript: script },
    { meshPort: mesh.port, bundlePort, isRemote: true },
  );
  if (!served.ok) return served;
  const { port } = served.value.server;
  return ok({
    version: programVersion(built.value),
    printCommand(ticket, addresses) {
      const seed = tcpPartsOf(addresses[0] ?? '');
      const urlHost = parseHost(seed.host)?.urlHost ?? seed.host;
      err(
        `run the next line on each ${platforms.join(' or ')} machine; TCP ports ${port} (download) and ${seed.port} (swarm) must be open at ${urlHost}`,
      );
      out(joinCommand(`http://${urlHost}:${port}/${token}/${JOIN_SCRIPT_NAME}`, script, ticket));
    },
  });
}

/** Serves the program and prints its line. A failure is only a warning, because the run does not depend on it. */
export async function offerDuringRun(
  init: ProgramOfferInit,
  swarmKey: Uint8Array,
  seed: { readonly ticket: string; readonly addresses: readonly string[] },
): Promise<void> {
  const offer = await offerProgram(init, swarmKey).catch(({ message }: Error) => fail({ code: 'QUILT_BUNDLE_OUT', message }));
  if (offer.ok) return offer.value.printCommand(seed.ticket, seed.addresses);
  for (const problem of offer.problems) err(`warning: the join command is unavailable: ${renderProblem(problem)}`);
}
