// Gitea. The visit opens an issue, whose number arrives inside a URL in a JSON response, and then comments on it.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Application, PASSWORD, runAt, type Site, USER, unprivileged, usesInDatabase } from './application.ts';

const COMMENT = 'It happens on every start.';
const COMMENTS_BY_ISSUE = `SELECT id, (SELECT count(*) FROM comment WHERE issue_id = i.id AND content = '${COMMENT}') AS uses FROM issue i`;

const configuration = ({ folder, port, url }: Site): string => `
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = ${url}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
PATH = ${join(folder, 'gitea.db')}
SQLITE_TIMEOUT = 60000
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[oauth2]
ENABLED = false
[indexer]
ISSUE_INDEXER_TYPE = db
[actions]
ENABLED = false
[cron.update_checker]
ENABLED = false
`;

export const gitea: Application = {
  async configure(site) {
    const path = join(site.folder, 'app.ini');
    writeFileSync(path, configuration(site));
    const program = await unprivileged(site, ['gitea', '--work-path', site.folder, '--config', path]);
    const account = ['--username', USER, '--password', PASSWORD, '--email', `${USER}@example.com`, '--must-change-password=false'];
    await runAt(site, [...program, 'migrate']);
    await runAt(site, [...program, 'admin', 'user', 'create', ...account]);
    return [...program, 'web'];
  },

  async populate({ url }) {
    const response = await fetch(`${url}/api/v1/user/repos`, {
      method: 'POST',
      headers: { authorization: `Basic ${btoa(`${USER}:${PASSWORD}`)}`, 'content-type': 'application/json' },
      body: JSON.stringify({ name: 'demo' }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`Gitea did not create the repository: ${text}`);
  },

  async visit(page) {
    await page.goto('/user/login');
    await page.fill('#user_name', USER);
    await page.fill('#password', PASSWORD);
    await page.getByRole('button', { name: 'Sign In', exact: true }).click();
    await page.waitForURL('/');
    await page.goto(`/${USER}/demo/issues/new`);
    await page.fill('#issue_title', 'The window stays empty');
    await page.getByRole('button', { name: 'Create Issue' }).click();
    await page.waitForURL('**/issues/1');
    await page.fill('#comment-form textarea[name=content]', COMMENT);
    await page.click('#comment-button');
    await page.locator('.render-content', { hasText: COMMENT }).waitFor();
    await page.waitForLoadState();
  },

  outcome: ({ folder }) => ({ uses: usesInDatabase(join(folder, 'gitea.db'), COMMENTS_BY_ISSUE), conversations: 0 }),
};
