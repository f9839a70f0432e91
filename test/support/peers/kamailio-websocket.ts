// Runs Kamailio as a WebSocket edge proxy. It authenticates REGISTER and INVITE with the password `pw`, and relays calls over UDP.

import { type Kamailio, startKamailioWith } from './kamailio.ts';

const MODULES = 'kex corex tm tmx sl rr pv textops siputils usrloc registrar auth xhttp websocket nathelper'.split(' ');

export const KAMAILIO_ORIGIN = 'https://app.test';

const configuration = (port: number, upstreamPort: number): string => `#!KAMAILIO
debug=1
log_stderror=yes
children=1
tcp_children=1
auto_aliases=no
tcp_accept_no_cl=yes
listen=udp:127.0.0.1:${port}
listen=tcp:127.0.0.1:${port}
${MODULES.map((name) => `loadmodule "${name}.so"`).join('\n')}
modparam("registrar", "min_expires", 1)
modparam("nathelper|registrar", "received_avp", "$avp(RECEIVED)")
request_route {
    if (nat_uac_test(64)) {
        force_rport();
        if (is_method("REGISTER")) fix_nated_register(); else if (is_present_hf("Contact")) add_contact_alias();
    }
    if (has_totag()) {
        if (loose_route()) { handle_ruri_alias(); t_relay(); }
        else if (t_check_trans()) t_relay();
        exit;
    }
    if (is_method("CANCEL")) { if (t_check_trans()) t_relay(); exit; }
    if (!pv_auth_check("$fd", "pw", "0", "0")) { auth_challenge("$fd", "1"); exit; }
    consume_credentials();
    if (is_method("REGISTER")) { save("location"); exit; }
    record_route();
    $du = "sip:127.0.0.1:${upstreamPort}";
    t_relay();
}
onreply_route {
    if (nat_uac_test(64) && is_present_hf("Contact")) add_contact_alias();
}
event_route[xhttp:request] {
    set_reply_close();
    set_reply_no_connect();
    if ($hdr(Origin) == "${KAMAILIO_ORIGIN}" && ws_handle_handshake()) exit;
    xhttp_reply("403", "Forbidden", "", "");
}
`;

export const startWebSocketProxy = (port: number, upstreamPort: number): Promise<Kamailio> =>
  startKamailioWith(configuration(port, upstreamPort), port);
