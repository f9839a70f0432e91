// Tests the command line of a SIPp process, the validation of options by check(), and the interpretation of process exits.

import { expect, it } from 'vitest';
import { buildSippCommand, compileDestination, controlCommands, reservedFlagReason } from '../../../../node/endpoints/sipp/command.ts';
import { endpointType } from '../../../../node/endpoints/sipp/index.ts';
import { optionsSchema, type SippOptions } from '../../../../node/endpoints/sipp/options.ts';
import { classifySippExit, findFirstError } from '../../../../node/endpoints/sipp/outcome.ts';
import { withSecrets } from '../../../../node/endpoints/sipp/secret-keywords.ts';
import { NO_FILES } from '../../../../node/scenario/endpoint-kind.ts';
import { filesOf } from '../../../support/scenarios.ts';

const optionsOf = (overrides: object = {}): SippOptions => optionsSchema.parse({ server: '127.0.0.1', ...overrides });
const text = (overrides: object, slots = 4): string => {
  const options = optionsOf(overrides);
  const destination = compileDestination(options)({ 'endpoint.id': 'e7' });
  if (typeof destination === 'string') throw new Error(destination);
  return buildSippCommand(options, {
    destination,
    scenarioPath: options.scenario === 'uac' ? null : `/run/${options.scenario.slice(2)}`,
    inject: options.inject.map((path) => `/own/${path.slice(2)}`),
    localPort: 7000,
    errorsPath: 'errors.log',
    controlPort: 7001,
    slots,
  }).join(' ');
};

it('sets one user per endpoint, or a call rate with a limit', () => {
  expect(text({})).toContain('sipp -sn uac -t u1 -p 7000 -users 4 ');
  expect(text({ calls: { rate: 0.1, length: '2s' } }, 3)).toContain('-r 0.3 -l 3 -d 2000 ');
  expect(controlCommands(optionsOf(), 9)).toEqual(['cset users 9']);
  expect(controlCommands(optionsOf({ calls: { rate: 0.1 } }), 3)).toEqual(['cset limit 3', 'cset rate 0.3']);
});

it('names its files, renders templates, omits secrets, and ends with the server', () => {
  const overrides = {
    server: '10.0.0.1',
    scenario: './a.xml',
    inject: ['./u.csv'],
    user: '${endpoint.id}',
    keys: { room: 'r-${endpoint.id}', pin: '4711' },
  };
  const line = text({ ...overrides, auth: { user: 'u', password: 'p' }, args: ['-trace_logs', '10.9.9.9'] });
  expect(line).toContain('-sf /run/a.xml -inf /own/u.csv ');
  expect(line).toContain('-s e7 -au u -key room r-e7 -users ');
  expect(line).toMatch(/-trace_logs 10\.9\.9\.9 10\.0\.0\.1:5060$/);
});

it('writes secrets into the keywords of the scenario, and keeps a password that a keyword has', () => {
  const xml = '[pin] [room]\n[authentication]\n[authentication username=[field0] password=own]';
  expect(withSecrets(xml, { password: 'p1', keys: { pin: '1]2' } })).toBe(
    '1\\x5d2 [room]\n[authentication password=p1]\n[authentication username=[field0] password=own]',
  );
});

it('reports which template cannot be rendered', () => {
  expect(compileDestination(optionsOf({ user: '${meeting.pin}' }))({})).toBe('${meeting.pin}');
  expect(compileDestination(optionsOf({ server: '${meeting.host}' }))({ 'meeting.host': 'not a host' })).toBe('${meeting.host}');
});

it.each(['-rsa', '-users', '--users', '-nostdin', '-sf', '-bg'])('rejects the argument %s', (flag) => {
  expect(reservedFlagReason(flag)).toMatch(/./);
});

it('allows other arguments', () => {
  expect(['-trace_logs', '-nr', '10', '-default_behaviors'].map(reservedFlagReason)).toEqual([undefined, undefined, undefined, undefined]);
});

