// Usage: webcast PORT PROCESSES CONNECTIONS MESSAGE_MS PING_MS
// A minimal-cost WebSocket server on 127.0.0.1. PROCESSES processes share the port, each with at most CONNECTIONS
// connections, and every client message is broadcast to all connections. Each connection also receives a 200-byte
// message every MESSAGE_MS and a ping every PING_MS (0 disables either), spread evenly over the interval. Prints
// "ready", and then its counters as one line of JSON per second. Client frames are assumed to arrive whole, which holds
// for a few hundred bytes on loopback.

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signal.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { PROCESSES_MAX = 64, FD_MAX = 1 << 20, EVENTS = 1024, RECORD_BYTES = 1024, HEAD_BYTES_MAX = 4096 };

/** Shared by all processes. */
struct counts { long accepted, open, lost, said, sent, unsent, pings, pongs; double broadcast_ms_max; };
static struct counts *counts;
static int pipes[PROCESSES_MAX][2];
static long processes;

static int connections[FD_MAX], index_of[FD_MAX], connection_count;
/** Number of connections, including those that have not sent their upgrade request yet. */
static long held;
static uint8_t is_open[FD_MAX];

static void die(const char *what) { perror(what); exit(1); }
static void add(long *count, long by) { __atomic_fetch_add(count, by, __ATOMIC_RELAXED); }
static double now_ms(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1e3 + t.tv_nsec / 1e6;
}

static uint32_t rotate_left(uint32_t x, int by) { return x << by | x >> (32 - by); }
/** The input must be shorter than 120 bytes. */
static void sha1(const char *text, size_t length, uint8_t out[20]) {
  uint8_t bytes[128] = {0};
  size_t blocks = length < 56 ? 1 : 2;
  memcpy(bytes, text, length);
  bytes[length] = 0x80;
  for (int i = 0; i < 4; i++) bytes[blocks * 64 - 1 - i] = (uint8_t)(length * 8 >> 8 * i);
  uint32_t h[5] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
  for (size_t block = 0; block < blocks; block++) {
    uint32_t w[80], a = h[0], b = h[1], c = h[2], d = h[3], e = h[4];
    for (int i = 0; i < 16; i++) w[i] = ntohl(*(uint32_t *)(bytes + block * 64 + i * 4));
    for (int i = 16; i < 80; i++) w[i] = rotate_left(w[i - 3] ^ w[i - 8] ^ w[i - 14] ^ w[i - 16], 1);
    for (int i = 0; i < 80; i++) {
      uint32_t f = i < 20 ? (b & c) | (~b & d) : i >= 40 && i < 60 ? (b & c) | (b & d) | (c & d) : b ^ c ^ d;
      uint32_t k = i < 20 ? 0x5a827999 : i < 40 ? 0x6ed9eba1 : i < 60 ? 0x8f1bbcdc : 0xca62c1d6;
      uint32_t next = rotate_left(a, 5) + f + e + k + w[i];
      e = d, d = c, c = rotate_left(b, 30), b = a, a = next;
    }
    h[0] += a, h[1] += b, h[2] += c, h[3] += d, h[4] += e;
  }
  for (int i = 0; i < 5; i++) *(uint32_t *)(out + i * 4) = htonl(h[i]);
}

static void base64(const uint8_t in[20], char out[29]) {
  static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  uint8_t padded[21] = {0};
  memcpy(padded, in, 20);
  for (int i = 0, o = 0; i < 21; i += 3) {
    uint32_t word = padded[i] << 16 | padded[i + 1] << 8 | padded[i + 2];
    for (int shift = 18; shift >= 0; shift -= 6) out[o++] = letters[word >> shift & 63];
  }
  out[27] = '=';
  out[28] = 0;
}

static void drop(int fd) {
  if (is_open[fd]) {
    int last = connections[--connection_count];
    connections[index_of[fd]] = last;
    index_of[last] = index_of[fd];
    add(&counts->open, -1);
  }
  is_open[fd] = 0;
  held--;
  close(fd);
}

