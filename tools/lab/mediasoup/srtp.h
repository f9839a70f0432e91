// The part of the libsrtp 3 API that mediasoup uses, on top of libsrtp 2, which is the version that distributions ship.
#pragma once
#include <cstring>
#include <srtp2/srtp.h>

struct Srtp3Policy { srtp_policy_t policy; unsigned char key[64]; };
#define srtp_policy_t Srtp3Policy*
#define srtp_err_status_buffer_small srtp_err_status_t(28)
#define srtp_err_status_cryptex_err srtp_err_status_t(29)
#define SRTP3 inline srtp_err_status_t

SRTP3 srtp_policy_create(Srtp3Policy** p) { *p = new Srtp3Policy{}; return srtp_err_status_ok; }
inline void srtp_policy_destroy(Srtp3Policy* p) { delete p; }
SRTP3 srtp_policy_set_ssrc(Srtp3Policy* p, srtp_ssrc_t ssrc) { p->policy.ssrc = ssrc; return srtp_err_status_ok; }
SRTP3 srtp_policy_set_allow_repeat_tx(Srtp3Policy* p, bool on) { p->policy.allow_repeat_tx = on; return srtp_err_status_ok; }
SRTP3 srtp_policy_set_window_size(Srtp3Policy* p, size_t size) { p->policy.window_size = size; return srtp_err_status_ok; }
SRTP3 srtp_policy_set_profile(Srtp3Policy* p, srtp_profile_t profile) {
  srtp_crypto_policy_set_from_profile_for_rtcp(&p->policy.rtcp, profile);
  return srtp_crypto_policy_set_from_profile_for_rtp(&p->policy.rtp, profile);
}
SRTP3 srtp_policy_add_key(Srtp3Policy* p, const uint8_t* key, size_t keyLength, const uint8_t* salt, size_t saltLength, const uint8_t*, size_t) {
  std::memcpy(p->key, key, keyLength);
  std::memcpy(p->key + keyLength, salt, saltLength);
  p->policy.key = p->key;
  return srtp_err_status_ok;
}
SRTP3 srtp_create(srtp_t* session, Srtp3Policy* p) { return srtp_create(session, &p->policy); }
SRTP3 srtp_stream_remove(srtp_t session, uint32_t ssrc) { return srtp_remove_stream(session, ssrc); }

// Version 2 works in place.
#define SRTP3_COPYING(name) \
  SRTP3 name(srtp_t session, const uint8_t* in, size_t inLength, uint8_t* out, size_t* outLength, size_t = 0) { \
    int length = inLength; \
    std::memmove(out, in, inLength); \
    const auto status = name(session, out, &length); \
    *outLength = length; \
    return status; \
  }
SRTP3_COPYING(srtp_protect)
SRTP3_COPYING(srtp_unprotect)
SRTP3_COPYING(srtp_protect_rtcp)
SRTP3_COPYING(srtp_unprotect_rtcp)
