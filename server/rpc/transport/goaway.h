// Tells the clients of a server to use other nodes (HTTP/2 GOAWAY) while the server continues to
// serve them.
//
// gRPC's Shutdown() sends GOAWAY too, but from then on it cancels every call that is new or not yet
// accepted. Clients that have not received the GOAWAY yet would see CANCELLED, and could not know
// whether their write was applied.
#pragma once

#include <grpcpp/server.h>

namespace kvd::rpc {

// Sends GOAWAY on every open connection, at most once each. A client starts no new calls on such a
// connection, which closes when its calls have ended. Returns once the sending has started.
void SendGoaways(grpc::Server& server);

}  // namespace kvd::rpc
