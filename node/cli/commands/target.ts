// `quilt-swarm target`: starts a small mock conferencing service (HTTP, WebSocket rooms, SIP, H.323) for trying
// scenarios and faults, and prints its addresses as one JSON line. Its flags come from node/target/options.ts. The
// service is a separate file in a build and is loaded only here.

import { Command, Option } from 'commander';
import { err, isTty, out } from '../../adapters/terminal.ts';
import { finish, finishWithProblems, runCommand } from '../../app/finish.ts';
import { onSignals } from '../../app/signals.ts';
import { checkOptions, TARGET_FIELDS } from '../../target/options.ts';

const options = TARGET_FIELDS.map((field) => {
  const option = new Option(`--${field.flag} <${'min' in field ? 'number' : 'text'}>`, field.about);
  if ('choices' in field) option.choices(field.choices);
  // Number('') would be zero.
  else if ('min' in field) option.argParser((text) => (text.trim() === '' ? Number.NaN : Number(text)));
  if (field.initial !== null) option.default(field.initial);
  return { key: field.key, option };
});

/** `first` resolves at the first signal or, if requested, when standard input closes. `second` resolves at the next. */
function stopSignals(exitsOnStdinClose: boolean): { first: Promise<void>; second: Promise<void> } {
  const first = Promise.withResolvers<void>();
  const second = Promise.withResolvers<void>();
  let count = 0;
  const onSignal = (): void => (count++ === 0 ? first : second).resolve();
  onSignals(onSignal);
  if (exitsOnStdinClose) {
    process.stdin.once('close', onSignal);
    process.stdin.on('error', () => process.stdin.destroy());
    process.stdin.resume();
  }
  return { first: first.promise, second: second.promise };
}

async function serve(flags: Readonly<Record<string, unknown>>): Promise<void> {
  const checked = checkOptions(Object.fromEntries(options.map(({ key, option }) => [key, flags[option.attributeName()]])));
  if (!checked.ok) return finishWithProblems(checked.errors.map((message) => ({ code: 'QUILT_TARGET_ARGUMENTS', message })));
  const { startTarget } = await import('../../target/target.ts');
  const target = await startTarget(checked.value).catch((error: Error) => error);
  if (target instanceof Error) {
    const message = `cannot listen on ${checked.value.host}: ${target.message}`;
    return finishWithProblems([{ code: 'QUILT_TARGET_LISTEN', message, hint: 'choose another --port or --host' }]);
  }
  const { first, second } = stopSignals(flags.exitOnStdinClose === true);
  await target.warmUp();
  const { url, wsUrl, sipPort, h323Port, gatekeeperPort } = target;
  out(JSON.stringify({ ready: true, url, wsUrl, sipPort, ...(h323Port !== null && { h323Port, gatekeeperPort }) }));
  if (isTty()) err('press Ctrl-C to stop');
  await first;
  // A second signal skips waiting for requests in flight.
  await Promise.race([target.stop(), second]);
  finish('pass');
}

export function command(): Command {
  const target = new Command('target').description('start a mock conferencing service to test against');
  for (const { option } of options) target.addOption(option);
  return target.option('--exit-on-stdin-close', 'exit when standard input closes').action(serve);
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), argv);
