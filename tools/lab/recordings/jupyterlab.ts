// JupyterLab. The visit creates a notebook, which the server names, runs a cell over the kernel's WebSocket, and saves.
// The page copies its CSRF cookie into a header.

import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Application, PASSWORD, type Site, unprivileged, untilAnswered } from './application.ts';

/** Leaves one file for each kernel that runs it. */
const CELL = "import os; open(f'../executions/{os.getpid()}', 'w').write('done')";
const SALT = '0123456789ab';

function configuration({ folder, port }: Site): object {
  const digest = createHash('sha256').update(PASSWORD).update(SALT).digest('hex');
  return {
    ServerApp: {
      ip: '127.0.0.1',
      port,
      port_retries: 0,
      root_dir: join(folder, 'notebooks'),
      // The asynchronous default can give the same name to two notebooks that are created at once.
      contents_manager_class: 'jupyter_server.services.contents.largefilemanager.LargeFileManager',
    },
    PasswordIdentityProvider: { hashed_password: `sha256:${SALT}:${digest}` },
    // Another test could take a TCP port before the kernel binds it.
    KernelManager: { transport: 'ipc' },
    // Without pending kernels, the list of kernels can fail with status 500 while another user's kernel starts.
    AsyncMappingKernelManager: { use_pending_kernels: true, kernel_info_timeout: 180 },
    LanguageServerManager: { autodetect: false },
    LabApp: { news_url: null, check_for_updates_class: 'jupyterlab.NeverCheckForUpdate', extension_manager: 'readonly' },
  };
}

function writeSettings(folder: string, extension: string, plugin: string, settings: object): void {
  const settingsFolder = join(folder, '.jupyter/lab/user-settings/@jupyterlab', extension);
  mkdirSync(settingsFolder, { recursive: true });
  writeFileSync(join(settingsFolder, `${plugin}.jupyterlab-settings`), JSON.stringify(settings));
}

export const jupyterLab: Application = {
  async configure(site) {
    const { folder } = site;
    for (const name of ['notebooks', 'executions']) mkdirSync(join(folder, name));
    writeSettings(folder, 'apputils-extension', 'notification', { fetchNews: 'false', checkForUpdates: false });
    writeSettings(folder, 'docmanager-extension', 'plugin', { autosave: false, renameUntitledFileOnSave: false });
    const path = join(folder, 'jupyter.json');
    writeFileSync(path, JSON.stringify(configuration(site)));
    // In the default runtime folder, the path of a kernel's socket can exceed the limit of 107 bytes.
    return unprivileged(site, ['env', `JUPYTER_RUNTIME_DIR=${folder}`, 'jupyter-lab', '--no-browser', `--config=${path}`]);
  },

  async visit(page) {
    await page.goto('/lab');
    await page.fill('#password_input', PASSWORD);
    await page.click('#login_submit');
    await page.click('.jp-LauncherCard[data-category=Notebook]');
    await page.getByText('| Idle').waitFor();
    await page.fill('.jp-Notebook .cm-content', CELL);
    await page.keyboard.press('Shift+Enter');
    await page.locator('.jp-OutputArea-executeResult').waitFor();
    await untilAnswered(page, 'PUT', /contents\/Untitled/, () => page.keyboard.press('ControlOrMeta+s'));
  },

  outcome({ folder }) {
    const notebooks = readdirSync(join(folder, 'notebooks')).filter((name) => /^Untitled\d*\.ipynb$/.test(name));
    const savedCellsOf = (name: string): number => readFileSync(join(folder, 'notebooks', name), 'utf8').split(CELL).length - 1;
    return {
      uses: Object.fromEntries(notebooks.map((name) => [name, savedCellsOf(name)])),
      conversations: readdirSync(join(folder, 'executions')).length,
    };
  },
};
