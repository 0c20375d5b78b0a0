// The members of a LargeVariant, for the one source that instantiates them:
//
//   template class kvd::OutOfLine<kvd::node::Operation::Base>;
#pragma once

#include "common/large_variant.h"

namespace kvd {

template <typename Variant>
OutOfLine<Variant>::OutOfLine(const OutOfLine& other) = default;

template <typename Variant>
OutOfLine<Variant>::OutOfLine(OutOfLine&& other) noexcept = default;

template <typename Variant>
OutOfLine<Variant>& OutOfLine<Variant>::operator=(const OutOfLine& other) = default;

template <typename Variant>
OutOfLine<Variant>& OutOfLine<Variant>::operator=(OutOfLine&& other) noexcept = default;

template <typename Variant>
OutOfLine<Variant>::~OutOfLine() = default;

}  // namespace kvd
