#include "server/rpc/services/kv_service.h"

#include "server/rpc/codec/convert.h"
#include "server/rpc/services/operation_call.h"
#include "server/rpc/services/watch_call.h"

namespace kvd::rpc {

KvService::KvService(const ClientPorts& ports, gateway::WatchGateway& watches)
    : first_port_(*ports.front()), watches_(watches) {
  for (const auto& port : ports) pipelines_.push_back({.port = *port});
}

void KvService::Start() {
  for (Pipelines& pipelines : pipelines_) {
    StartUnaryCalls(pipelines.port);
    PipelineCall::New(service_, pipelines);
  }
  WatchCall::New({service_, first_port_, watches_});
}

void KvService::StartUnaryCalls(ClientPort& port) {
  ServeOperation<pb::GetRequest, pb::GetResponse>(service_, "Get", port);
  ServeOperation<pb::ScanRequest, pb::ScanResponse>(service_, "Scan", port);
  ServeOperation<pb::ReadPartitionRequest, pb::ReadPartitionResponse>(service_, "ReadPartition",
                                                                      port);
  ServeOperation<pb::PutRequest, pb::PutResponse>(service_, "Put", port);
  ServeOperation<pb::DeleteRequest, pb::DeleteResponse>(service_, "Delete", port);
  ServeOperation<pb::IncrementRequest, pb::IncrementResponse>(service_, "Increment", port);
  ServeOperation<pb::WriteRequest, pb::WriteResponse>(service_, "Write", port);
  ServeOperation<pb::BatchRequest, pb::BatchResponse>(service_, "Batch", port);
  ServeOperation<pb::TransactRequest, pb::TransactResponse>(service_, "Transact", port);
  ServeOperation<pb::ReadRequest, pb::ReadResponse>(service_, "Read", port);
  ServeOperation<pb::ReadPartsRequest, pb::ReadPartsResponse>(service_, "ReadParts", port);
  ServeOperation<pb::ReadEventsRequest, pb::ReadEventsResponse>(service_, "ReadEvents", port);
  ServeOperation<pb::TrimEventsRequest, pb::TrimEventsResponse>(service_, "TrimEvents", port);
  ServeOperation<pb::CutRequest, pb::CutResponse>(service_, "Cut", port);
  ServeOperation<pb::SnapshotRequest, pb::SnapshotResponse>(service_, "Snapshot", port);
}

void KvService::Stop() {
  for (Pipelines& pipelines : pipelines_) {
    pipelines.port.loop.Post([&pipelines] {
      pipelines.stopping = true;
      for (PipelineCall* call : pipelines.open) call->Stop();
    });
  }
  first_port_.loop.Post([this] { watches_.Stop(); });
}

}  // namespace kvd::rpc
