#include "client/kvctl/replicate/copy_claim.h"

#include <chrono>
#include <csignal>
#include <filesystem>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

#include "client/api/boot_time.h"
#include "client/kvctl/jobs/follow.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kLookAtClaimsEvery = std::chrono::seconds(1);
constexpr Duration kClaimTick = std::chrono::milliseconds(50);

// An unreachable target must not delay the end for long. The claim then lapses by itself.
constexpr Duration kReleaseClaimLimit = std::chrono::seconds(2);

// "HOST:/path/of/state.json". A name that is too long loses its middle.
std::string NameOfCopier(const std::string& state_file) {
  std::error_code error;
  const auto path = std::filesystem::weakly_canonical(state_file, error);
  std::string name = HostName() + ":" + (error ? state_file : path.string());
  constexpr size_t kMost = CopyClaim::kMaxCopierBytes;
  if (name.size() > kMost) name.erase(kMost / 2, name.size() - kMost);
  return name;
}

}  // namespace

CopyClaimKeeper::CopyClaimKeeper(CopyMonitor& monitor, const CopyState& state,
                                 const std::string& state_file)
    : monitor_(monitor),
      rules_({.prefix = state.prefix, .source = state.source, .copier = NameOfCopier(state_file)},
             state.target),
      source_{client::Admin(monitor.source().session.cluster())},
      target_{client::Admin(monitor.target().session.cluster())},
      thread_([this](const std::stop_token& stop) { Run(stop); }) {}

Result<> CopyClaimKeeper::AwaitTurn() {
  const auto may_write = [this] {
    return !is_ending_ && (is_mid_update_ || rules_.MayWrite(client::TimeSinceBoot()));
  };
  CopySide* failing = nullptr;
  while (true) {
    std::unique_lock lock(mu_);
    // The sessions learn of further nodes.
    source_.admin = client::Admin(monitor_.source().session.cluster());
    target_.admin = client::Admin(monitor_.target().session.cluster());
    if (changed_.wait_for(lock, kClaimTick, [&] { return loop_ || may_write(); })) {
      if (loop_ && !is_mid_update_) return *loop_;
      break;
    }
    const bool is_of_source = source_.error.has_value();
    const std::optional<client::Error> error = is_of_source ? source_.error : target_.error;
    lock.unlock();
    CopySide* const side = is_of_source ? &monitor_.source() : &monitor_.target();
    if (error && failing != nullptr && failing != side) failing->outage.OnAnswer();
    if (error) failing = side;
    KVD_RETURN_IF_ERROR(error ? monitor_.RetrierOf(*side).PauseAfter(*error) : monitor_.Tick());
  }
  if (failing != nullptr) failing->outage.OnAnswer();
  return Ok();
}

void CopyClaimKeeper::SetMidUpdate(bool is_mid_update) {
  const std::lock_guard lock(mu_);
  is_mid_update_ = is_mid_update;
  // A copy that is behind begins its next update at once, and must not delay its end that way.
  is_ending_ |= !is_mid_update && is_interrupted_;
  changed_.notify_all();
}

// A signal handler can make no calls, so this thread ends the process in its place.
void CopyClaimKeeper::Run(const std::stop_token& stop) {
  {
    const std::jthread keeper([this](const std::stop_token& end) { Keep(end); });
    std::unique_lock lock(mu_);
    while (!stop.stop_requested() && !interruption_->asked()) {
      (void)changed_.wait_for(lock, stop, kClaimTick, [] { return false; });
    }
    is_interrupted_ = true;
    (void)changed_.wait_for(lock, stop, kFinishUpdateWithin, [this] { return !is_mid_update_; });
    is_ending_ = true;
  }
  Release();
  const int signal = interruption_->signal();
  interruption_.reset();
  if (signal != 0) (void)std::raise(signal);
}

void CopyClaimKeeper::Keep(const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    Look(stop);
    std::unique_lock lock(mu_);
    changed_.notify_all();
    if (loop_ || stop.stop_requested()) return;
    if (rules_.IsRenewalDue(client::TimeSinceBoot())) {
      lock.unlock();
      Renew(stop);
      lock.lock();
      const bool awaits_look = !rules_.MayWrite(client::TimeSinceBoot());
      if (awaits_look && !source_.error && !target_.error) continue;
    }
    (void)changed_.wait_for(lock, stop, kLookAtClaimsEvery, [] { return false; });
  }
}

void CopyClaimKeeper::Look(const std::stop_token& stop) {
  const auto claims =
      Ask<std::vector<CopyClaim>>(source_, [&](const client::Admin& admin, const CopyClaim& own) {
        return admin.ListCopyClaims(own.prefix, {.timeout = kPollLimit, .stop = stop});
      });
  if (!claims) return;
  const std::lock_guard lock(mu_);
  const Result<> looked = rules_.OnLooked(*claims, client::TimeSinceBoot());
  if (!looked.ok()) loop_ = looked.status();
}

void CopyClaimKeeper::Renew(const std::stop_token& stop) {
  const Duration sent_at = client::TimeSinceBoot();
  const auto renewed =
      Ask<std::monostate>(target_, [&](const client::Admin& admin, const CopyClaim& own) {
        may_be_claimed_ = true;
        return admin.ClaimCopy(own, {.timeout = kPollLimit, .stop = stop});
      });
  if (!renewed) return;
  const std::lock_guard lock(mu_);
  rules_.OnRenewed(sent_at, client::TimeSinceBoot());
}

void CopyClaimKeeper::Release() {
  if (!may_be_claimed_) return;
  (void)Ask<std::monostate>(target_, [](const client::Admin& admin, const CopyClaim& own) {
    return admin.ReleaseCopy(own, {.timeout = kReleaseClaimLimit});
  });
}

template <typename Answer, typename Call>
std::optional<Answer> CopyClaimKeeper::Ask(Side& side, const Call& call) {
  std::unique_lock lock(mu_);
  const client::Admin admin = side.admin;
  const CopyClaim own = rules_.claim();
  lock.unlock();
  client::Result<Answer> answer = call(admin, own);
  lock.lock();
  side.error.reset();
  if (answer.ok()) return *std::move(answer);
  side.error = answer.error();
  return std::nullopt;
}

}  // namespace kvd::kvctl
