// Parses the destination of an HTTP output: the URL from the flag, and headers from the environment in OpenTelemetry's
// format (`name=value,name=value`, with percent-encoded values). Credentials are never accepted in a flag, because
// other users of the machine can read it and it is sent to other machines.

import { fail, ok, type Problem, type Result } from '../../../base/errors.ts';
import { orNull } from '../../../base/results.ts';

const problem = (message: string, hint: string): { readonly ok: false; readonly problems: readonly Problem[] } =>
  fail({ code: 'QUILT_OUT', message, hint });

export function outputUrl(name: string, text: string): Result<URL> {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    return problem(`--out ${name}=${text} is not an http(s) address`, `--out ${name}=https://metrics.example.com/...`);
  }
  if (url.username !== '' || url.password !== '') {
    // The URL is not repeated in the message, because it contains the password.
    return problem(
      `--out ${name}: the address must not contain credentials`,
      'put an Authorization header into the environment (docs/results/outputs.md)',
    );
  }
  return ok(url);
}

/** `variable` is the name of the environment variable, for the error message. */
export function parseOutputHeaders(variable: string, text: string | undefined): Result<Record<string, string>> {
  const headers: Record<string, string> = {};
  for (const part of (text ?? '').split(',')) {
    if (part.trim() === '') continue;
    const equalsIndex = part.indexOf('=');
    const name = part.slice(0, equalsIndex).trim().toLowerCase();
    const value = orNull(() => decodeURIComponent(part.slice(equalsIndex + 1).trim()));
    // The value is not shown, because it is a secret.
    if (equalsIndex < 1 || !/^[!#$%&'*+.^_`|~0-9a-z-]+$/.test(name) || value === null || /[\r\n\0]/.test(value)) {
      return problem(`${variable} contains an invalid header`, `${variable}='authorization=Bearer%20TOKEN,x-scope=team'`);
    }
    headers[name] = value;
  }
  return ok(headers);
}
