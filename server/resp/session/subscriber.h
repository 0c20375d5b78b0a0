// A client's side of publish and subscribe: its commands, its rights, and the form of its messages.
// A channel is judged like a key of its name, and a pattern like a scan. A keyspace event is judged
// by its key.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include "server/resp/pubsub/audience.h"
#include "server/resp/session/client.h"

namespace kvd::resp {

class Session;

// Sends `message` if the client still subscribes to `topic`. Drops one that has lost the right to.
void DeliverMessage(Session& session, const Topic& topic, const Message& message, Backend& backend);

// Sends `message` whatever the client's rights are. Drops a client that does not read its messages.
void PushMessage(Session& session, const Topic& topic, const Message& message);

void EndSubscriptions(Client& client, Audience& audience);

}  // namespace kvd::resp
