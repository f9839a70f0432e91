// Reads proxy settings from the conventional variables HTTPS_PROXY, HTTP_PROXY and NO_PROXY; their lower-case forms
// take precedence. Loopback addresses and cloud metadata services always bypass the proxy. NO_PROXY entries have the
// syntax that Node.js defines (http.Agent, `proxyEnv`).

export interface ProxySettings {
  readonly http_proxy?: string;
  readonly https_proxy?: string;
  readonly no_proxy: string;
}

const ALWAYS_DIRECT = ['localhost', '127.0.0.1', '::1', '[::1]', '169.254.169.254', '169.254.170.2', 'metadata.google.internal'];

/** Returns null if no proxy is configured. */
export function proxySettings(environment: (name: string) => string | undefined): ProxySettings | null {
  const read = (name: string): string | undefined => environment(name) ?? environment(name.toUpperCase());
  const [http, https] = [read('http_proxy'), read('https_proxy')];
  if (http === undefined && https === undefined) return null;
  return {
    ...(http === undefined ? {} : { http_proxy: http }),
    ...(https === undefined ? {} : { https_proxy: https }),
    no_proxy: [...(read('no_proxy') ?? '').split(/[\s,]+/).flatMap(withSubdomains), ...ALWAYS_DIRECT].join(','),
  };
}

/** Makes a domain also match its subdomains, as other command-line tools do. */
const withSubdomains = (name: string): string[] =>
  name === '' ? [] : /^[a-z]/i.test(name) && name.includes('.') ? [name, `.${name}`] : [name];
