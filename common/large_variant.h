// A std::variant that is copied, moved and destroyed by functions of one source file.
//
// The compiler generates these five functions of a plain std::variant anew in each translation unit
// that uses them, with one more function for each alternative. That takes seconds for variants as
// large as the node's operations and results. std::visit, std::get and the like work as usual.
//
// One source of the module that defines the type includes large_variant_members.h, and names the
// type there.
//
// Pure values.
#pragma once

#include <variant>

namespace kvd {

template <typename Variant>
class OutOfLine : public Variant {
 public:
  using Base = Variant;
  using Base::Base;
  using Base::operator=;

  OutOfLine() = default;
  OutOfLine(const OutOfLine& other);
  OutOfLine(OutOfLine&& other) noexcept;
  OutOfLine& operator=(const OutOfLine& other);
  OutOfLine& operator=(OutOfLine&& other) noexcept;
  ~OutOfLine();
};

template <typename... Alternatives>
using LargeVariant = OutOfLine<std::variant<Alternatives...>>;

}  // namespace kvd
