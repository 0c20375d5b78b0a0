#include "server/driver/host.h"

#include <utility>

#include "server/driver/disk_worker.h"

namespace kvd::driver {
namespace {

void CarryOutOnDisk(uint32_t shard, node::Effects& effects, Host& host) {
  if (!effects.appends.empty()) host.Write(std::move(effects.appends));
  if (effects.founding.bind) host.Write(*effects.founding.bind);
  if (effects.founding.store) host.Write(*std::move(effects.founding.store));
  if (effects.incarnations) host.Write(IncarnationsRecord{*std::move(effects.incarnations)});
  if (effects.outvoted) host.Write(OutvotedRecord{*std::move(effects.outvoted)});
  node::DiskJobs& jobs = effects;
  if (!IsEmpty(jobs)) host.Work(shard, std::move(jobs));
  for (node::ScanJob& job : effects.scans) host.Scan(std::move(job));
  for (node::EventsJob& job : effects.event_reads) host.Scan(std::move(job));
  for (node::CheckJob& job : effects.checks) host.Check(std::move(job));
  if (!effects.truncations.empty()) host.Write(std::move(effects.truncations));
}

}  // namespace

void CarryOut(uint32_t shard, node::Effects& effects, Host& host, Transport& transport) {
  for (const LogLine& line : effects.log) host.Log(line);
  if (effects.condemned) return host.OnCondemned(*effects.condemned);
  CarryOutOnDisk(shard, effects, host);
  for (auto& [to, message] : effects.shard_mail.by_shard) host.SendToShard(to, std::move(message));
  if (effects.links) transport.SetLinks(*std::move(effects.links));
  for (auto& hello : effects.founding.hellos) transport.SendHello(std::move(hello));
  for (auto& [id, response] : effects.founding.answers) {
    transport.AnswerHello(id, std::move(response));
  }
  if (!effects.updates.empty()) transport.SendUpdates(std::move(effects.updates));
  if (!effects.answers.empty()) transport.AnswerCalls(std::move(effects.answers));
  for (const node::StepAnswer& answer : effects.step_answers) host.OnStepAnswer(answer);
  if (!effects.frames.empty()) transport.Send(std::move(effects.frames));
  if (effects.removed) host.OnRemoved();
  if (effects.renew) host.OnRenew();
}

}  // namespace kvd::driver
