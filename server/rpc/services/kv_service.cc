#include "server/rpc/services/kv_service.h"

#include "server/rpc/codec/convert.h"
#include "server/rpc/services/operation_call.h"
#include "server/rpc/services/watch_call.h"

namespace kvd::rpc {
namespace {

template <typename Request, typename Response>
void StartKvCall(BytesService<pb::KV>& service, const char* method, ClientPort& port) {
  OperationCall<pb::KV, Request, Response>::New({service, service.IndexOf(method), port.loop},
                                                &FromProto, port);
}

}  // namespace

KvService::KvService(const ClientPorts& ports, gateway::WatchGateway& watches)
    : first_port_(*ports.front()), watches_(watches) {
  for (const auto& port : ports) pipelines_.push_back({.port = *port});
}

void KvService::Start() {
  for (Pipelines& pipelines : pipelines_) {
    StartUnaryCalls(pipelines.port);
    PipelineCall::New(service_, pipelines);
  }
  WatchCall::New({service_, first_port_.loop, first_port_, watches_});
}

void KvService::StartUnaryCalls(ClientPort& port) {
  StartKvCall<pb::GetRequest, pb::GetResponse>(service_, "Get", port);
  StartKvCall<pb::ScanRequest, pb::ScanResponse>(service_, "Scan", port);
  StartKvCall<pb::ReadPartitionRequest, pb::ReadPartitionResponse>(service_, "ReadPartition", port);
  StartKvCall<pb::PutRequest, pb::PutResponse>(service_, "Put", port);
  StartKvCall<pb::DeleteRequest, pb::DeleteResponse>(service_, "Delete", port);
  StartKvCall<pb::IncrementRequest, pb::IncrementResponse>(service_, "Increment", port);
  StartKvCall<pb::WriteRequest, pb::WriteResponse>(service_, "Write", port);
  StartKvCall<pb::BatchRequest, pb::BatchResponse>(service_, "Batch", port);
  StartKvCall<pb::TransactRequest, pb::TransactResponse>(service_, "Transact", port);
  StartKvCall<pb::ReadRequest, pb::ReadResponse>(service_, "Read", port);
  StartKvCall<pb::ReadPartsRequest, pb::ReadPartsResponse>(service_, "ReadParts", port);
  StartKvCall<pb::CutRequest, pb::CutResponse>(service_, "Cut", port);
  StartKvCall<pb::SnapshotRequest, pb::SnapshotResponse>(service_, "Snapshot", port);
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
