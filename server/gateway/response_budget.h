// Limits the bytes of values that wait for clients to read them. A client that requests much and
// reads nothing is refused further values, so that it neither fills the node's memory nor takes the
// budget of other clients.
//
// A call gets more only while this sum fits the capacity: all bytes held, plus half of those held
// by its machine, half of those held by its connection, and twice those held by the call itself.
// One call can thus hold a quarter of the capacity, one connection half, and one machine two
// thirds, so the next client still finds space.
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

namespace kvd::gateway {

class ResponseBudget {
 private:
  using Bytes = std::atomic<uint64_t>;

 public:
  // Counts the unread bytes of one RPC. Must outlive the Shares taken for it.
  class Reader {
   public:
    // `connection` is the client's address, such as "ipv4:10.0.0.1:47". The part before the port
    // identifies the client's machine.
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

  // A part of the budget, released on destruction.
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

    // Merges `other` into this share. REQUIRES: both belong to the same Reader.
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

  explicit ResponseBudget(uint64_t capacity) : capacity_(capacity) {}

  // Changes the size of the budget. Existing shares stay valid.
  void SetCapacity(uint64_t bytes) { capacity_.store(bytes, std::memory_order_relaxed); }
  [[nodiscard]] uint64_t capacity() const { return capacity_.load(std::memory_order_relaxed); }

  [[nodiscard]] uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  // Reserves `bytes` for `reader`, or returns nullopt if they do not fit. If no bytes are reserved
  // at all, any size fits.
  [[nodiscard]] std::optional<Share> Take(Reader& reader, uint64_t bytes) {
    const uint64_t all = reader.all_.fetch_add(bytes, std::memory_order_relaxed);
    const uint64_t machine = reader.machine_.fetch_add(bytes, std::memory_order_relaxed);
    const uint64_t connection = reader.connection_.fetch_add(bytes, std::memory_order_relaxed);
    const uint64_t call = reader.call_.fetch_add(bytes, std::memory_order_relaxed);
    Share share(reader, bytes);
    const uint64_t counted = all + (machine + connection) / 2 + 2 * call + bytes;
    if (all > 0 && counted > capacity()) return std::nullopt;
    return share;
  }

 private:
  std::atomic<uint64_t> capacity_;
  Bytes bytes_ = 0;
  // The bytes held per machine or connection, indexed by a hash of its address. Addresses that
  // collide share a counter, which is rare and cheaper than exact tracking.
  using Table = std::array<Bytes, 4096>;

  static Bytes& Of(Table& table, std::string_view name) {
    return table[std::hash<std::string_view>()(name) % table.size()];
  }

  Table machines_{};
  Table connections_{};
};

}  // namespace kvd::gateway
