// Runs the ramp that the README shows, with the README's own scenario and commands. Only the target's port differs.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort, isTcpPortListening } from '../lab/ports.ts';
import { type SwarmHarness, until } from '../lab/swarm-harness.ts';

const README_PORT = '8080';

export interface RampRun {
  readonly exitCode: number | null;
  /** What the run printed after its progress lines. */
  readonly summary: string;
  readonly runFolder: string;
}

/** Returns the text of the first fenced block in this language. */
export function blockOf(readme: string, language: string): string {
  const [, text] = new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'ms').exec(readme) ?? [];
  if (text === undefined) throw new Error(`README.md has no block of the language ${language}`);
  return text;
}

function argumentsOf(readme: string, command: string): string[] {
  const [, words] = new RegExp(`^quilt-swarm (${command} [^#\\n]*)`, 'm').exec(readme) ?? [];
  if (words === undefined) throw new Error(`README.md has no command ${command}`);
  return words.trim().split(' ');
}

export async function runReadmeRamp(harness: SwarmHarness, readmePath: string): Promise<RampRun> {
  const port = await freePort();
  const readme = readFileSync(readmePath, 'utf8').replaceAll(README_PORT, String(port));
  writeFileSync(join(harness.folder, 'ramp.yaml'), blockOf(readme, 'yaml'));
  const target = harness.start(argumentsOf(readme, 'target'));
  await until('the target listens', async () => (await isTcpPortListening(port)) || null, [target]);
  const run = harness.start(argumentsOf(readme, 'run'));
  await run.ended;
  const output = run.text();
  const summary = output.slice(output.indexOf('\n\n') + 2);
  return { exitCode: run.exitCode(), summary, runFolder: join(harness.folder, 'runs/latest') };
}
