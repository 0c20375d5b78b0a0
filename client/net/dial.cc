#include "client/net/dial.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

namespace kvd::client {
namespace {

using SteadyClock = std::chrono::steady_clock;

// poll() cannot wait for a lookup, so a probe that also waits for sockets checks it this often.
constexpr Duration kLookupCheckInterval = std::chrono::milliseconds(10);

std::string ErrnoText(int error) {
  std::string text = std::generic_category().message(error);
  text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  return text;
}

bool IsSameSocketAddress(const machine::SocketAddress& a, const machine::SocketAddress& b) {
  return a.length == b.length && std::memcmp(&a.storage, &b.storage, a.length) == 0;
}

}  // namespace

TcpProbe::TcpProbe(const config::HostPort& at, std::vector<machine::SocketAddress> known,
                   Duration timeout)
    : lookup_(std::in_place, at.host, at.port),
      known_(std::move(known)),
      try_known_at_(SteadyClock::now() + kLookupPatience),
      timeout_(timeout) {}

TcpProbe::TcpProbe(const machine::SocketAddress& address, Deadline deadline)
    : untried_{address}, deadline_(deadline) {}

TcpProbe::~TcpProbe() {
  for (const Socket& attempt : attempts_) close(attempt.fd);
}

TcpProbe::State TcpProbe::Advance(Deadline until) {
  while (true) {
    if (lookup_) AwaitLookup(until);
    StartThoseThatAreDue();
    if (!attempts_.empty()) AwaitSockets(until);
    if (connected_) {
      if (lookup_) EndLookup();
      return State::kConnected;
    }
    if (!lookup_ && attempts_.empty() && untried_.empty()) return State::kFailed;
    const Deadline now = SteadyClock::now();
    if (now >= deadline_) return State::kTimedOut;
    RedialTheSilent();
    if (now >= until) return State::kPending;
  }
}

std::string TcpProbe::why() const {
  if (!attempts_.empty() || !untried_.empty()) return kNoAnswer;
  return lookup_ ? lookup_message_ : failure_;
}

void TcpProbe::AwaitLookup(Deadline until) {
  if (!known_.empty()) until = std::min(until, try_known_at_);
  if (!attempts_.empty() || !untried_.empty()) until = SteadyClock::now();
  machine::Addresses answer = lookup_->Find(until);
  if (answer.ok()) {
    found_ = *std::move(answer);
    untried_.assign(found_.begin(), found_.end());
    for (const Socket& attempt : attempts_) {
      std::erase_if(untried_,
                    [&](const auto& each) { return IsSameSocketAddress(each, attempt.address); });
    }
    return EndLookup();
  }
  // A lookup that could not be started has the same code as a slow one, but it returns early.
  const Deadline now = SteadyClock::now();
  const bool has_failed = answer.status().code() != StatusCode::kDeadlineExceeded || now < until;
  lookup_message_ = Message(answer.status());
  if (has_failed || now >= try_known_at_) {
    untried_.insert(untried_.end(), known_.begin(), known_.end());
    known_.clear();
  }
  if (!has_failed) return;
  failure_ = lookup_message_;
  EndLookup();
}

void TcpProbe::EndLookup() {
  lookup_.reset();
  const Deadline now = SteadyClock::now();
  deadline_ = timeout_ < Deadline::max() - now ? now + timeout_ : Deadline::max();
}

void TcpProbe::StartThoseThatAreDue() {
  while (!untried_.empty() && (attempts_.empty() || SteadyClock::now() >= next_start_)) {
    next_start_ = SteadyClock::now() + kHeadStart;
    next_redial_ = SteadyClock::now() + kRedialAfter;
    Connect(untried_.front(), /*is_repeated=*/false);
    untried_.pop_front();
  }
}

// Starts a new connection to each address that has not responded, and closes the previous redial.
// The first attempt at an address stays open, because it may merely be slow.
void TcpProbe::RedialTheSilent() {
  if (SteadyClock::now() < next_redial_) return;
  next_redial_ = SteadyClock::now() + kRedialAfter;
  for (const Socket& attempt : std::exchange(attempts_, {})) {
    if (attempt.is_repeated) {
      close(attempt.fd);
      continue;
    }
    attempts_.push_back(attempt);
    Connect(attempt.address, /*is_repeated=*/true);
  }
}

void TcpProbe::Connect(const machine::SocketAddress& address, bool is_repeated) {
  const int fd =
      socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);  // NOLINT
  if (fd < 0) {
    failure_ = ErrnoText(errno);
    return;
  }
  const int rc = connect(fd, reinterpret_cast<const sockaddr*>(&address.storage), address.length);
  if (rc == 0 || errno == EINPROGRESS) {
    attempts_.push_back({address, fd, SteadyClock::now(), is_repeated});
    return;
  }
  failure_ = ErrnoText(errno);
  close(fd);
}

void TcpProbe::AwaitSockets(Deadline until) {
  const Deadline now = SteadyClock::now();
  until = std::min({until, deadline_, untried_.empty() ? next_redial_ : next_start_});
  if (lookup_) until = std::min(until, now + kLookupCheckInterval);
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(std::max(until, now) - now);

  std::vector<pollfd> fds;
  for (const Socket& attempt : attempts_) fds.push_back({attempt.fd, POLLOUT, 0});
  if (poll(fds.data(), fds.size(), static_cast<int>(left.count())) <= 0) return;

  std::vector<Socket> undecided;
  for (size_t i = 0; i < fds.size(); ++i) {
    if (fds[i].revents == 0 || connected_) {
      undecided.push_back(attempts_[i]);
    } else {
      Decide(attempts_[i]);
    }
  }
  attempts_ = std::move(undecided);
}

void TcpProbe::Decide(const Socket& attempt) {
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(attempt.fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  close(attempt.fd);
  if (error != 0) {
    failure_ = ErrnoText(error);
  } else {
    connected_ = Connected{attempt.address, SteadyClock::now() - attempt.began};
  }
}

}  // namespace kvd::client
