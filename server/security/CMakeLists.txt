kvd_module(server/security
  SOURCES access_digest.cc certificates.cc handshakes.cc identity.cc identity_cache.cc pem.cc
          policy_change.cc policy_record.cc rules.cc tls_server.cc
  DEPS kvd::common kvd::config
  PRIVATE absl::time fmt::fmt OpenSSL::Crypto OpenSSL::SSL)
