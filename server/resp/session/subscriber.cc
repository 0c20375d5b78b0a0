#include "server/resp/session/subscriber.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "common/bytes.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/key_names.h"
#include "server/resp/pubsub/keyspace_events.h"
#include "server/resp/session/sentinel.h"
#include "server/resp/session/session.h"

namespace kvd::resp {
namespace {

// Every message is compared with every pattern, and a pattern is slow to compile.
constexpr size_t kMaxPatternsOfNode = 10'000;
constexpr size_t kMaxPatternsAtOnce = 1000;

// A push begins with a word such as "message" or "pmessage".
Reply PushOf(TopicKind kind, std::string_view word) {
  constexpr ByTopicKind<std::string_view> kLetters = {{"", "p", "s"}};
  return Reply::Push({Reply::Bulk(std::string(kLetters[kind]).append(word))});
}

Reply Confirmation(TopicKind kind, std::string_view word, Reply name, const Client& client) {
  const auto& names = client.subscriptions.names;
  const size_t unsharded = names[TopicKind::kChannel].size() + names[TopicKind::kPattern].size();
  Reply push = PushOf(kind, word);
  push.items.push_back(std::move(name));
  push.items.push_back(
      Reply::Integer(kind == TopicKind::kShardChannel ? names[kind].size() : unsharded));
  return push;
}

size_t SubscriptionBytes(TopicKind kind, const std::string& name) {
  constexpr size_t kBytesPerChannel = 512;
  constexpr size_t kBytesPerPattern = size_t{9} << 10U;
  return (kind == TopicKind::kPattern ? kBytesPerPattern : kBytesPerChannel) + 3 * name.size();
}

security::AccessRequest AccessToChannel(std::string_view channel) {
  return {"subscribe to", RightsFor(kReads), channel};
}

security::AccessRequest AccessToChannels(const KeyRange& range) {
  return {"subscribe to", RightsFor(kReads), std::nullopt, &range};
}

// Such a subscription gets nothing that clients publish, so it needs no right and no watch.
bool IsSentinelOnly(TopicKind kind, std::string_view name, const ServerContext& context) {
  if (context.client.sentinel_port) return true;
  const Settings& settings = context.backend.settings();
  if (kind == TopicKind::kShardChannel || !IsSentinelChannel(name, settings)) return false;
  if (IsReservedChannel(name, settings)) return true;
  if (kind == TopicKind::kChannel)
    return !context.client.May(AccessToChannel(name), context.backend);
  const KeyRange range = KeyRange::OfPrefix(name.substr(0, name.find('[')));
  return !context.client.May(AccessToChannels(range), context.backend);
}

std::optional<Reply> RefuseChannelSize(std::string_view name, uint64_t longest) {
  if (name.size() <= longest) return std::nullopt;
  return Reply::Error(fmt::format("ERR the channel {} is longer than {} (limits.max_key_bytes)",
                                  Cited(name), FormatBytes(longest)));
}

// Rights change only where the prefix of a rule begins.
bool MayReadAnyOf(const WatchScope& scope, const ServerContext& context) {
  const auto may_read = [&](std::string_view key) {
    return key.starts_with(scope.key) && context.client.May(AccessToChannel(key), context.backend);
  };
  if (may_read(scope.key)) return true;
  const auto rules = context.backend.access_rules();
  return scope.is_prefix &&
         std::ranges::any_of(rules->policy().rules, may_read, &config::AuthRule::prefix);
}

// Its scope is that of the keyspace events that the client can get.
std::variant<Topic, Reply> MakeTopic(TopicKind kind, const std::string& name,
                                     const ServerContext& context) {
  Backend& backend = context.backend;
  const auto caller = context.client.CallerUnder(backend.settings());
  if (!caller) return NotAuthenticated();
  if (auto error = RefuseChannelSize(name, backend.settings().limits.max_key_bytes)) {
    return *std::move(error);
  }
  Topic topic{kind, name};
  if (IsSentinelOnly(kind, name, context)) return topic;
  security::AccessRequest access = AccessToChannel(name);
  KeyRange range;
  if (kind == TopicKind::kPattern) {
    auto pattern = Glob::Compile(name);
    if (!pattern) return PatternTooLong();
    topic.pattern = std::make_shared<const Glob>(*std::move(pattern));
    range = KeyRange::OfPrefix(topic.pattern->prefix());
    access = AccessToChannels(range);
  }
  if (AsksOnlyForMissingEvents(topic)) {
    return Reply::Error(fmt::format(
        "ERR kvd never sends an event on {}, so nothing was subscribed; subscribe to set, del, "
        "expire, persist or expired in a database from 0 to {}. Any change of a value is a set",
        Cited(name), config::kMaxRespDatabases - 1));
  }
  if (IsKeyspaceTopic(topic)) {
    const KeyspaceEvents events(backend.settings().resp.keyspace_events, backend.databases());
    topic.scope = events.ScopeOf(topic);
    if (MayReadAnyOf(topic.scope.value_or(WatchScope()), context)) return topic;
    topic.scope.reset();
  }
  if (const auto refusal = backend.Authorize(*caller, access)) return ErrorOf(*refusal);
  return topic;
}

void WarnIfWithoutEvents(const Topic& topic, const ServerContext& context) {
  const auto has = [&](std::string_view part) {
    return topic.name.find(part) != std::string::npos;
  };
  if (topic.scope || !(IsKeyspaceTopic(topic) || has("keyspace@") || has("keyevent@"))) return;
  const std::string& host = context.client.address.host;
  context.backend.Log("keyspace " + host,
                      {LogLevel::kWarn,
                       "resp",
                       "a subscription can never get a keyspace event: there are only set, del, "
                       "expire, persist and "
                       "expired, for names that begin with __key; also check resp.keyspace_events, "
                       "the database and the client's rights",
                       {{"from", host}, LogField::StoredKey("channel", topic.name)}});
}

// The scopes of the broker's watches, by the names of the topics that they serve.
using ScopesByTopic = std::map<std::string_view, WatchScope>;

// The topics are made again when the watches are ready, so that no waiting client holds patterns.
std::variant<ScopesByTopic, Reply> WatchKeysOf(TopicKind kind, std::span<const std::string> names,
                                               const ServerContext& context) {
  ScopesByTopic scopes;
  for (const std::string& name : names) {
    if (!name.starts_with(kKeyspaceStem)) continue;
    auto made = MakeTopic(kind, name, context);
    if (auto* error = std::get_if<Reply>(&made)) return std::move(*error);
    const Topic& topic = std::get<Topic>(made);
    if (topic.scope) scopes[name] = context.server.broker.Watch(*topic.scope);
  }
  return scopes;
}

std::optional<Reply> RefuseTopicCount(TopicKind kind, std::span<const std::string> names,
                                      const Audience& audience) {
  const size_t most = kind == TopicKind::kPattern ? kMaxPatternsAtOnce : Workspace::kMaxKeys;
  if (names.size() > most) {
    return Reply::Error(
        fmt::format("ERR this command may make {} subscriptions; send them in parts", most));
  }
  if (kind != TopicKind::kPattern) return std::nullopt;
  const Audience::Groups& known = audience.groups(kind);
  const auto is_new = [&](const std::string& name) { return !known.contains(name); };
  if (known.size() + std::ranges::count_if(names, is_new) <= kMaxPatternsOfNode)
    return std::nullopt;
  return Reply::Error(
      fmt::format("ERR the clients of a node may have {} different patterns; subscribe to channels",
                  kMaxPatternsOfNode));
}

// Subscribes to all or none.
Reply AddTopics(TopicKind kind, std::span<const std::string> names, const ScopesByTopic& scopes,
                const ServerContext& context) {
  Client& client = context.client;
  Audience& audience = context.server.broker.audience();
  if (!context.server.sessions.contains(client.id)) return NotAuthenticated();
  if (auto error = RefuseTopicCount(kind, names, audience)) return *std::move(error);
  std::vector<Topic> topics;
  for (const std::string& name : names) {
    auto made = MakeTopic(kind, name, context);
    if (auto* error = std::get_if<Reply>(&made)) return std::move(*error);
    topics.push_back(std::get<Topic>(std::move(made)));
  }
  Reply replies{.kind = Reply::Kind::kSeveral};
  for (Topic& topic : topics) {
    topic.scope.reset();
    if (scopes.contains(topic.name)) topic.scope = scopes.at(topic.name);
    WarnIfWithoutEvents(topic, context);
    if (client.subscriptions.names[kind].insert(topic.name).second) {
      client.subscriptions.bytes += SubscriptionBytes(kind, topic.name);
    }
    if (!IsSentinelOnly(kind, topic.name, context)) audience.Add(client.id, topic);
    replies.items.push_back(Confirmation(kind, "subscribe", Reply::Bulk(topic.name), client));
  }
  return replies;
}

void AddTopicsWhenWatched(TopicKind kind, std::span<const std::string> names,
                          const ServerContext& context, Respond respond) {
  Broker& broker = context.server.broker;
  if (auto error = RefuseTopicCount(kind, names, broker.audience()))
    return respond(*std::move(error));
  auto watched = WatchKeysOf(kind, names, context);
  if (auto* error = std::get_if<Reply>(&watched)) return respond(std::move(*error));
  std::set<WatchScope> awaited;
  for (const auto& [name, scope] : std::get<ScopesByTopic>(watched)) awaited.insert(scope);
  auto ready = [kind, names, context, scopes = std::get<ScopesByTopic>(std::move(watched)),
                respond = std::move(respond)](const std::optional<Refusal>& refusal) mutable {
    respond(refusal ? ErrorOf(*refusal) : AddTopics(kind, names, scopes, context));
  };
  broker.AwaitWatches(std::move(awaited), std::move(ready));
}

template <TopicKind kKind>
void Subscribe(const Words& words, const ServerContext& context, Respond respond) {
  const auto names = std::span(words).subspan(1);
  const auto is_of_sentinel = [&](const std::string& name) {
    return IsSentinelOnly(kKind, name, context);
  };
  if (std::ranges::all_of(names, is_of_sentinel))
    return respond(AddTopics(kKind, names, {}, context));
  if (!context.backend.cluster().is_known()) return respond(ErrorOf(ClusterIsUnknown()));
  AddTopicsWhenWatched(kKind, names, context, std::move(respond));
}

template <TopicKind kKind>
void Unsubscribe(const Words& words, const ServerContext& context, Respond respond) {
  Client& client = context.client;
  std::set<std::string>& own = client.subscriptions.names[kKind];
  Words names =
      words.size() > 1 ? Words(words.begin() + 1, words.end()) : Words(own.begin(), own.end());
  if (names.empty()) return respond(Confirmation(kKind, "unsubscribe", Reply::Null(), client));
  Reply replies{.kind = Reply::Kind::kSeveral};
  for (std::string& name : names) {
    if (own.erase(name) > 0) client.subscriptions.bytes -= SubscriptionBytes(kKind, name);
    context.server.broker.audience().Remove(client.id, kKind, name);
    replies.items.push_back(
        Confirmation(kKind, "unsubscribe", Reply::Bulk(std::move(name)), client));
  }
  respond(std::move(replies));
}

template <bool kIsSharded>
Reply PublishMessage(const Words& words, Workspace& workspace) {
  if (auto error = RefuseChannelSize(words[1], workspace.around().max_key_bytes)) {
    return *std::move(error);
  }
  workspace.Publish({words[1], words[2], kIsSharded});
  if (workspace.has_failed()) return {};
  const Audience::Matches matches = workspace.around().audience->Match({words[1], {}, kIsSharded});
  workspace.Spend(matches.work);
  size_t receivers = 0;
  for (const Audience::Group* group : matches.groups) receivers += group->clients.size();
  return Reply::Integer(receivers);
}

Reply ListChannels(const Roster::Counts& counts, const Words& words, const ServerContext& context) {
  if (words.size() > 3) return UnknownSubcommand(words);
  const auto pattern = Glob::Compile(words.size() == 3 ? words[2] : "*");
  if (!pattern) return PatternTooLong();
  Reply channels = Reply::Array();
  for (const auto& [name, subscribers] : counts) {
    if (pattern->Matches(name) && context.client.May(AccessToChannel(name), context.backend)) {
      channels.items.push_back(Reply::Bulk(std::string(name)));
    }
  }
  return channels;
}

Reply CountSubscribers(const Roster::Counts& counts, const Words& words,
                       const ServerContext& context) {
  Reply reply = Reply::Array();
  for (const std::string& name : std::span(words).subspan(2)) {
    const auto found = counts.find(name);
    const bool is_seen =
        found != counts.end() && context.client.May(AccessToChannel(name), context.backend);
    reply.items.push_back(Reply::Bulk(name));
    reply.items.push_back(Reply::Integer(is_seen ? found->second : 0));
  }
  return reply;
}

Reply CountPatterns(const Roster::Counts& counts, const Words& words,
                    const ServerContext& /*context*/) {
  return words.size() > 2 ? UnknownSubcommand(words) : Reply::Integer(counts.size());
}

// Channels that the client may not read count as having no subscribers.
void PubSub(const Words& words, const ServerContext& context, Respond respond) {
  const auto count = [&](TopicKind kind, decltype(&ListChannels) reply_to) {
    context.server.roster.Count(
        kind, [&words, context, reply_to, then = std::move(respond)](
                  const std::variant<Roster::Counts, Reply>& found) mutable {
          const auto* counts = std::get_if<Roster::Counts>(&found);
          then(counts != nullptr ? reply_to(*counts, words, context) : std::get<Reply>(found));
        });
  };
  if (Is(words[1], "channels")) return count(TopicKind::kChannel, ListChannels);
  if (Is(words[1], "shardchannels")) return count(TopicKind::kShardChannel, ListChannels);
  if (Is(words[1], "numsub")) return count(TopicKind::kChannel, CountSubscribers);
  if (Is(words[1], "shardnumsub")) return count(TopicKind::kShardChannel, CountSubscribers);
  if (Is(words[1], "numpat")) return count(TopicKind::kPattern, CountPatterns);
  respond(UnknownSubcommand(words));
}

}  // namespace

void DeliverMessage(Session& session, const Topic& topic, const Message& message,
                    Backend& backend) {
  const Client& client = session.dialogue().client();
  if (!client.subscriptions.names[topic.kind].contains(topic.name)) return;
  if (!message.is_sharded && IsReservedChannel(message.channel, backend.settings())) return;
  if (client.May(AccessToChannel(message.key.empty() ? message.channel : message.key), backend)) {
    return PushMessage(session, topic, message);
  }
  // Such a topic may cover more than its subscriber has ever had the right to.
  if (IsKeyspaceTopic(topic) && client.May({"subscribe", {}}, backend)) return;
  session.Drop("it has lost the right to read a channel that it subscribes to");
}

void PushMessage(Session& session, const Topic& topic, const Message& message) {
  if (session.unread_bytes() >= Session::kMaxUnsentBytes) {
    return session.Drop(fmt::format("it has subscribed, and leaves {} of messages unread",
                                    FormatBytes(Session::kMaxUnsentBytes)));
  }
  Reply push = PushOf(topic.kind, "message");
  if (topic.kind == TopicKind::kPattern) push.items.push_back(Reply::Bulk(topic.name));
  push.items.push_back(Reply::Bulk(message.channel));
  push.items.push_back(Reply::Bulk(message.payload));
  session.Push(push);
}

void EndSubscriptions(Client& client, Audience& audience) {
  for (const TopicKind kind : kTopicKinds) {
    for (const std::string& name : client.subscriptions.names[kind])
      audience.Remove(client.id, kind, name);
  }
  client.subscriptions = {};
}

std::span<const Command> PubSubCommands() {
  constexpr Flags kOfSubscriber = kRunsInTurn | kWhileSubscribed;
  static constexpr std::array kCommands = {
      Command{"subscribe", -2, kNoKey, kOfSubscriber | kOfSentinel,
              &Subscribe<TopicKind::kChannel>},
      Command{"psubscribe", -2, kNoKey, kOfSubscriber | kOfSentinel,
              &Subscribe<TopicKind::kPattern>},
      Command{"ssubscribe", -2, kNoKey, kOfSubscriber, &Subscribe<TopicKind::kShardChannel>},
      Command{"unsubscribe", -1, kNoKey, kOfSubscriber | kOfSentinel,
              &Unsubscribe<TopicKind::kChannel>},
      Command{"punsubscribe", -1, kNoKey, kOfSubscriber | kOfSentinel,
              &Unsubscribe<TopicKind::kPattern>},
      Command{"sunsubscribe", -1, kNoKey, kOfSubscriber, &Unsubscribe<TopicKind::kShardChannel>},
      Command{"publish", 3, kNoKey, kWrites | kPublishes, &PublishMessage<false>},
      Command{"spublish", 3, kNoKey, kWrites | kPublishes, &PublishMessage<true>},
      Command{"pubsub", -2, kNoKey, kRunsInTurn, PubSub},
  };
  return kCommands;
}

}  // namespace kvd::resp
