# A compiler and current libraries for any Linux, without root. systems.md has the commands.
# The programs load their libraries from the environment, so keep it where it is.
name: kvd
channels: [conda-forge]
dependencies:
  # ./deploy/demo
  - gxx >=16
  - binutils
  - cmake >=4.4
  - ninja
  - pkg-config
  - ccache
  - git
  - libgrpc >=1.83
  - libprotobuf
  - libabseil
  - openssl
  - zlib
  - rocksdb
  - gperftools
  - cli11
  - yaml-cpp
  - prometheus-cpp
  - fmt
  - libedit
  - libutf8proc
  - xxhash
  - lua 5.1.*
  - zstd
  - nlohmann_json
  # ./tests/run
  - gtest
  - rapidcheck
  - benchmark
  - libhiredis
  - libfaketime
  - python
  - grpcio
  - protobuf
  - pyyaml
