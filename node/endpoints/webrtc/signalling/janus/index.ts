// Signaling `janus`: opens a session on the Janus WebSocket API (gateway.ts) and joins through one of four plugins.

import { urlEscape } from '../../../../plan/filters.ts';
import { compileTemplate, type Template } from '../../../../plan/template.ts';
import type { Begin, Signalling, SignallingGroup } from '../../types.ts';
import { Gateway } from './gateway.ts';
import { type JanusOptions, janusShape, PLUGIN_ABILITIES } from './options.ts';
import { audiobridge, echotest, streaming } from './plugins.ts';
import { videoroom } from './videoroom.ts';

const plugins = { echotest, videoroom, audiobridge, streaming };

const maybeTemplate = (written: string | number | undefined): Template | undefined =>
  written === undefined ? undefined : compileTemplate(String(written));

function prepare(options: JanusOptions, group: SignallingGroup): Begin {
  const { plugin, stringIds } = options;
  const url = compileTemplate(options.url, urlEscape);
  const room = maybeTemplate(options.room);
  const pin = maybeTemplate(options.pin);
  const token = maybeTemplate(options.token);
  const apiSecret = maybeTemplate(options.apiSecret);
  const idOf = (text: string | undefined): string | number | undefined => (!stringIds && /^\d+$/.test(text ?? '') ? Number(text) : text);
  return (stage) => {
    const { dialogue } = stage;
    const render = (template: Template | undefined): string | undefined => template && dialogue.render(template);
    const gateway = new Gateway(dialogue);
    let restartIce: (() => Promise<unknown>) | undefined;
    return {
      async join() {
        await gateway.open(dialogue.render(url), { token: render(token), apisecret: render(apiSecret) });
        restartIce = await plugins[plugin]({ stage, group, gateway, plugin, room: idOf(render(room)), pin: render(pin) });
      },
      restartIce: async () => void (await restartIce?.()),
      leave: () => gateway.close(),
    };
  };
}

export const signalling: Signalling<JanusOptions> = {
  name: 'janus',
  options: janusShape,
  urls: ({ url }) => [url],
  abilities: ({ plugin }) => ({ ...PLUGIN_ABILITIES[plugin], title: `Janus's ${plugin}`, hasRestart: true, hasTrickle: true }),
  prepare,
};
