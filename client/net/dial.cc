#include "client/net/dial.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <deque>
#include <system_error>
#include <utility>

namespace kvd::client {
namespace {

using SteadyClock = std::chrono::steady_clock;

// How long a name may take to resolve while other endpoints wait for their turn.
constexpr Duration kResolveLimit = std::chrono::milliseconds(500);

std::string ErrnoText(int error) {
  std::string text = std::generic_category().message(error);
  text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  return text;
}

// The state of one DialFirst() call. Confined to the calling thread.
class Dialling {
 public:
  Dialling(const std::vector<DialCandidate>& candidates, Deadline deadline, Resolver& resolver)
      : resolver_(resolver), waiting_(candidates.begin(), candidates.end()), deadline_(deadline) {}

  Dialling(const Dialling&) = delete;
  Dialling& operator=(const Dialling&) = delete;

  ~Dialling() {
    for (const Attempt& attempt : attempts_) close(attempt.fd);
  }

  DialOutcome Run() {
    while (!outcome_.connected) {
      if (MayStartAnother()) {
        StartNext();
        continue;
      }
      if (attempts_.empty()) break;  // All candidates have failed.
      if (SteadyClock::now() >= deadline_) break;
      Wait();
      RedialTheSilent();
    }
    NameTheSilent();
    return std::move(outcome_);
  }

 private:
  struct Attempt {
    size_t endpoint = 0;
    machine::SocketAddress address;
    int fd = -1;
    SteadyClock::time_point began{};
    bool is_repeated = false;  // This attempt is a redial, parallel to the address's first attempt.
  };
  struct Start {
    size_t endpoint = 0;
    machine::SocketAddress address;
  };

  [[nodiscard]] bool MayStartAnother() const {
    if (addresses_.empty() && waiting_.empty()) return false;
    const auto now = SteadyClock::now();
    if (now >= deadline_) return false;
    return attempts_.empty() || now >= next_start_;
  }

  void StartNext() {
    if (addresses_.empty()) return ResolveNext();
    const Start start = addresses_.front();
    addresses_.pop_front();
    next_start_ = SteadyClock::now() + kHeadStart;
    next_redial_ = SteadyClock::now() + kRedialAfter;
    Connect(start, /*is_repeated=*/false);
  }

  // Starts a new connection to each address that has not responded, and closes the previous redial.
  // The first attempt at an address stays open, because it may merely be slow.
  void RedialTheSilent() {
    if (outcome_.connected || SteadyClock::now() < next_redial_) return;
    next_redial_ = SteadyClock::now() + kRedialAfter;
    for (const Attempt& attempt : std::exchange(attempts_, {})) {
      if (attempt.is_repeated) {
        close(attempt.fd);
        continue;
      }
      attempts_.push_back(attempt);
      Connect({attempt.endpoint, attempt.address}, /*is_repeated=*/true);
    }
  }

  void Connect(const Start& start, bool is_repeated) {
    const int fd = socket(start.address.storage.ss_family,
                          SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);  // NOLINT
    if (fd < 0) return Fail(start.endpoint, ErrnoText(errno));
    const auto* address = reinterpret_cast<const sockaddr*>(&start.address.storage);
    const int rc = connect(fd, address, start.address.length);
    if (rc == 0 || errno == EINPROGRESS) {
      attempts_.push_back({start.endpoint, start.address, fd, SteadyClock::now(), is_repeated});
      return;
    }
    Fail(start.endpoint, ErrnoText(errno));
    close(fd);
  }

  void ResolveNext() {
    const DialCandidate candidate = waiting_.front();
    waiting_.pop_front();
    const bool alone = waiting_.empty() && attempts_.empty();
    const Deadline limit =
        alone ? deadline_ : std::min(deadline_, SteadyClock::now() + kResolveLimit);
    const auto addresses = resolver_.Resolve(candidate.at, limit);
    if (!addresses.ok()) return Fail(candidate.endpoint, Message(addresses.status()));
    for (const machine::SocketAddress& address : *addresses) {
      addresses_.push_back({candidate.endpoint, address});
    }
  }

  void Wait() {
    std::vector<pollfd> fds;
    for (const Attempt& attempt : attempts_) fds.push_back({attempt.fd, POLLOUT, 0});
    const int ready = poll(fds.data(), fds.size(), PollTimeout());
    if (ready <= 0) return;

    std::vector<Attempt> undecided;
    for (size_t i = 0; i < fds.size(); ++i) {
      if (fds[i].revents == 0 || outcome_.connected) {
        undecided.push_back(attempts_[i]);
      } else {
        Decide(attempts_[i]);
      }
    }
    attempts_ = std::move(undecided);
  }

  [[nodiscard]] int PollTimeout() const {
    const bool more = !addresses_.empty() || !waiting_.empty();
    const Deadline until = std::min(deadline_, more ? next_start_ : next_redial_);
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - SteadyClock::now());
    return static_cast<int>(std::clamp<int64_t>(left.count(), 0, 60'000));
  }

  void Decide(const Attempt& attempt) {
    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(attempt.fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    close(attempt.fd);
    if (error != 0) return Fail(attempt.endpoint, ErrnoText(error));
    outcome_.connected = {attempt.endpoint, machine::GrpcTarget({attempt.address}),
                          SteadyClock::now() - attempt.began};
  }

  void Fail(size_t endpoint, std::string why) { outcome_.failures[endpoint] = std::move(why); }

  void NameTheSilent() {
    for (const Attempt& attempt : attempts_) outcome_.failures[attempt.endpoint] = "no answer";
    for (const Start& start : addresses_)
      outcome_.failures.try_emplace(start.endpoint, "no answer");
    if (outcome_.connected) {
      outcome_.failures.erase(outcome_.connected->endpoint);
      return;  // The remaining candidates were not tried.
    }
    for (const DialCandidate& candidate : waiting_) {
      outcome_.failures.try_emplace(candidate.endpoint, "not tried, out of time");
    }
  }

  Resolver& resolver_;
  std::deque<DialCandidate> waiting_;  // Endpoints whose names are not resolved yet.
  std::deque<Start> addresses_;        // Untried addresses of the current endpoint.
  std::vector<Attempt> attempts_;      // Connection attempts in progress.
  Deadline next_start_{};
  Deadline next_redial_{};
  const Deadline deadline_;
  DialOutcome outcome_;
};

}  // namespace

DialOutcome DialFirst(const std::vector<DialCandidate>& candidates, Deadline deadline,
                      Resolver& resolver) {
  return Dialling(candidates, deadline, resolver).Run();
}

}  // namespace kvd::client
