// Tells the clients of a server to use other nodes (HTTP/2 GOAWAY) while the server continues to
// serve them.
//
// gRPC's Shutdown() tells them too. But from that moment it cancels every call that arrives, and
// calls that arrived and were not taken yet. Clients that have not received the message yet would
// see CANCELLED, and could not know whether their write was applied.
#pragma once

#include <grpcpp/server.h>

namespace kvd::rpc {

// To every connection there is, once each however often it is called. A client begins nothing more
// on such a connection, which closes when what is underway on it has ended. Returns when it is on
// its way.
void SendGoaways(grpc::Server& server);

}  // namespace kvd::rpc
