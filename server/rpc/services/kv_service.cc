#include "server/rpc/services/kv_service.h"

#include "server/rpc/codec/convert.h"
#include "server/rpc/services/operation_call.h"
#include "server/rpc/services/watch_call.h"

namespace kvd::rpc {
namespace {

template <typename Request, typename Response>
using KvCall = OperationCall<pb::KV, Request, Response>;

}  // namespace

void KvService::Start() {
  KvCall<pb::GetRequest, pb::GetResponse>::New({service_, service_.IndexOf("Get"), loop_},
                                               &FromProto, port_);
  KvCall<pb::ScanRequest, pb::ScanResponse>::New({service_, service_.IndexOf("Scan"), loop_},
                                                 &FromProto, port_);
  KvCall<pb::ReadPartitionRequest, pb::ReadPartitionResponse>::New(
      {service_, service_.IndexOf("ReadPartition"), loop_}, &FromProto, port_);
  KvCall<pb::PutRequest, pb::PutResponse>::New({service_, service_.IndexOf("Put"), loop_},
                                               &FromProto, port_);
  KvCall<pb::DeleteRequest, pb::DeleteResponse>::New({service_, service_.IndexOf("Delete"), loop_},
                                                     &FromProto, port_);
  KvCall<pb::IncrementRequest, pb::IncrementResponse>::New(
      {service_, service_.IndexOf("Increment"), loop_}, &FromProto, port_);
  KvCall<pb::WriteRequest, pb::WriteResponse>::New({service_, service_.IndexOf("Write"), loop_},
                                                   &FromProto, port_);
  KvCall<pb::BatchRequest, pb::BatchResponse>::New({service_, service_.IndexOf("Batch"), loop_},
                                                   &FromProto, port_);
  KvCall<pb::TransactRequest, pb::TransactResponse>::New(
      {service_, service_.IndexOf("Transact"), loop_}, &FromProto, port_);
  KvCall<pb::ReadRequest, pb::ReadResponse>::New({service_, service_.IndexOf("Read"), loop_},
                                                 &FromProto, port_);
  KvCall<pb::ReadPartsRequest, pb::ReadPartsResponse>::New(
      {service_, service_.IndexOf("ReadParts"), loop_}, &FromProto, port_);
  KvCall<pb::CutRequest, pb::CutResponse>::New({service_, service_.IndexOf("Cut"), loop_},
                                               &FromProto, port_);
  PipelineCall::New(service_, pipelines_);
  WatchCall::New({service_, loop_, port_, watches_});
}

void KvService::Stop() {
  loop_.Post([this] {
    pipelines_.stopping = true;
    for (PipelineCall* call : pipelines_.open) call->Stop();
    watches_.Stop();
  });
}

}  // namespace kvd::rpc