it.each([
  [{}, false, true, ['QUILT_SIPP_MISSING']],
  [{}, true, true, []],
  [{ scenario: './a.xml', inject: ['./b.csv', './c.csv'] }, true, false, ['QUILT_SIPP_FILE', 'QUILT_SIPP_FILE', 'QUILT_SIPP_FILE']],
  [{ scenario: 'uas' }, true, true, ['QUILT_SIPP_SCENARIO']],
  [{ server: 'sip:x@y' }, true, true, ['QUILT_SIPP_SERVER']],
  [{ server: '${targets.sip}' }, true, true, []],
  [{ args: ['-rsa', '10.9.9.9'] }, true, true, ['QUILT_SIPP_ARGUMENT']],
])('check() of %j, sipp installed: %s, files exist: %s', (overrides, isInstalled, hasFiles, codes) => {
  const environment = { ...NO_FILES, commandExists: () => isInstalled, fileExists: () => hasFiles };
  const problems = endpointType.check?.(optionsOf(overrides), environment) ?? [];
  expect(problems.map(({ code }) => code)).toEqual(codes);
  for (const { hint } of problems) expect(hint).toMatch(/./);
});

it.each([
  ['<recv request="INVITE"/><send>SIP/2.0 200 OK</send>', [], 'waits for calls'],
  ['<send>INVITE sip:[field0]@h</send>', [], 'uses [field0], but there is no injection file'],
  ['<send>INVITE sip:[field2]@h</send>', ['./users.csv'], 'uses [field2], but the last field of ./users.csv is [field1]'],
  ['<send>INVITE sip:[field1]@h</send><recv request="BYE"/>', ['./users.csv'], null],
])('check() reads the XML: %s', (messages, inject, expected) => {
  const files = filesOf({ './call.xml': `<scenario>${messages}</scenario>`, './users.csv': 'SEQUENTIAL\nann;one\nbob;two\n' });
  const problems = endpointType.check?.(optionsOf({ scenario: './call.xml', inject }), { ...files, commandExists: () => true }) ?? [];
  expect(problems.map(({ message }) => message)).toEqual(expected === null ? [] : [expect.stringContaining(expected)]);
});

it('costs more with more calls', () => {
  const cost = (rate: number): number => endpointType.costMillicores(optionsOf({ calls: { rate } }));
  expect(cost(10) - cost(5)).toBeCloseTo(0.55);
});

const refused = 'Error on TCP connection, remote peer probably closed the socket: Connection refused';
it.each([
  [0, false, 0, '', null],
  [0, true, 0, '', null],
  [1, false, 3, '', null],
  [1, false, 0, "Unable to load or parse 'bad.xml' xml scenario file", 'generator simulator-crashed'],
  [97, false, 0, '', 'generator simulator-crashed'],
  [99, true, 0, '', null],
  [99, false, 0, '', 'generator simulator-crashed'],
  [253, false, 0, '', 'generator simulator-crashed'],
  [254, true, 0, 'Unable to bind main socket', 'generator simulator-crashed'],
  [255, false, 0, refused, 'target connect-refused'],
  [255, true, 2, refused.replace('refused', 'reset by peer'), 'target reset'],
  [255, false, 0, "Unknown remote host 'x'.", 'target dns'],
  [255, false, 0, 'Unable to create socket: Too many open files', 'generator sockets-exhausted'],
  [255, false, 0, 'Overload warning: the watchdog timer', 'generator simulator-crashed'],
  [139, true, 0, '', 'generator simulator-crashed'],
  [null, false, 0, '', 'generator simulator-crashed'],
])('exit code %s, stop requested: %s, failed calls: %s, %s: %s', (code, isQuitRequested, failedCalls, error, expected) => {
  const outcome = classifySippExit({ isStarted: true, code, description: `exit code ${code}` }, { isQuitRequested, failedCalls, error });
  expect(outcome === null ? null : `${outcome.side} ${outcome.cause}`).toBe(expected);
  if (outcome !== null) expect(outcome.example).toContain(error === '' ? 'exit code' : error);
});

it("finds the first error after SIPp's startup output", () => {
  const line = (message: string): string => `2026-11-25\t13:42:52.860668\t1795614172.860668: ${message}\n`;
  expect(findFirstError(`Resolving remote host 'nohost.invalid'... ${line("Unknown remote host 'nohost.invalid'.")}Use 'sipp -h'\n`)).toBe(
    "Unknown remote host 'nohost.invalid'.",
  );
  expect(findFirstError(line('one') + line('two'))).toBe('one');
  expect(findFirstError("Resolving remote host '127.0.0.1'... Done.\n")).toBe('');
});
