// Starts the user's Selenium script for one session, with the endpoint's values in its environment, and keeps its output.

import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { EndpointContext, GroupContext } from '../../../api/endpoint.ts';
import { inheritedVariables, type ProgramEnd, startProgram } from '../../../base/programs/program.ts';
import { compileTemplate } from '../../../plan/template.ts';
import { urlEscape } from '../../../plan/template-filters.ts';
import type { BrowserOptions } from '../options.ts';
import { render } from '../steps.ts';

const LOG_BYTES_MAX = 1024 * 1024;
/** Holds a stack trace and the summary of a test runner. */
const TAIL_LENGTH = 16 * 1024;
/** A scenario's variables can be secret, so a script gets only those that `environment` names. */
const EXPORTED_VALUES = /^(endpoint|group|meeting|data)\./;
/** Test runners report failures on the standard output, so it goes to the log too. */
const REDIRECT = ['/bin/sh', '-c', 'exec "$@" >&2', 'sh'];

export interface ScriptEnd extends ProgramEnd {
  /** The last lines that the script wrote. */
  readonly output: string;
}

export interface ScriptProcess {
  readonly kill: () => void;
  readonly ended: Promise<ScriptEnd>;
}

/** For example, `meeting.joinUrl` becomes QUILT_MEETING_JOIN_URL. */
function variableName(valueName: string): string {
  return `QUILT_${valueName.replace(/(?<=[a-z\d])(?=[A-Z])|\W/g, '_').toUpperCase()}`;
}

function environmentOf({ url, environment = {} }: BrowserOptions, context: EndpointContext, remoteUrl: string): Record<string, string> {
  const variables: Record<string, string> = { QUILT_URL: render(compileTemplate(url, urlEscape), context), PYTHONUNBUFFERED: '1' };
  for (const [name, value] of Object.entries(context.values)) if (EXPORTED_VALUES.test(name)) variables[variableName(name)] = value;
  for (const [name, value] of Object.entries(environment)) variables[name] = render(compileTemplate(value), context);
  // Some bindings would send their commands, and with them the secret, to the machine's HTTP proxy.
  const effective = { ...inheritedVariables(/^no_proxy$/i), ...variables };
  const directHosts = effective.no_proxy || effective.NO_PROXY;
  variables.no_proxy = directHosts === '*' ? directHosts : [directHosts, '127.0.0.1'].filter(Boolean).join();
  // Selenium Manager would otherwise download browsers and report usage from every node.
  return { ...variables, SE_OFFLINE: 'true', SE_AVOID_STATS: 'true', SELENIUM_REMOTE_URL: remoteUrl };
}

/** Throws an InvalidStepError if a placeholder has no value. */
export function startScript(group: GroupContext<BrowserOptions>, context: EndpointContext, remoteUrl: string): ScriptProcess {
  const { options, trace } = group;
  const { stderr, stdout, kill, ended } = startProgram({
    command: [...REDIRECT, ...(options.command ?? []).map((argument) => render(compileTemplate(argument), context))],
    environment: environmentOf(options, context, remoteUrl),
    folder: group.scenarioFolder,
    logPath: join(group.workFolder, `selenium-${group.group}-${context.endpointIndex}.log`),
    logBytesMax: LOG_BYTES_MAX,
    redactor: group.redactor,
    killsSession: true,
  });
  stdout.resume();
  let output = '';
  stderr.on('data', (chunk: Buffer) => {
    output += chunk;
    // A partial line could begin within a secret, which redaction would then miss.
    if (output.length > TAIL_LENGTH) output = output.slice(-TAIL_LENGTH).replace(/^.*/, '');
  });
  if (trace !== undefined) createInterface({ input: stderr }).on('line', (text) => trace({ kind: 'state', protocol: 'script', text }));
  return { kill, ended: ended.then((end) => ({ ...end, output })) };
}
