// Imitates the AWS CLI's single sign-on login, whose files the AWS SDK reads.

import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../../node/adapters/clock.ts';

export const LOGIN_DURATION_MS = 8 * 3_600_000;
const START_URL = 'https://sso.test/start';
const PROFILE = `[default]
region = us-east-1
sso_start_url = ${START_URL}
sso_region = us-east-1
sso_account_id = 111122223333
sso_role_name = load
`;

/** Writes the files that `aws sso login` leaves in a home folder. */
export function logIn(home: string, accessToken: string): void {
  const cacheFolder = join(home, '.aws/sso/cache');
  mkdirSync(cacheFolder, { recursive: true });
  writeFileSync(join(home, '.aws/config'), PROFILE);
  const tokenPath = join(cacheFolder, `${createHash('sha1').update(START_URL).digest('hex')}.json`);
  const expiresAt = new Date(wallNowMs() + LOGIN_DURATION_MS).toISOString();
  writeFileSync(tokenPath, JSON.stringify({ accessToken, expiresAt }));
}
