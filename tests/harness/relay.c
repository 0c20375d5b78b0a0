// Carries IPv4 packets between TUN devices, each after the same delay. The last byte of an address
// is the position of its device among the arguments, from 1.
//
//   relay DELAY-MICROSECONDS LINKS-FD DEVICE-FD...
//
// LINKS-FD is memory shared with the caller: a Link for each sender and receiver, in that order.

#define _GNU_SOURCE
#include <err.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { kMaxHosts = 16, kMaxPacketBytes = 9000, kMaxUnderway = 1024, kSecondNs = 1000000000 };

typedef struct {
  uint64_t is_cut;
  uint64_t dropped;
} Link;

typedef struct {
  int64_t due_ns;
  int to;
  ssize_t size;
  union {
    struct iphdr header;
    char bytes[kMaxPacketBytes];
  };
} Packet;

static int64_t delay_ns;
static int hosts;
static struct pollfd devices[kMaxHosts];
static volatile Link* links;
static Packet underway[kMaxUnderway];  // A ring. While it is full, packets wait in the devices.
static uint64_t received, delivered;

static int64_t NowNs(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * kSecondNs + now.tv_nsec;
}

static int HasRoom(void) {
  return received - delivered < kMaxUnderway;
}

static void Receive(int from) {
  Packet* packet = &underway[received % kMaxUnderway];
  packet->size = read(devices[from].fd, packet->bytes, sizeof packet->bytes);
  if (packet->size < 0) err(1, "read from host %d", from + 1);
  packet->due_ns = NowNs() + delay_ns;
  packet->to = (int)(ntohl(packet->header.daddr) & 0xff) - 1;
  if (packet->header.version != 4 || packet->to < 0 || packet->to >= hosts) return;

  volatile Link* link = &links[from * hosts + packet->to];
  if (link->is_cut) {
    ++link->dropped;
  } else {
    ++received;
  }
}

// Returns the nanoseconds until the next packet is due, or a second if none is under way.
static int64_t DeliverDue(void) {
  for (; delivered < received; ++delivered) {
    const Packet* packet = &underway[delivered % kMaxUnderway];
    const int64_t left_ns = packet->due_ns - NowNs();
    if (left_ns > 0) return left_ns;
    if (write(devices[packet->to].fd, packet->bytes, (size_t)packet->size) < 0) {
      err(1, "write to host %d", packet->to + 1);
    }
  }
  return kSecondNs;
}

static void ReceiveWithin(int64_t wait_ns) {
  const struct timespec wait = {wait_ns / kSecondNs, wait_ns % kSecondNs};
  if (ppoll(devices, HasRoom() ? (nfds_t)hosts : 0, &wait, NULL) <= 0) return;
  for (int host = 0; host < hosts && HasRoom(); ++host) {
    if (devices[host].revents != 0) Receive(host);
  }
}

int main(int count, char** words) {
  hosts = count - 3;
  if (hosts < 2 || hosts > kMaxHosts) errx(64, "needs a delay, links and 2 to 16 devices");
  delay_ns = atoll(words[1]) * 1000;
  const size_t links_bytes = sizeof(Link) * (size_t)(hosts * hosts);
  links = mmap(NULL, links_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, atoi(words[2]), 0);
  if (links == MAP_FAILED) err(1, "map the links");
  for (int host = 0; host < hosts; ++host) {
    devices[host] = (struct pollfd){.fd = atoi(words[3 + host]), .events = POLLIN};
  }
  for (;;) ReceiveWithin(DeliverDue());
}
