#include "server/resp/session/server_state.h"

#include "server/resp/session/session.h"
#include "server/resp/session/subscriber.h"

namespace kvd::resp {
namespace {

Broker::Subscribers SubscribersOf(ServerState* server) {
  const auto deliver = [server](uint64_t client, const Topic& topic, const Message& message) {
    Session* session = server->FindSession(client);
    if (session != nullptr) DeliverMessage(*session, topic, message, server->backend);
  };
  const auto drop = [server](uint64_t client, const std::string& why) {
    if (Session* session = server->FindSession(client)) session->Drop(why);
  };
  return {deliver, drop};
}

}  // namespace

ServerState::ServerState(Backend& with) : backend(with), broker(with, SubscribersOf(this)) {}

Session* ServerState::FindSession(uint64_t client) const {
  const auto found = sessions.find(client);
  return found != sessions.end() ? found->second : nullptr;
}

}  // namespace kvd::resp
