#include "server/daemon/observation/observation.h"

#include <string>
#include <utility>

#include "common/release.h"
#include "server/daemon/observation/checks.h"
#include "server/observability/metrics_page.h"
#include "server/observability/process_metrics.h"

namespace kvd::daemon {

using observability::HttpRequest;
using observability::HttpResponse;
using observability::HttpServer;
using observability::MetricsPage;

StatusOr<std::unique_ptr<Observation>> Observation::Serve(const config::HostPort& at,
                                                          const Sources& sources) {
  std::unique_ptr<Observation> observation(new Observation(sources));
  const auto answer = [raw = observation.get()](const HttpRequest& request) {
    return raw->Answer(request);
  };
  KVD_ASSIGN_OR_RETURN(observation->http_,
                       HttpServer::Start({.host = at.host, .port = at.port, .handler = answer}));
  observation->address_ = {at.host, observation->http_->port()};
  return observation;
}

// Queries reach a shard by Enqueue(), so that the HTTP thread never runs the shard's code itself.
Observation::Observation(const Sources& sources)
    : sources_(sources),
      probe_(sources.runtime.shards(),
             [&runtime = sources.runtime](uint32_t shard, NodeProbe::Answer answer) {
               runtime.Enqueue(shard, [answer = std::move(answer)](node::Node& node, Instant now) {
                 answer(FactsOf(node, now));
               });
             }) {}

std::optional<NodeFacts> Observation::Facts() {
  std::optional<NodeFacts> facts = Together(probe_.Facts());
  if (facts && sources_.resp != nullptr) facts->redis_silence = sources_.resp->SinceLastTurn();
  return facts;
}

HttpResponse Observation::Answer(const HttpRequest& request) {
  const bool verbose = request.Has("verbose");
  if (request.path == "/metrics") return Metrics();
  if (request.path == "/livez") {
    return Report("live", CheckLife(Facts(), probe_.timeout()), verbose);
  }
  if (request.path == "/servez") {
    return Report("serving", CheckService(Facts(), probe_.timeout()), verbose);
  }
  if (request.path == "/readyz") {
    const auto check = request.Has("startup") ? CheckStartup : CheckReadiness;
    return Report("ready", check(Facts(), probe_.timeout()), verbose);
  }
  return {.code = 404, .body = "there are /metrics, /livez, /servez and /readyz\n"};
}

HttpResponse Observation::Metrics() {
  MetricsPage page;
  page.AddGauge("kvd_build_info", "1; the version is the label.", 1,
                {{"version", ReleaseVersion()}});
  // Read the mailbox depths before the probe, which waits until the mailboxes have drained.
  for (uint32_t i = 0; i < sources_.runtime.shards(); ++i) {
    page.AddGauge("kvd_runtime_mailbox_depth", "Events that the shard has yet to take.",
                  sources_.runtime.mailbox_depth(i), {{"shard", std::to_string(i)}});
    page.AddCounter("kvd_runtime_shard_busy_seconds_total",
                    "Time that the shard was at work: its rate is how busy it is, 1 at most.",
                    observability::Seconds(sources_.runtime.busy(i)),
                    {{"shard", std::to_string(i)}});
  }
  AddNodeMetrics(page, probe_.Facts());
  sources_.server.AddMetrics(page);
  if (sources_.resp != nullptr) sources_.resp->AddTo(page);
  sources_.storage.AddTo(page, sources_.on_disk.figures(), sources_.store.cache_figures(),
                         sources_.store.put_bytes());
  page.AddCounter("kvd_log_dropped_lines_total",
                  "Lines that were dropped from this node's log: it was not read, or could not be "
                  "written.",
                  sources_.logger.dropped());
  observability::AddProcessMetrics(page);
  return {.body = page.Text(), .content_type = std::string(MetricsPage::kContentType)};
}

}  // namespace kvd::daemon
