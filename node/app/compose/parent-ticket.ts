// `run` starts its nodes before its seed is up, so that they load their code in parallel. Once the seed has created the
// ticket, `run` writes it to their standard input as one line. Unlike an argument, that line is not visible to other
// users.

import { environmentVariable } from '../../adapters/environment.ts';

/** Resolves to the first line of standard input, or to undefined if the input ends first. The input is left open and paused. */
function firstInputLine(): Promise<string | undefined> {
  const { stdin } = process;
  return new Promise((resolve) => {
    let text = '';
    const finish = (line?: string): void => {
      stdin.off('data', onData).off('end', finish).off('error', onError).pause();
      resolve(line);
    };
    const onError = (): void => finish();
    const onData = (chunk: Buffer): void => {
      text += chunk.toString();
      if (text.includes('\n')) finish(text.slice(0, text.indexOf('\n')));
    };
    stdin.on('data', onData).on('end', finish).on('error', onError);
  });
}

/** The ticket argument of `join` or `scout`. With `--with-parent` and no other ticket, this waits for the parent's line. */
export const ticketArgument = async (argument: string | undefined, withParent: boolean): Promise<string | undefined> =>
  argument === undefined && withParent && environmentVariable('QUILT_TICKET') === undefined ? firstInputLine() : argument;
