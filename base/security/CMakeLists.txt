strandlog_library(security
  SOURCES
    acl.cc
    certificates.cc
    crypto.cc
    key_file.cc
    keys.cc
    private_file.cc
    scram.cc
    user.cc
  DEPS strandlog_base
  PRIVATE_DEPS OpenSSL::Crypto)
