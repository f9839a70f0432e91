// Sizes, offsets and constants of 64-bit little-endian Linux (x86-64, arm64, riscv64): struct msghdr, mmsghdr, iovec,
// sockaddr, cmsghdr and epoll_event, and the socket options in use. Offsets within a structure are in 32-bit words, and
// sizes are in bytes.

/** struct mmsghdr: a msghdr and the number of bytes transferred. */
export const MMSGHDR_BYTES = 64;
export const MMSGHDR_WORDS = 16;
export const MSG_NAME = 0;
export const MSG_NAMELEN = 2;
export const MSG_IOV = 4;
export const MSG_IOVLEN = 6;
export const MSG_CONTROL = 8;
export const MSG_CONTROLLEN = 10;
export const MSG_FLAGS = 12;
export const MSG_LEN = 14;

/** struct iovec. */
export const IOVEC_BYTES = 16;
export const IOV_BASE = 0;
export const IOV_LEN = 2;

/** sockaddr_in has 16 bytes and sockaddr_in6 has 28. A slot holds either. */
export const SOCKADDR_BYTES = 32;
export const SOCKADDR_IN_BYTES = 16;
export const SOCKADDR_IN6_BYTES = 28;

/** Received control data: cmsghdr (16) + timespec (16), followed by cmsghdr (16) + drop count (4) once the socket has had drops. */
export const CONTROL_BYTES = 64;
export const TIMESTAMP_CMSG_WORD = 0;
export const DROPS_CMSG_WORD = 8;
export const CMSG_TYPE = 3;
export const CMSG_DATA = 4;
/** cmsg_level, at word 2, is checked together with cmsg_type. */
export const CMSG_LEVEL = 2;

export const AF_UNIX = 1;
export const AF_INET = 2;
export const AF_INET6 = 10;
export const SOCK_STREAM = 1;
export const SOCK_DGRAM = 2;
export const SOCK_NONBLOCK = 0o4000;
export const SOCK_CLOEXEC = 0o2000000;
export const IPPROTO_IP = 0;
/**
 * Defers the port choice to connect(), so that the full port range is available per target and TIME_WAIT does not block
 * ports for other targets.
 */
export const IP_BIND_ADDRESS_NO_PORT = 24;
export const IPPROTO_TCP = 6;
export const TCP_NODELAY = 1;
export const TCP_KEEPIDLE = 4;
export const TCP_KEEPINTVL = 5;
export const TCP_INFO = 11;
/** struct tcp_info, up to the last field in use, which Linux has had since 5.4. */
export const TCP_INFO_BYTES = 232;
export const TCPI_RTT = 17;
export const TCPI_TOTAL_RETRANS = 25;
export const TCPI_RCV_OOOPACK = 56;
export const IPPROTO_UDP = 17;
export const UDP_SEGMENT = 103;
/** cmsghdr (16) + segment size (2), without and with padding. */
export const SEGMENT_CMSG_LENGTH = 18;
export const SEGMENT_CMSG_BYTES = 24;
export const IPPROTO_IPV6 = 41;
export const IPV6_V6ONLY = 26;

export const SOL_SOCKET = 1;
export const SO_REUSEADDR = 2;
export const SO_SNDBUF = 7;
export const SO_RCVBUF = 8;
export const SO_KEEPALIVE = 9;
export const SO_SNDBUFFORCE = 32;
export const SO_RCVBUFFORCE = 33;
export const SO_TIMESTAMPNS = 35;
export const SO_RXQ_OVFL = 40;

export const MSG_PEEK = 0x2;
export const MSG_TRUNC = 0x20;
export const MSG_DONTWAIT = 0x40;
export const MSG_NOSIGNAL = 0x4000;
export const SHUT_WR = 1;

export const EPOLL_CLOEXEC = 0o2000000;
export const EPOLL_CTL_ADD = 1;
export const EPOLL_CTL_DEL = 2;
export const EPOLL_CTL_MOD = 3;
export const EPOLLIN = 1;
export const EPOLLOUT = 4;
export const EPOLLRDHUP = 0x2000;
/** Packed on x86-64 only: events (4), data (8). */
export const EPOLL_EVENT_BYTES = process.arch === 'x64' ? 12 : 16;
export const EPOLL_DATA_BYTE = process.arch === 'x64' ? 4 : 8;

export const CLOCK_REALTIME = 0;
export const CLOCK_MONOTONIC = 1;
export const TFD_CLOEXEC = 0o2000000;
