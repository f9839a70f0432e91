// Runs the compliance suite for WebRTC participants that signal with SIP over WebSocket.

import type { EndpointType } from '../../node/api/endpoint.ts';
import { endpointType } from '../../node/endpoints/webrtc/index.ts';
import { endpointCompliance } from './endpoint.ts';

const type = endpointType as EndpointType<unknown>;

endpointCompliance(type, {
  behavior: (port) => ({
    sip: { url: `ws://127.0.0.1:${port}/`, call: 'sip:meeting@pbx.test', register: {} },
    reconnect: { attempts: 2, wait: '20ms', factor: 1 },
  }),
  expectedMetric: 'sip_call_setup',
  targets: ['127.0.0.1:*'],
});
