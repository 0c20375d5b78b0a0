kvd_test(security_test
  SOURCES access_digest_test.cc certificates_test.cc handshakes_test.cc identity_test.cc
          policy_test.cc rules_test.cc
  DEPS kvd::security kvd_test_support OpenSSL::SSL)