static void send_frame(int fd, const void *frame, ssize_t length, long *count) {
  if (send(fd, frame, length, MSG_DONTWAIT | MSG_NOSIGNAL) == length) add(count, 1);
  else add(&counts->unsent, 1);
}

static size_t text_frame(uint8_t *frame, const void *text, size_t length) {
  size_t head = length < 126 ? 2 : 4;
  frame[0] = 0x81;
  frame[1] = length < 126 ? length : 126;
  if (head == 4) frame[2] = length >> 8, frame[3] = length & 255;
  memcpy(frame + head, text, length);
  return head + length;
}

/** Sends a record to all connections of this process. The other processes receive it through their pipes. */
static void broadcast(const uint8_t record[RECORD_BYTES]) {
  uint8_t frame[RECORD_BYTES + 4];
  size_t length = text_frame(frame, record + 2, record[0] << 8 | record[1]);
  double start = now_ms();
  for (int i = 0; i < connection_count; i++) send_frame(connections[i], frame, length, &counts->sent);
  double took = now_ms() - start;
  if (took > counts->broadcast_ms_max) counts->broadcast_ms_max = took;
}

static void upgrade(int fd, char *head) {
  char *key = strcasestr(head, "sec-websocket-key:"), joined[128], accept[29], response[256];
  uint8_t digest[20];
  if (key == NULL || sscanf(key + 18, " %60[^\r\n ]", joined) != 1) return drop(fd);
  strcat(joined, "258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
  sha1(joined, strlen(joined), digest);
  base64(digest, accept);
  int length = sprintf(response, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", accept);
  if (send(fd, response, length, MSG_NOSIGNAL) != length) return drop(fd);
  is_open[fd] = 1;
  index_of[fd] = connection_count;
  connections[connection_count++] = fd;
  add(&counts->open, 1);
}

static void handle_frames(int fd, uint8_t *bytes, ssize_t length) {
  for (ssize_t at = 0; at + 6 <= length;) {
    int opcode = bytes[at] & 15;
    size_t size = bytes[at + 1] & 127, head = 6;
    if (size == 126) size = bytes[at + 2] << 8 | bytes[at + 3], head = 8;
    if (at + (ssize_t)(head + size) > length || size > RECORD_BYTES - 2) return;
    uint8_t *mask = bytes + at + head - 4, *payload = bytes + at + head;
    if (opcode == 8) {
      send(fd, "\x88\x02\x03\xe8", 4, MSG_NOSIGNAL);
      return drop(fd);
    }
    if (opcode == 10) add(&counts->pongs, 1);
    if (opcode == 1) {
      uint8_t record[RECORD_BYTES] = {size >> 8, size & 255};
      for (size_t i = 0; i < size; i++) record[2 + i] = payload[i] ^ mask[i & 3];
      add(&counts->said, 1);
      for (long i = 0; i < processes; i++)
        if (write(pipes[i][1], record, sizeof record) != sizeof record) add(&counts->unsent, 1);
    }
    at += head + size;
  }
}

/** Sends `frame` round-robin to the connections that are due since the last call. At the end of a round, resets `next` to 0 and returns. */
static void spread(double *due, int *next, double period_ms, double passed_ms, const void *frame, size_t length, long *count) {
  if (period_ms <= 0) return;
  for (*due += connection_count * passed_ms / period_ms; *due >= 1 && connection_count > 0; (*due)--) {
    if (*next >= connection_count) {
      *next = 0;
      return;
    }
    send_frame(connections[(*next)++], frame, length, count);
  }
}

static void serve(int listener, int own_pipe, long connections_max, double message_ms, double ping_ms) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  int poller = epoll_create1(0);
  struct epoll_event ready[EVENTS], wanted = {.events = EPOLLIN | EPOLLEXCLUSIVE, .data.fd = listener};
  epoll_ctl(poller, EPOLL_CTL_ADD, listener, &wanted);
  wanted = (struct epoll_event){.events = EPOLLIN, .data.fd = own_pipe};
  epoll_ctl(poller, EPOLL_CTL_ADD, own_pipe, &wanted);
  uint8_t bytes[65536], message[256], record[RECORD_BYTES];
  char text[201];
  double began = now_ms(), last = began, message_due = 0, ping_due = 0;
  int message_next = 0, ping_next = 0, is_listening = 1;
  size_t message_bytes = 0;
  for (long number = 0;;) {
    int count = epoll_wait(poller, ready, EVENTS, 10);
    for (int i = 0; i < count; i++) {
      int fd = ready[i].data.fd;
      if (fd == own_pipe) {
        if (read(own_pipe, record, sizeof record) == sizeof record) broadcast(record);
      } else if (fd == listener) {
        for (int taken = 0; taken < 64 && held < connections_max; taken++) {
          int connection = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
          if (connection < 0) break;
          held++;
          setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
          add(&counts->accepted, 1);
          wanted = (struct epoll_event){.events = EPOLLIN, .data.fd = connection};
          epoll_ctl(poller, EPOLL_CTL_ADD, connection, &wanted);
        }
      } else {
        ssize_t length = recv(fd, bytes, sizeof bytes - 1, 0);
        if (length < 0 && errno == EAGAIN) continue;
        if (length <= 0) {
          add(&counts->lost, is_open[fd]);
          drop(fd);
        } else if (is_open[fd]) handle_frames(fd, bytes, length);
        else {
          bytes[length < HEAD_BYTES_MAX ? length : HEAD_BYTES_MAX] = 0;
          upgrade(fd, (char *)bytes);
        }
      }
    }
    // A full process stops listening, so that the other processes accept new connections.
    if (is_listening != (held < connections_max)) {
      is_listening = held < connections_max;
      wanted = (struct epoll_event){.events = EPOLLIN | EPOLLEXCLUSIVE, .data.fd = listener};
      epoll_ctl(poller, is_listening ? EPOLL_CTL_ADD : EPOLL_CTL_DEL, listener, &wanted);
    }
    double now = now_ms();
    // All connections get the same message in a round. Its timestamp is slightly ahead of the run's clock, because a
    // listener treats messages from before it joined as history, which is cheaper to process.
    int before = message_next;
    if (before == 0) {
      int head = snprintf(text, sizeof text, "{\"id\":\"server-%d.%ld\",\"at\":%.0f,\"body\":\"", getpid(), number, now - began);
      memset(text + head, 'x', 200 - head);
      memcpy(text + 198, "\"}", 2);
      message_bytes = text_frame(message, text, 200);
    }
    spread(&message_due, &message_next, message_ms, now - last, message, message_bytes, &counts->sent);
    if (message_next < before) number++;
    spread(&ping_due, &ping_next, ping_ms, now - last, "\x89\x04ping", 6, &counts->pings);
    last = now;
  }
}

int main(int argc, char **argv) {
  if (argc != 6) return fprintf(stderr, "webcast PORT PROCESSES CONNECTIONS MESSAGE_MS PING_MS\n"), 2;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  processes = atol(argv[2]);
  if (processes < 1 || processes > PROCESSES_MAX) return fprintf(stderr, "1 to %d processes\n", PROCESSES_MAX), 2;
  counts = mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  struct sockaddr_in local = {.sin_family = AF_INET, .sin_port = htons(atoi(argv[1])), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  if (bind(listener, (struct sockaddr *)&local, sizeof local) != 0 || listen(listener, 65535) != 0) die("bind");
  for (long i = 0; i < processes; i++)
    if (pipe2(pipes[i], O_NONBLOCK) != 0) die("pipe");
  for (long i = 0; i < processes; i++)
    if (fork() == 0) serve(listener, pipes[i][0], atol(argv[3]), atof(argv[4]), atof(argv[5]));
  puts("ready");
  for (;;) {
    fflush(stdout);
    sleep(1);
    printf("{\"accepted\":%ld,\"open\":%ld,\"lost\":%ld,\"said\":%ld,\"sent\":%ld,\"unsent\":%ld,\"pings\":%ld,\"pongs\":%ld,\"broadcastMs\":%.0f}\n", counts->accepted,
           counts->open, counts->lost, counts->said, counts->sent, counts->unsent, counts->pings, counts->pongs, counts->broadcast_ms_max);
  }
}
