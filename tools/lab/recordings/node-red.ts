// Node-RED's editor. The visit saves a flow in the library and loads it again. It does not deploy, because a deployment
// replaces the flows of all users. The editor's WebSocket is closed if it subscribes before its token has been accepted.

import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Application, PASSWORD, USER, untilAnswered } from './application.ts';

export const FLOW_NAME = 'night-report';

/** The editor takes two clicks within this time for a double click, even on the tabs of different dialogs. */
const DOUBLE_CLICK_MS = 400;

const SETTINGS = `
const account = { username: '${USER}', permissions: '*' };
module.exports = {
  uiHost: '127.0.0.1',
  flowFile: 'flows.json',
  adminAuth: {
    type: 'credentials',
    users: async (name) => (name === account.username ? account : null),
    authenticate: async (name, password) => (name === account.username && password === '${PASSWORD}' ? account : null),
  },
  logging: { console: { level: 'info', audit: true } },
  telemetry: { enabled: false, updateNotification: false },
  externalModules: { autoInstall: false, palette: { allowInstall: false }, modules: { allowInstall: false } },
  editorTheme: { tours: false, palette: { catalogues: [] }, codeEditor: { lib: 'ace' } },
};
`;

const FLOWS = [
  { id: 'f6f2187d0f17ca81', type: 'tab', label: 'Flow 1' },
  { id: '3cc11d24ff01a2b7', type: 'comment', z: 'f6f2187d0f17ca81', name: 'Report', x: 120, y: 80, wires: [] },
];

interface AuditEvent {
  readonly event: string;
  readonly path?: string;
  readonly error?: string;
}

export const nodeRed: Application = {
  async configure({ folder, port }) {
    writeFileSync(join(folder, 'settings.js'), SETTINGS);
    writeFileSync(join(folder, 'flows.json'), JSON.stringify(FLOWS));
    return ['node-red', '--userDir', folder, '--port', String(port), '--no-telemetry'];
  },

  async visit(page) {
    await page.goto('/');
    await page.fill('#node-dialog-login-username', USER);
    await page.fill('#node-dialog-login-password', PASSWORD);
    await page.click('#node-dialog-login-submit');
    await page.click('.red-ui-flow-node-group');
    await page.keyboard.press('ControlOrMeta+e');
    await page.locator('#red-ui-clipboard-dialog-export-tabs').getByText('Local').click();
    await page.fill('#red-ui-clipboard-dialog-tab-library-name', `${FLOW_NAME}.json`);
    await untilAnswered(page, 'POST', new RegExp(FLOW_NAME), () => page.click('#red-ui-clipboard-dialog-export'));
    await page.click('#red-ui-header-button-sidemenu');
    await page.click('#menu-item-import');
    await page.waitForTimeout(DOUBLE_CLICK_MS);
    await page.locator('#red-ui-clipboard-dialog-import-tabs').getByText('Local').click();
    await page.locator('#red-ui-clipboard-dialog').getByText(FLOW_NAME).click();
    await untilAnswered(page, 'GET', new RegExp(FLOW_NAME), () => page.click('#red-ui-clipboard-dialog-ok'));
  },

  outcome({ folder }, log) {
    const events = (log.match(/(?<=\[audit\] ).*\n/g) ?? []).map((line) => JSON.parse(line) as AuditEvent);
    const named = (name: string): AuditEvent[] => events.filter(({ event, error }) => event === name && error === undefined);
    const loadsOf = (file: string): number => named('library.get').filter(({ path }) => path?.endsWith(file)).length;
    const files = readdirSync(join(folder, 'lib/flows'));
    return { uses: Object.fromEntries(files.map((file) => [file, loadsOf(file)])), conversations: named('comms.auth').length };
  },
};
