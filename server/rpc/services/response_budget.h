// Counts the bytes of values that wait for clients to read them, and decides who may add more. A
// client that requests much and reads nothing is refused further values, so that it neither fills
// the node's memory nor takes the room of others.
//
// A byte counts by half again for the machine that is to read it, by half for the connection, and
// twice for the call. A call that reads nothing thus gets a quarter of the room if it is alone, all
// calls of a connection half, all connections of a machine two thirds, and the next one still finds
// some.
//
// Threading: thread-safe, without a lock.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

namespace kvd::rpc {

class ResponseBudget {
 private:
  using Bytes = std::atomic<uint64_t>;

 public:
  // One call, whose client is to read values. Must outlive the shares that it has.
  class Reader {
   public:
    // `connection`: a text that differs between connections, and up to its last colon between
    // machines, like "ipv4:10.0.0.1:4711".
    Reader(ResponseBudget& budget, std::string_view connection)
        : all_(budget.bytes_),
          machine_(Of(budget.machines_, connection.substr(0, connection.rfind(':')))),
          connection_(Of(budget.connections_, connection)) {}

   private:
    friend class ResponseBudget;

    Bytes& all_;
    Bytes& machine_;
    Bytes& connection_;
    Bytes call_ = 0;
  };

  // A part of the room, given back when it is destroyed.
  class Share {
   public:
    Share() = default;
    Share(Share&& other) noexcept
        : of_(other.of_), bytes_(std::exchange(other.bytes_, uint64_t{0})) {}
    Share& operator=(Share&& other) noexcept {
      std::swap(of_, other.of_);
      std::swap(bytes_, other.bytes_);
      other.GiveBack();
      return *this;
    }
    ~Share() { GiveBack(); }

    // Takes over another one of the same reader.
    void Add(Share other) {
      if (other.bytes_ > 0) of_ = other.of_;
      bytes_ += std::exchange(other.bytes_, uint64_t{0});
    }

    [[nodiscard]] uint64_t bytes() const { return bytes_; }

   private:
    friend class ResponseBudget;
    Share(Reader& of, uint64_t bytes) : of_(&of), bytes_(bytes) {}

    void GiveBack() {
      if (bytes_ == 0) return;
      for (Bytes* each : {&of_->all_, &of_->machine_, &of_->connection_, &of_->call_}) {
        each->fetch_sub(bytes_, std::memory_order_relaxed);
      }
      bytes_ = 0;
    }

    Reader* of_ = nullptr;
    uint64_t bytes_ = 0;
  };

  explicit ResponseBudget(uint64_t room) : room_(room) {}

  // What holds shares keeps them.
  void SetRoom(uint64_t bytes) { room_.store(bytes, std::memory_order_relaxed); }
  [[nodiscard]] uint64_t room() const { return room_.load(std::memory_order_relaxed); }

  [[nodiscard]] uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  // nullopt: there is no room for so many bytes. One value is let in, however large.
  [[nodiscard]] std::optional<Share> Take(Reader& reader, uint64_t bytes) {
    const uint64_t all = reader.all_.fetch_add(bytes, std::memory_order_relaxed);
    const uint64_t machine = reader.machine_.fetch_add(bytes, std::memory_order_relaxed);
    const uint64_t connection = reader.connection_.fetch_add(bytes, std::memory_order_relaxed);
    const uint64_t call = reader.call_.fetch_add(bytes, std::memory_order_relaxed);
    Share share(reader, bytes);
    const uint64_t counted = all + (machine + connection) / 2 + 2 * call + bytes;
    if (all > 0 && counted > room()) return std::nullopt;
    return share;
  }

 private:
  std::atomic<uint64_t> room_;
  Bytes bytes_ = 0;
  // By a hash: what two of thousands have in common costs less than to know each of them.
  using Table = std::array<Bytes, 4096>;

  static Bytes& Of(Table& table, std::string_view name) {
    return table[std::hash<std::string_view>()(name) % table.size()];
  }

  Table machines_{};
  Table connections_{};
};

}  // namespace kvd::rpc
