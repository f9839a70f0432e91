// The external programs that scenarios use: the commands under which each is found, and how to install it.

import { homedir } from 'node:os';

export interface ExternalProgram {
  readonly name: string;
  /** Names on the PATH, or paths, in order of preference. One of them is enough. */
  readonly commands: readonly string[];
  /** One or more package names, separated by spaces. */
  readonly debianPackage?: string;
  /** The command that installs it on macOS. */
  readonly macInstallation?: string;
}

const MAC_BROWSERS = ['Google Chrome', 'Chromium', 'Google Chrome for Testing', 'Microsoft Edge', 'Brave Browser'];

/** The headless shell comes first because it uses half as much CPU. The applications of macOS are not on the PATH. */
export function chromiumCommands(platform = process.platform, home = homedir): string[] {
  const folders = platform === 'darwin' ? ['/Applications', `${home()}/Applications`] : [];
  const applications = MAC_BROWSERS.flatMap((name) => folders.map((folder) => `${folder}/${name}.app/Contents/MacOS/${name}`));
  return ['chromium-headless-shell', 'chrome-headless-shell', 'chromium', 'chromium-browser', 'google-chrome', ...applications];
}

export const CHROMIUM: ExternalProgram = {
  name: 'Chromium',
  commands: chromiumCommands(),
  debianPackage: 'chromium-headless-shell',
  macInstallation: 'brew install --cask google-chrome',
};

export const CHROMEDRIVER: ExternalProgram = {
  name: 'chromedriver',
  commands: ['chromedriver'],
  debianPackage: 'chromium-driver chromium-headless-shell',
  // Homebrew has withdrawn its unsigned casks, which include this one (Homebrew/brew, 20755).
  macInstallation: 'npx @puppeteer/browsers install chromedriver@stable',
};

export const SIPP: ExternalProgram = {
  name: 'sipp',
  commands: ['sipp'],
  debianPackage: 'sip-tester',
  macInstallation: 'brew install sipp',
};

export const FFMPEG: ExternalProgram = {
  name: 'ffmpeg',
  commands: ['ffmpeg'],
  debianPackage: 'ffmpeg',
  macInstallation: 'brew install ffmpeg',
};

/** Debian has no package of k6. */
export const K6: ExternalProgram = { name: 'k6', commands: ['k6'], macInstallation: 'brew install k6' };

/** Returns the command that installs a program, or a general instruction if none is known. */
export function installationOf(
  { name, debianPackage, macInstallation }: Omit<ExternalProgram, 'commands'>,
  platform = process.platform,
): string {
  const command = platform === 'darwin' ? macInstallation : debianPackage && `apt-get install ${debianPackage}`;
  return command ?? `install ${name}`;
}
