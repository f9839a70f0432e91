// Manages rooms of Janus AudioBridge through the admin API.

import type { Janus } from '../janus/janus.ts';

interface AudioBridgeResponse {
  readonly error?: string;
  readonly participants?: readonly { readonly id: number; readonly display: string }[];
}

/** Sends a request, such as `create` or `mute_room`, to the plugin. Throws if the plugin rejects it. */
export async function requestAudioBridge(janus: Janus, request: string, room: number, fields: object = {}): Promise<AudioBridgeResponse> {
  const { response } = await janus.admin<{ response: AudioBridgeResponse }>({
    janus: 'message_plugin',
    plugin: 'janus.plugin.audiobridge',
    request: { request, room, ...fields },
  });
  if (response.error !== undefined) throw new Error(`AudioBridge rejected ${request} for room ${room}: ${response.error}`);
  return response;
}
