// Turns the TLS flags into the TLS settings of the client and peer ports, and exports their metrics.
#pragma once

#include <memory>
#include <string>

#include "config/options.h"
#include "metrics/registry.h"
#include "tls/tls_context.h"

enum class AutoTls : uint8_t { kGenerate, kSkip };  // kSkip writes nothing, and leaves the port without a certificate

// Generates the certificate of --auto-tls.
Result<http::TlsOptions> client_tls(const config::Options& options, AutoTls auto_tls = AutoTls::kGenerate);
// Generates the certificate of --peer-auto-tls. Null if the flags mention neither peer TLS files nor a TLS peer URL.
Result<std::shared_ptr<http::Tls>> load_peer_tls(const config::Options& options, AutoTls auto_tls = AutoTls::kGenerate);

// `port` is the value of the label: "client" or "peer". Does nothing if `tls` is null.
void add_tls_metrics(metrics::Registry& registry, const std::string& port, const std::shared_ptr<http::Tls>& tls);
