// Recognizes files of other load testing tools, which cannot be imported, and suggests what to do instead.

export interface OtherTool {
  readonly about: string;
  readonly hint: string;
}

const FROM_RECORDING = 'quilt-swarm new --from FILE converts curl commands or a HAR recording';
const GUIDE_HINT = `docs/start/migrating.md shows how to write it as a scenario; ${FROM_RECORDING}`;
const STARTER_HINT = `quilt-swarm new creates a starter scenario; ${FROM_RECORDING}`;

const K6_IMPORT = /\b(from|import|require\()\s*['"](k6|k6\/[\w/-]+|https:\/\/jslib\.k6\.io\/[^'"]+)['"]/;
const K6_HINT = `quilt-swarm run SCRIPT.js --target URL runs it unchanged with your own k6; to use it without k6, ${GUIDE_HINT}`;

export const isK6Script = (text: string): boolean => K6_IMPORT.test(text);

const OTHER_TOOLS: readonly (readonly [about: string, signature: RegExp, hint: string])[] = [
  ['a k6 script', K6_IMPORT, K6_HINT],
  ['a JMeter test plan', /<jmeterTestPlan\b/, STARTER_HINT],
  ['a Gatling simulation', /\bio\.gatling\b|from\s+['"]@gatling\.io/, STARTER_HINT],
  ['a Locust file', /^\s*(from\s+locust\b|import\s+locust\b)/m, GUIDE_HINT],
  ['an Artillery script', /^config:[\s\S]*^scenarios:|^scenarios:[\s\S]*^config:/m, GUIDE_HINT],
  [
    'an OpenAPI description',
    /^[ \t{]*["']?(openapi|swagger)["']?\s*:\s*["']?[23]\./m,
    `convert it with openapi-to-postmanv2 and @apideck/postman-to-k6, as "OpenAPI" in docs/start/migrating.md shows; ${FROM_RECORDING}`,
  ],
  [
    'a Postman collection',
    /"_postman_id"|schema\.getpostman\.com/,
    `convert it to a k6 script with @apideck/postman-to-k6, as "Postman" in docs/start/migrating.md shows; ${FROM_RECORDING}`,
  ],
];
/** The signatures appear near the start of a file. */
const LENGTH_MAX = 20_000;

export function detectOtherTool(text: string): OtherTool | null {
  const found = OTHER_TOOLS.find(([, signature]) => signature.test(text.slice(0, LENGTH_MAX)));
  return found === undefined ? null : { about: found[0], hint: found[2] };
}
