// Imports a SIPp XML scenario as a group that runs it. The file stays unchanged and in place; the new scenario
// specifies the server, the credentials and the load. The command-line options that it needs (-inf, -s, -au, -ap, -key,
// -d) are inferred from its keywords in brackets. It is scanned with patterns rather than an XML parser, because SIPp
// accepts files that are not well-formed.

import { type fail, ok, type Result } from '../../base/errors.ts';
import { slugify, stemOf } from '../../base/slug.ts';
import { QUICK_MS, QUICK_USERS, quickStages } from '../quick.ts';
import { type ImportedScenario, type Importer, type ImportSource, importError } from './importer.ts';
import { flowNode, withComment, yamlText } from './yaml-text.ts';

/** Keywords that SIPp fills in automatically, or from flags that the endpoint type sets. */
const BUILTIN_KEYWORD =
  /^(remote_(ip|host|port)|transport|local_(ip|ip_type|port)|server_ip|(auto_)?media_(ip|port|ip_type)|rtpstream_.*|crypto.*|ueaescm.*|call_(number|id)|dynamic_id|cseq|pid|service|branch|msg_index|next_url|len|peer_tag_param|last_.*|routes|tdmmap|clock_tick|users|userid|timestamp|date|sipp_version|field\d*|file|fill|authentication)$/;
/** SIPp's own limit is 256. */
const KEYWORD = /\[([A-Za-z_]\w{0,100})([^\]\n]{0,256})\]/g;

export const sipp: Importer = {
  about: 'SIPp XML',
  recognizes: ({ text }) => /<scenario[\s>]/.test(text.slice(0, 20_000)),
  read,
};

function read(source: ImportSource): Result<ImportedScenario> {
  const { name } = source;
  const text = source.text.replace(/<!--.*?(?:-->|$)/gs, '');
  const first = /<(send|recv|sendCmd|recvCmd)\b([^<>]*)>/.exec(text);
  const reject = (message: string, hint: string): ReturnType<typeof fail> => importError(message, hint, name);
  if (first === null) return reject('sends no messages', 'check that the file contains the whole scenario');
  if (first[1] === 'recv' && first[2]?.includes('request='))
    return reject(
      'only waits for calls (UAS), so it generates no load',
      'import the calling side (UAC); for phones that answer, see the answer option of the sip endpoint',
    );
  if (/<(sendCmd|recvCmd)\b/.test(text))
    return reject('uses a second SIPp instance (3PCC), which is not supported', 'import a scenario that runs in a single instance');
  const notes = ["the scenario calls 127.0.0.1:5060: set your server's address in it, or pass -e server=HOST:PORT"];
  const keywords = [...text.matchAll(KEYWORD)].map(([, keyword = '', rest = '']) => ({ keyword, rest }));
  const inject = injectionFilesOf(keywords, source, notes);
  const keys = new Set(keywords.map(({ keyword }) => keyword).filter((keyword) => !BUILTIN_KEYWORD.test(keyword)));
  if (keys.size > 0) notes.push(`${[...keys].map((key) => `[${key}]`).join(', ')}: fill in the values that you passed with -key`);
  const needsCredentials = keywords.some(({ keyword, rest }) => keyword === 'authentication' && !rest.includes('username'));
  if (needsCredentials) notes.push('the scenario uses authentication: fill in user and password, as passed with -au and -ap');
  const hasOpenPause = [...text.matchAll(/<pause\b([^<>]*)>/g)].some(
    ([, attributes = '']) => !/milliseconds|distribution|variable|min|max/.test(attributes),
  );
  const { ramp, hold } = quickStages(QUICK_MS);
  const tree = {
    name: slugify(stemOf(name)).slice(0, 60) || 'calls',
    variables: { server: '127.0.0.1:5060' },
    targets: { server: '${vars.server}' },
    groups: {
      callers: {
        type: 'sipp',
        load: { endpoints: QUICK_USERS, shape: [{ ramp: '100%', over: ramp }, { hold }].map(flowNode) },
        gracefulStop: '20s',
        behavior: {
          server: '${targets.server}',
          scenario: pathTo(name),
          ...(inject.length === 0 ? {} : { inject: inject.map(pathTo) }),
          ...(text.includes('[service]') ? { user: withComment('service', '[service], -s') } : {}),
          ...(needsCredentials ? { auth: { user: 'user', password: 'password' } } : {}),
          ...(keys.size === 0 ? {} : { keys: Object.fromEntries([...keys].map((key) => [key, ''])) }),
          ...(hasOpenPause ? { calls: { length: withComment('5s', 'length of pauses that have no duration, -d') } } : {}),
        },
      },
    },
    // Without rtd attributes, the XML measures no response times to evaluate.
    thresholds: { sipp_calls_failed: 'count==0', ...(/\brtd=/.test(text) ? { sipp_response_time: 'p(95)<1000' } : {}) },
  };
  const headerComments = [
    `Runs ${name} with SIPp, which must be installed on every machine. Each endpoint is one concurrent call: --users 200`,
  ];
  return ok({ text: yamlText(tree, headerComments), notes, needsSource: true });
}

const pathTo = (name: string): string => (/^\.{0,2}\//.test(name) ? name : `./${name}`);

interface Keyword {
  readonly keyword: string;
  readonly rest: string;
}

/** Returns the injection files for [field0] and so on: those that the XML names, or the only matching file next to it. */
function injectionFilesOf(keywords: readonly Keyword[], { name, beside = [] }: ImportSource, notes: string[]): readonly string[] {
  const fields = keywords.filter(({ keyword }) => /^field\d*$/.test(keyword));
  if (fields.length === 0) return [];
  const folder = name.slice(0, name.lastIndexOf('/') + 1);
  const named = new Set(fields.flatMap(({ rest }) => /file="?([^"\s\]]+)/.exec(rest)?.[1] ?? []).map((file) => folder + file));
  const exists = (file: string): boolean => beside.some((each) => each.name === file);
  const missing = [...named].filter((file) => !exists(file));
  if (named.size > 0 && missing.length === 0) return [...named];
  const count = 1 + Math.max(...fields.map(({ keyword }) => Number(keyword.slice('field'.length))));
  const tables = beside.filter(({ text }) => {
    const [order = '', row = ''] = text.replace(/^\ufeff/, '').split(/\r?\n/);
    return /^(SEQUENTIAL|RANDOM|USER)\b/.test(order) && row.split(/[;,]/).length >= count;
  });
  const sameStem = tables.find((table) => table.name.replace(/\.\w+$/, '') === name.replace(/\.\w+$/, ''));
  const table = sameStem ?? (tables.length === 1 ? tables[0] : undefined);
  if (named.size === 0 && table !== undefined) {
    notes.unshift(`users are read from ${table.name}`);
    return [table.name];
  }
  const needed = named.size > 0 ? missing.join(', ') : `a CSV file with ${count} ${count === 1 ? 'column' : 'columns'}`;
  notes.unshift(`the scenario needs users: put ${needed} next to it, and list it under behavior: inject: [./users.csv]`);
  return [];
}
