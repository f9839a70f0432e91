// The login page. It reads the code from the URL fragment, which is never sent to a server, or from a text field,
// exchanges it for a session and redirects to the console. Script and style are separate files, because the CSP forbids
// inline code.

import { renderHtml } from '../../results/present/html/html.ts';

/** `newLinkHint` is a sentence that explains how to get a new link. */
export const loginPage = (newLinkHint: string): string => `<!doctype html>
<html lang="en">
<head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><meta name="color-scheme" content="light dark"><title>Log in · quilt-swarm</title><link rel="icon" href="data:,"><link rel="stylesheet" href="/login.css"><script src="/login.js" defer></script></head>
<body>
<main>
<h1>quilt-swarm</h1>
<form id="login">
<p><label for="code">Code from the terminal</label></p>
<p><input id="code" name="code" autocomplete="off" autocapitalize="none" spellcheck="false" aria-describedby="message" autofocus required> <button>Log in</button></p>
<p id="message" role="status"></p>
</form>
<p class="next">A link from the terminal works once and expires in ten minutes. ${renderHtml(newLinkHint)}</p>
<noscript><p>The console needs JavaScript.</p></noscript>
</main>
</body>
</html>
`;

export const LOGIN_STYLE = `:root { color-scheme: light dark; }
body { margin: 0; font: 16px/1.45 system-ui, sans-serif; background: light-dark(#f6f7f9, #0e1116); color: light-dark(#171b22, #e6e9ef); }
main { max-width: 420px; margin: 10vh auto 0; padding: 16px; }
h1 { font-size: 20px; }
input, button { box-sizing: border-box; width: 100%; min-height: 44px; padding: 8px 12px; border: 1px solid light-dark(#7d8694, #6b7585); border-radius: 6px; font: inherit; }
button { margin-top: 12px; border-color: transparent; background: light-dark(#4059d8, #6f86f7); color: light-dark(#fff, #0c1020); cursor: pointer; }
:focus-visible { outline: 2px solid light-dark(#4059d8, #6f86f7); outline-offset: 2px; }
#message { min-height: 1.5em; margin-bottom: 8px; font-weight: 600; overflow-wrap: anywhere; }
.next { margin: 0; overflow-wrap: anywhere; }
`;

export const LOGIN_SCRIPT = `const output = document.querySelector('#message');
const field = document.querySelector('#code');
// A shared link names the view to open.
const view = new URLSearchParams(location.search).get('open');
async function login(code) {
  output.textContent = 'One moment';
  const headers = { 'content-type': 'application/json' };
  try {
    const reply = await fetch('/api/v1/login', { method: 'POST', headers, body: JSON.stringify({ code }) });
    if (reply.ok) return location.replace(view ? '/#/' + view : '/');
    const { code: why, message, hint } = await reply.json();
    // The page already explains how to get a new link.
    const text = why === 'QUILT_CONSOLE_CODE' || !hint ? message : message + ': ' + hint;
    output.textContent = text.charAt(0).toUpperCase() + text.slice(1);
  } catch {
    output.textContent = 'The console does not respond.';
  }
}
document.querySelector('#login').addEventListener('submit', (event) => {
  event.preventDefault();
  login(field.value.trim());
});
function takeCode() {
  const code = location.hash.slice(1);
  // Keep the code out of the browser history.
  history.replaceState(null, '', '/login');
  if (code !== '') login(code);
}
takeCode();
// Handle a new link that is opened in the same tab.
addEventListener('hashchange', takeCode);
`;
