// Kafka's codes for the type of a config.
#pragma once

#include <cstdint>

namespace strandlog::broker {

enum class ConfigType : int8_t {
  kBoolean = 1,
  kString = 2,
  kInt = 3,
  kLong = 5,
  kDouble = 6,
  kList = 7
};

}  // namespace strandlog::broker
