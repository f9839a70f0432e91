// Manages rooms of Janus AudioBridge through the admin API.

import type { Janus } from '../janus/janus.ts';

/** Sends a request, such as `create` or `mute_room`, to the plugin. Throws if the plugin rejects it. */
export async function requestAudioBridge(janus: Janus, request: string, room: number): Promise<void> {
  const { response } = await janus.admin<{ response: { error?: string } }>({
    janus: 'message_plugin',
    plugin: 'janus.plugin.audiobridge',
    request: { request, room },
  });
  if (response.error !== undefined) throw new Error(`AudioBridge rejected ${request} for room ${room}: ${response.error}`);
}
