// `quilt-swarm examples [RUN] [ID]`: lists the example sessions of a run, shows one as `run --once` would, and exports
// their requests as HAR and their signaling as pcap.

import { existsSync, writeFileSync } from 'node:fs';
import { Command } from 'commander';
import { err, out } from '../../adapters/terminal.ts';
import { latestRun } from '../../app/control/control-client.ts';
import { resultsFolderOf } from '../../app/control/report-location.ts';
import { finishWithProblems } from '../../app/finish.ts';
import { s3Options } from '../../app/options/artifact-store.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { outputPathProblems, runInputsOf } from '../../app/output-paths.ts';
import { programVersion } from '../../app/program-version.ts';
import { exampleLines, exampleListLines } from '../../app/report/example-text.ts';
import { type OpenFlags, openRun } from '../../app/report/open-run.ts';
import { isStoreAddress } from '../../app/report/stored-report.ts';
import { examplesOf, hasRun } from '../../app/report/stored-run.ts';
import { wantsColor } from '../../app/run/live-dashboard.ts';
import { DISK_FULL, fail, isDiskFull, ok, type Problem, type Result } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { StoredExamples } from '../../stats/examples/example-file.ts';
import type { Example } from '../../stats/examples/example-types.ts';
import { harOf, hasRequests } from '../../stats/examples/har.ts';
import { hasSignaling, pcapOf } from '../../stats/examples/pcap.ts';

interface Flags extends OpenFlags {
  readonly har?: string;
  readonly pcap?: string;
  readonly json?: boolean;
  readonly color: boolean;
}

const EXPORTS = [
  {
    flag: 'har',
    content: 'HTTP requests',
    appliesTo: hasRequests,
    encode: (examples: readonly Example[]) => JSON.stringify(harOf(examples, programVersion()), null, 2),
  },
  { flag: 'pcap', content: 'SIP or H.323 messages', appliesTo: hasSignaling, encode: pcapOf },
] as const;

const noRunProblem = (message: string): Problem => ({
  code: 'QUILT_NO_RUN',
  message,
  hint: 'specify a run folder first, and then the ID of an example',
});

async function readExamples(location: string, flags: Flags): Promise<Result<StoredExamples>> {
  if (isStoreAddress(location)) {
    const run = await openRun(location, flags);
    return run.ok ? ok(run.value.examples) : run;
  }
  const stored = examplesOf(location);
  const isFolder = existsSync(`${location}/`);
  return stored.examples.length > 0 || stored.flaw !== null || (isFolder && hasRun(location))
    ? ok(stored)
    : fail(noRunProblem(`${location} does not contain a run`));
}

/** Writes no file unless all of them have content and a permitted path. */
function writeExports(examples: readonly Example[], location: string, flags: Flags): Problem[] {
  const outputs = EXPORTS.flatMap((format) => {
    const path = flags[format.flag];
    return path === undefined ? [] : { ...format, path, label: `--${format.flag} ${path}` };
  });
  const problems = outputPathProblems(outputs, runInputsOf(resultsFolderOf(location)));
  for (const { flag, content, appliesTo } of outputs) {
    if (!examples.some(appliesTo))
      problems.push({ code: 'QUILT_NO_EXAMPLE', message: `the selected examples have no ${content}`, hint: `omit --${flag}` });
  }
  if (problems.length > 0) return problems;
  for (const { path, encode } of outputs) {
    const data = encode(examples);
    try {
      writeFileSync(path, data);
    } catch (error) {
      const code = isDiskFull(error) ? DISK_FULL : 'QUILT_REPORT_FILE';
      return [{ code, message: `cannot write ${path}: ${(error as Error).message}`, hint: 'choose another path' }];
    }
    err(`written: ${path}`);
  }
  return [];
}

async function showExamples(folder: string | undefined, id: string | undefined, flags: Flags): Promise<void> {
  const location = folder ?? latestRun();
  if (location === null) return finishWithProblems([noRunProblem('there is no run here')]);
  const stored = await readExamples(location, flags);
  if (!stored.ok) return finishWithProblems(stored.problems);
  const { flaw } = stored.value;
  if (flaw !== null) err(flaw);
  const listCommand = shellJoin('quilt-swarm', 'examples', flags.run === undefined ? location : `${location}#${flags.run}`);
  const examples = stored.value.examples.filter((example) => id === undefined || example.id === id);
  if (id !== undefined && examples.length === 0)
    return finishWithProblems([
      { code: 'QUILT_NO_EXAMPLE', message: `the run has no example ${id}`, hint: `list them with ${listCommand}` },
    ]);
  const problems = writeExports(examples, location, flags);
  if (problems.length > 0) return finishWithProblems(problems);
  if (flags.json) return out(JSON.stringify(examples));
  if (flags.har !== undefined || flags.pcap !== undefined) return;
  if (examples.length === 0) return flaw === null ? err('the run has no examples') : undefined;
  const color = wantsColor(flags.color);
  if (id !== undefined) return out(exampleLines(examples[0]!, color).join('\n'));
  out([...exampleListLines(examples, color), '', `To show one: ${listCommand} ID`].join('\n'));
}

export function command(): Command {
  const cli = new Command('examples')
    .description('list the example sessions of a run, show one, or export them')
    .addArgument(
      new PathArgument('[folder]', 'run folder, or an artifact store such as dir:PATH or s3://BUCKET/PREFIX (default: the latest run)'),
    )
    .argument('[id]', 'example to show or export (default: all)')
    .option('--run <run>', 'run to select if the artifact store holds several')
    .option('--har <file>', 'write the HTTP requests to a HAR file')
    .option('--pcap <file>', 'write the SIP and H.323 messages to a pcap file')
    .option('--json', 'print the examples as a JSON array')
    .option('--no-color', 'disable colored output')
    .action(showExamples);
  for (const option of s3Options()) cli.addOption(option);
  return cli;
}
