#include "tests/unit/client/fake_kvd.h"

#include <grpcpp/server_builder.h>

#include "common/uuid.h"
#include "tests/unit/client/fake_kvd/services.h"
#include "tests/unit/client/fake_status.h"
#include "tests/unit/client/fake_store.h"

namespace kvd::client {

FakeKvd::Services::Services(Options options) : options_(std::move(options)) {
  store_ = options_.store ? options_.store : MakeStore();
  feature_level_ = options_.feature_level;
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  if (options_.goaway_after_ms > 0)
    builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_AGE_MS, options_.goaway_after_ms);
  builder.SetMaxReceiveMessageSize(5 * 1024 * 1024);
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(static_cast<v1::KV::Service*>(this));
  builder.RegisterService(static_cast<v1::Cluster::Service*>(this));
  builder.RegisterService(admin_.service());
  server_ = builder.BuildAndStart();
  address_ = "127.0.0.1:" + std::to_string(port);
}

FakeKvd::FakeKvd(Options options) : services_(std::make_unique<Services>(std::move(options))) {}
FakeKvd::~FakeKvd() = default;

const std::string& FakeKvd::address() const {
  return services_->address();
}

int FakeKvd::pings() const {
  return services_->pings_;
}

int FakeKvd::pipeline_messages() const {
  return services_->pipeline_messages_;
}

int FakeKvd::watches() const {
  return services_->watches_;
}

Uuid FakeKvd::cluster_id() const {
  return Uuid::FromBytes(Services::UuidOf(services_->options().cluster_id)).value_or(Uuid{});
}

void FakeKvd::Refuse(Refusal refusal) {
  RefuseNext(-1, std::move(refusal));
}

void FakeKvd::RefuseNext(int times, Refusal refusal) {
  services_->Script([&](Services& services) {
    services.scripted_ = ToStatus(refusal);
    services.script_left_ = times;
    // A client may ask for the ring at any time, which must not use up a refusal meant for a write.
    services.script_spares_ring_ = times > 0 && (refusal.reason == Reason::kDiskFull ||
                                                 refusal.reason == Reason::kValueTooLarge);
  });
}

void FakeKvd::LoseAnswers(int times) {
  services_->Script([&](Services& services) { services.lost_answers_ = times; });
}

void FakeKvd::SetFloor(uint64_t floor) {
  services_->Script([&](Services& services) { services.floor_ = floor; });
}

void FakeKvd::HangNext(int times) {
  services_->Script([&](Services& services) { services.hangs_left_ = times; });
}

std::vector<FakeKvd::SeenId> FakeKvd::ids() const {
  std::vector<SeenId> ids;
  services_->Script([&](Services& services) { ids = services.ids_; });
  return ids;
}

std::shared_ptr<FakeKvd::Store> FakeKvd::MakeStore() {
  return std::make_shared<Store>();
}

void FakeKvd::FailWith(int code, std::string message) {
  services_->Script([&](Services& services) {
    services.scripted_ = grpc::Status(static_cast<grpc::StatusCode>(code), message);
    services.script_left_ = -1;
  });
}

void FakeKvd::SlowDown(Duration pause) {
  services_->Script([&](Services& services) { services.pause_ = pause; });
}

void FakeKvd::HoldPings(bool hold) {
  services_->holds_pings_ = hold;
}

void FakeKvd::AnswerTogether(int operations) {
  services_->Script([&](Services& services) { services.together_ = operations; });
}

void FakeKvd::AdvanceClock(Duration time) {
  const std::lock_guard lock(services_->store().mu);
  services_->store().AdvanceClock(time);
}

void FakeKvd::ShortenPages(size_t keys) {
  services_->page_keys_ = keys;
}

void FakeKvd::AfterEachPage(std::function<void(const v1::ScanRequest&)> hook) {
  services_->Script([&](Services& services) { services.after_page_ = std::move(hook); });
}

void FakeKvd::LoseSnapshots() {
  const std::lock_guard lock(services_->store().mu);
  services_->store().snapshots.clear();
}

void FakeKvd::LoseNextSnapshots(int times) {
  const std::lock_guard lock(services_->store().mu);
  services_->store().snapshots_to_lose = times;
}

std::vector<std::string> FakeKvd::TakeSnapshotSteps() {
  const std::lock_guard lock(services_->store().mu);
  return std::exchange(services_->store().snapshot_steps, {});
}

void FakeKvd::ActAsOldRelease() {
  services_->is_old_ = true;
}

void FakeKvd::SetFeatureLevel(uint32_t level) {
  services_->feature_level_ = level;
}

void FakeKvd::SetReserving(Reserving how) {
  services_->reserving_ = how;
}

std::vector<std::string> FakeKvd::TakeSteps() {
  std::vector<std::string> steps;
  services_->Script([&](Services& services) { steps.swap(services.steps_); });
  return steps;
}

void FakeKvd::Hang() {
  services_->Script([](Services& services) { services.hangs_ = true; });
}

void FakeKvd::Resume() {
  services_->Script([](Services& services) { services.hangs_ = false; });
}

void FakeKvd::SetDown(const std::string& node) {
  services_->Script([&](Services& services) { services.down_.insert(node); });
}

void FakeKvd::SetAddress(const std::string& node, std::string address) {
  services_->Script([&](Services& services) { services.addresses_[node] = std::move(address); });
}

FakeAdmin& FakeKvd::admin() {
  return services_->admin();
}

void FakeKvd::SetWaitingFor(std::string what) {
  services_->Script([&](Services& services) { services.waiting_for_ = what; });
}

void FakeKvd::EditStatus(StatusEdit edit) {
  services_->Script([&](Services& services) { services.status_edit_ = edit; });
}

int FakeKvd::calls() const {
  int calls = 0;
  services_->Script([&](Services& services) { calls = services.calls_; });
  return calls;
}

}  // namespace kvd::client
