// Tests which files are bundled for an external program, and which are reported as missing.

import { expect, it } from 'vitest';
import { endpointType } from '../../../../node/endpoints/exec/index.ts';
import { optionsSchema } from '../../../../node/endpoints/exec/options.ts';
import { filesOf } from '../../../support/scenarios.ts';

const XML = '<scenario><nop><action><exec play_pcap_audio="media/a.pcap"/></action></nop></scenario>';

it('bundles the files named in command, settings and environment, and the media of a SIPp scenario', () => {
  const options = optionsSchema.parse({
    command: ['python3', './run.py', '--config=./config.ini', '--log=./new.log', './missing.py'],
    settings: {
      data: './extras/sim/data',
      scenario: './calls/call.xml',
      lists: [{ path: './missing.txt' }],
      meeting: './${meeting.id}',
      text: 'no ./path',
    },
    environment: { KEY: './key.pem' },
    targets: ['127.0.0.1:9'],
  });
  const files = filesOf({ './run.py': '', './config.ini': '', './calls/call.xml': XML, './key.pem': '' });
  const requested: string[] = [];
  const fileExists = (path: string): boolean => {
    requested.push(path);
    return files.fileExists(path);
  };
  const problems = endpointType.check?.(options, { ...files, fileExists, commandExists: () => true }) ?? [];
  expect(problems.map(({ key, message }) => [key, message])).toEqual([
    ['command[4]', 'file ./missing.py does not exist'],
    ['settings.data', 'file ./extras/sim/data does not exist'],
    ['settings.scenario', './calls/call.xml plays media/a.pcap, which does not exist'],
  ]);
  expect(endpointType.warnings?.(options, {}, files).map(({ key, message }) => [key, message])).toEqual([
    ['settings.lists[0].path', 'file ./missing.txt does not exist, so it is not copied to the nodes'],
  ]);
  expect(requested).toEqual(expect.arrayContaining(['./run.py', './config.ini', './calls/call.xml', 'calls/media/a.pcap', './key.pem']));
});
