// Usage: receive HOST PORT PORTS IDLE_SECONDS GATHER_US [timestamps]
// Counts the packets that arrive on PORTS sockets. GATHER_US is a delay before each read, so that batches are fuller; 0
// reads immediately. Prints "ready" once the sockets are bound. On SIGTERM, or after IDLE_SECONDS without a packet,
// prints one line with the packet count, the CPU seconds, and the number of packets that the kernel dropped because a
// buffer was full. With `timestamps`, the kernel also returns each packet's sender and arrival time.

#include "rtp.h"
#include <linux/sock_diag.h>
#include <sys/epoll.h>

static volatile sig_atomic_t is_over;
static void on_signal(int signal) { is_over = signal; }

static uint8_t bytes[BATCH][PACKET_BYTES_MAX];
static struct iovec vectors[BATCH];
static struct mmsghdr messages[BATCH];

static struct sockaddr_in senders[BATCH];
static _Alignas(struct cmsghdr) uint8_t controls[BATCH][CMSG_SPACE(sizeof(struct timespec))];

static uint32_t drops(int fd) {
  uint32_t info[SK_MEMINFO_VARS];
  socklen_t length = sizeof info;
  return getsockopt(fd, SOL_SOCKET, SO_MEMINFO, info, &length) == 0 ? info[SK_MEMINFO_DROPS] : 0;
}

int main(int argc, char **argv) {
  die_with_parent();
  // SA_RESTART is not set, because the signal must interrupt the blocking call.
  sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_signal}, NULL);
  long port = number(argc, argv, 2), ports = number(argc, argv, 3), idle_seconds = number(argc, argv, 4), gather_us = number(argc, argv, 5);
  int has_timestamps = argc > 6;
  int poller = epoll_create1(0);
  int *sockets = calloc(ports, sizeof *sockets);
  for (long i = 0; i < ports; i++) {
    sockets[i] = udp_socket(argv[1], port + i);
    setsockopt(sockets[i], SOL_SOCKET, SO_TIMESTAMPNS, &has_timestamps, sizeof has_timestamps);
    epoll_ctl(poller, EPOLL_CTL_ADD, sockets[i], &(struct epoll_event){.events = EPOLLIN, .data.fd = sockets[i]});
  }
  for (int i = 0; i < BATCH; i++) {
    vectors[i] = (struct iovec){.iov_base = bytes[i], .iov_len = PACKET_BYTES_MAX};
    messages[i].msg_hdr = (struct msghdr){.msg_iov = &vectors[i], .msg_iovlen = 1};
    if (!has_timestamps) continue;
    // Every packet fills both fields exactly, so their lengths need no reset.
    messages[i].msg_hdr.msg_name = &senders[i];
    messages[i].msg_hdr.msg_namelen = sizeof senders[i];
    messages[i].msg_hdr.msg_control = controls[i];
    messages[i].msg_hdr.msg_controllen = sizeof controls[i];
  }
  puts("ready");
  fflush(stdout);
  long packets = 0;
  struct epoll_event ready[BATCH];
  while (!is_over) {
    int count = epoll_wait(poller, ready, BATCH, idle_seconds * 1000);
    if (count == 0) break;
    if (gather_us > 0) usleep(gather_us);
    for (int i = 0; i < count; i++) {
      int n;
      do {
        n = recvmmsg(ready[i].data.fd, messages, BATCH, MSG_DONTWAIT, NULL);
        if (n > 0) packets += n;
      } while (n == BATCH && !is_over);
    }
  }
  long dropped = 0;
  for (long i = 0; i < ports; i++) dropped += drops(sockets[i]);
  printf("{\"packets\":%ld,\"cpuSeconds\":%.6f,\"drops\":%ld}\n", packets, cpu_seconds(), dropped);
  return 0;
}
