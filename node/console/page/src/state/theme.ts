// The light and dark themes, which follow the system unless the user selects one. Canvases cannot use CSS variables, so
// the colors are read and cached here, and charts are notified when the theme changes.

export type Theme = 'system' | 'light' | 'dark';

const STORAGE_KEY = 'quilt-theme';
const systemIsDark = matchMedia('(prefers-color-scheme: dark)');
const listeners = new Set<() => void>();
const colors = new Map<string, string>();

export function currentTheme(): Theme {
  const { theme } = document.documentElement.dataset;
  return theme === 'light' || theme === 'dark' ? theme : 'system';
}

function notifyThemeChange(): void {
  colors.clear();
  for (const listener of listeners) listener();
}

export function setTheme(theme: Theme): void {
  if (theme === 'system') delete document.documentElement.dataset.theme;
  else document.documentElement.dataset.theme = theme;
  localStorage.setItem(STORAGE_KEY, theme);
  notifyThemeChange();
}

export function startTheme(): void {
  const stored = localStorage.getItem(STORAGE_KEY);
  if (stored === 'light' || stored === 'dark') document.documentElement.dataset.theme = stored;
  systemIsDark.addEventListener('change', notifyThemeChange);
}

export function onThemeChange(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Returns the color of the CSS variable `--name` in the current theme, as `rgb(R, G, B)`. */
export function themeColor(name: string): string {
  let value = colors.get(name);
  if (value === undefined) {
    // Only a color property resolves `light-dark()`.
    document.head.style.color = `var(--${name})`;
    value = getComputedStyle(document.head).color;
    colors.set(name, value);
  }
  return value;
}

export const isDarkTheme = (): boolean => (currentTheme() === 'system' ? systemIsDark.matches : currentTheme() === 'dark');

/** Gives the key of a legend the color of the CSS variable `--name`. */
export const toneStyle = (name: string) => ({ '--tone': `var(--${name})` });
