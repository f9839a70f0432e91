// The CLI entry point: dispatches argv to a command and exits with its code. It contains the only process.exit of the
// node process, and turns an unexpected exception into exit code 1.

import { Command, CommanderError } from 'commander';
import manifest from '../package.json' with { type: 'json' };
import { unsetEmptyVariables } from './adapters/environment.ts';
import { errLines, out, whenFlushed } from './adapters/terminal.ts';
import { COMPILER_COMMAND, OUTPUT_COMMAND, REPORT_COMMAND } from './app/entry-paths.ts';
import { FULL_HELP, usageErrorWriter } from './app/finish.ts';
import { beginsWithAddress, SCHEMES_HINT } from './app/options/scenario-argument.ts';
import { EXIT, isDiskFull } from './base/errors.ts';
import { checkDisabledFastPaths } from './base/fast-paths/fast-path.ts';
import { isHangupIgnored } from './base/programs/hangup.ts';
import {
  type CommandEntry,
  commandHeadings,
  OTHER_COMMANDS_HEADING,
  commandTable as others,
  runCommandModule,
} from './cli/command-table.ts';

const commands: Readonly<Record<string, CommandEntry>> = {
  ...others,
  completion: { about: 'print a shell completion script', load: () => import('./cli/commands/completion.ts') },
};

const EXAMPLES = `
Examples:
  quilt-swarm http://localhost:8080/ --users 50 --for 30s
  quilt-swarm curl http://localhost:8080/orders -d item=7 --rate 20
  quilt-swarm new http://localhost:8080/
  quilt-swarm run scenario.yaml

A swarm is the set of nodes (load generators) that run one test together.
Use "quilt-swarm COMMAND --help" for the options of a command, and
"quilt-swarm help exit-codes" for the exit codes.`;

/** Returns a hint for a first argument that is not a command. */
function hintFor(word = ''): string {
  if (/\.ya?ml$/.test(word)) return `(to run a scenario: quilt-swarm run ${word})`;
  return word.includes('://') ? `(${SCHEMES_HINT})` : '(see quilt-swarm --help)';
}

/** Handles help, version and unknown commands through commander, which also suggests corrections for typos. */
function runTopLevel(argv: readonly string[]): number {
  const program = new Command('quilt-swarm')
    .description('Distributed load and resiliency testing for HTTP, WebSocket, HLS, WebRTC, SIP and H.323 services')
    .version(manifest.version)
    .exitOverride()
    .configureOutput({ writeErr: usageErrorWriter(argv) })
    .addHelpText('after', EXAMPLES)
    .showHelpAfterError(hintFor(argv[0]));
  for (const [name, heading] of commandHeadings(Object.keys(commands))) {
    const about = commands[name]?.about ?? '';
    program.command(name).description(about).helpGroup(heading);
  }
  program.commandsGroup(OTHER_COMMANDS_HEADING).helpCommand(true);
  try {
    program.parse(argv.length === 0 ? ['--help'] : [...argv], { from: 'user' });
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.pass : EXIT.badConfiguration;
    throw error;
  }
  return EXIT.pass;
}

/** Word processors replace two hyphens with a dash. No flag begins with a dash, so it is safe to convert back, except in a body. */
const withHyphens = (argument: string, index: number, argv: readonly string[]): string =>
  /^(-d|--data(-\w+)?)$/.test(argv[index - 1] ?? '') ? argument : argument.replace(/^[\u2013\u2014](?=[a-z])/, '--');

async function main(argv: readonly string[]): Promise<number> {
  // `quilt-swarm http://my-service/` is shorthand for `quilt-swarm run http://my-service/`.
  if (beginsWithAddress(argv)) return main(['run', ...argv]);
  const topic = argv[0] === 'help' ? (argv[1] ?? '').replace(/^curl$/, 'run') : '';
  if (Object.hasOwn(commands, topic)) return main([topic, FULL_HELP]);
  if (topic === 'exit-codes') {
    for (const line of (await import('./cli/exit-help.ts')).exitCodesHelp()) out(line);
    return EXIT.pass;
  }
  if (argv[0] === COMPILER_COMMAND) return (await import('./app/compile/compiler-main.ts')).run();
  if (argv[0] === OUTPUT_COMMAND) return (await import('./app/plugins/output-main.ts')).run();
  if (argv[0] === REPORT_COMMAND) return (await import('./app/report/report-html.ts')).run(argv[1] ?? '');
  const command = argv[0] !== undefined && Object.hasOwn(commands, argv[0]) ? commands[argv[0]] : undefined;
  if (command === undefined) return runTopLevel(argv);
  const fastPathError = checkDisabledFastPaths();
  if (fastPathError !== null) {
    errLines(`quilt-swarm: ${fastPathError}`);
    return EXIT.badConfiguration;
  }
  const firstWorker = argv[0] === 'run' ? await import('./app/run/first-worker.ts') : undefined;
  firstWorker?.startFirstWorker(argv);
  try {
    // With --once, this process runs the user's code, which can hold secrets.
    const cachesCode = argv[0] === 'validate' || (argv[0] === 'run' && !argv.includes('--once'));
    if (cachesCode) (await import('./app/run/compile-cache.ts')).cacheCompiledCode();
    return await runCommandModule(await command.load(), argv.slice(1));
  } finally {
    await firstWorker?.discardFirstWorker();
  }
}

if (isHangupIgnored) process.on('SIGHUP', () => {});

let exitCode: number;
try {
  unsetEmptyVariables();
  exitCode = await main(process.argv.slice(2).map(withHyphens));
} catch (error) {
  const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
  errLines(`quilt-swarm: ${isDiskFull(error) ? `the disk is full: ${(error as Error).message}` : detail}`);
  const failureCode = isDiskFull(error) ? EXIT.storageFailed : EXIT.internalFault;
  exitCode = process.exitCode === EXIT.faultNotReverted ? EXIT.faultNotReverted : failureCode;
}
await whenFlushed();
process.exit(exitCode);
