// Part of conclave/asio.h: chooses between Boost.Asio and standalone Asio, and includes it as `net`.
#pragma once

#include "conclave/language.h"

#if defined(CONCLAVE_USE_BOOST_ASIO) && defined(CONCLAVE_USE_STANDALONE_ASIO)
#error "conclave/asio.h: define only one of CONCLAVE_USE_BOOST_ASIO and CONCLAVE_USE_STANDALONE_ASIO"
#elif !defined(CONCLAVE_USE_BOOST_ASIO) && !defined(CONCLAVE_USE_STANDALONE_ASIO)
#if defined(BOOST_ASIO_DETAIL_CONFIG_HPP) && !defined(ASIO_DETAIL_CONFIG_HPP)
#define CONCLAVE_USE_BOOST_ASIO
#elif defined(ASIO_DETAIL_CONFIG_HPP) && !defined(BOOST_ASIO_DETAIL_CONFIG_HPP)
#define CONCLAVE_USE_STANDALONE_ASIO
#else
#error \
    "conclave/asio.h: include exactly one Asio first, or define CONCLAVE_USE_BOOST_ASIO or CONCLAVE_USE_STANDALONE_ASIO"
#endif
#endif

// Older versions of Asio use these without including them.
#include <exception>
#include <utility>

#if defined(CONCLAVE_USE_BOOST_ASIO)
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/execution/context.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/query.hpp>
#include <boost/asio/system_executor.hpp>
#include <boost/asio/version.hpp>
#define CONCLAVE_ASIO_LIBRARY ::boost::asio
#define CONCLAVE_ASIO_ABI for_boost_asio
#define CONCLAVE_ASIO_HAS_CANCELLATION (BOOST_ASIO_VERSION >= 101900)
#define CONCLAVE_ASIO_HAS_CANCEL_AFTER (BOOST_ASIO_VERSION >= 103100)
#if CONCLAVE_ASIO_HAS_CANCELLATION
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/associator.hpp>
#endif
#if CONCLAVE_ASIO_HAS_CANCEL_AFTER
#include <boost/asio/any_completion_executor.hpp>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/basic_waitable_timer.hpp>
#include <boost/asio/cancel_after.hpp>
#include <boost/asio/cancel_at.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/thread_pool.hpp>
#endif
#elif defined(CONCLAVE_USE_STANDALONE_ASIO)
#include <asio/associated_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/execution/context.hpp>
#include <asio/execution_context.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <asio/query.hpp>
#include <asio/system_executor.hpp>
#include <asio/version.hpp>
#define CONCLAVE_ASIO_LIBRARY ::asio
#define CONCLAVE_ASIO_ABI for_standalone_asio
#define CONCLAVE_ASIO_HAS_CANCELLATION (ASIO_VERSION >= 101900)
#define CONCLAVE_ASIO_HAS_CANCEL_AFTER (ASIO_VERSION >= 103100)
#if CONCLAVE_ASIO_HAS_CANCELLATION
#include <asio/associated_cancellation_slot.hpp>
#include <asio/associator.hpp>
#endif
#if CONCLAVE_ASIO_HAS_CANCEL_AFTER
#include <asio/any_completion_executor.hpp>
#include <asio/any_io_executor.hpp>
#include <asio/basic_waitable_timer.hpp>
#include <asio/cancel_after.hpp>
#include <asio/cancel_at.hpp>
#include <asio/deferred.hpp>
#include <asio/io_context.hpp>
#include <asio/strand.hpp>
#include <asio/thread_pool.hpp>
#endif
#endif

#if defined(CONCLAVE_ASIO_LIBRARY)
// The namespace depends on the library, so that different files of one program can use different ones.
namespace conclave::inline v1::internal::asio::inline CONCLAVE_ASIO_ABI {

namespace net = CONCLAVE_ASIO_LIBRARY;

}  // namespace conclave::inline v1::internal::asio::inline CONCLAVE_ASIO_ABI
#endif
