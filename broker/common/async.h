// Async: a Task whose result may be an error.
#pragma once

#include "base/result.h"
#include "broker/common/task.h"

// TRY and ASSIGN for coroutines. The AWAIT forms name their Task first; see broker/common/task.h.
#define CO_TRY(expression)                                                                     \
  do {                                                                                         \
    if (const auto& try_result = (expression); !try_result.ok()) co_return try_result.error(); \
  } while (false)
#define CO_ASSIGN(target, ...)                              \
  auto STRANDLOG_CONCAT(assign_, __LINE__) = (__VA_ARGS__); \
  if (!STRANDLOG_CONCAT(assign_, __LINE__).ok())            \
    co_return STRANDLOG_CONCAT(assign_, __LINE__).error();  \
  target = std::move(STRANDLOG_CONCAT(assign_, __LINE__)).value()
#define AWAIT_TRY(...)                            \
  do {                                            \
    auto awaited_task = (__VA_ARGS__);            \
    const auto awaited = co_await awaited_task;   \
    if (!awaited.ok()) co_return awaited.error(); \
  } while (false)
#define AWAIT_ASSIGN(target, ...)                         \
  auto STRANDLOG_CONCAT(task_, __LINE__) = (__VA_ARGS__); \
  CO_ASSIGN(target, co_await STRANDLOG_CONCAT(task_, __LINE__))

namespace strandlog::broker {

template <class T = void>
using Async = Task<Result<T>>;

}  // namespace strandlog::broker
