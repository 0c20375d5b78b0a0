kvd_fuzz_part(fuzz_formats OF client/formats
  SOURCES cursor.cc encoding.cc env_records.cc gzip.cc import_input.cc json.cc json_records.cc
          record.cc table.cc table_records.cc unicode.cc words.cc
  DEPS kvd::common absl::any_invocable absl::strings fmt::fmt PkgConfig::ZLIB)
kvd_fuzz_part(fuzz_kvctl OF client/kvctl
  SOURCES console.cc contexts.cc crowding.cc diagnosis.cc escape.cc exit_code.cc failure.cc health.cc
          interrupt.cc layout.cc outlook.cc progress.cc render_entry.cc render_jobs.cc render_plan.cc
          render_ring.cc render_status.cc render_top.cc ttl.cc
  DEPS fuzz_client fuzz_formats kvd::common kvd::config kvd::files fmt::fmt
       nlohmann_json::nlohmann_json)
kvd_fuzz(answer_fuzz SOURCES answer_fuzz.cc DEPS fuzz_kvctl fuzz_client kvd_proto kvd::common)
kvd_fuzz(import_fuzz SOURCES import_fuzz.cc DEPS fuzz_formats nlohmann_json::nlohmann_json)
kvd_fuzz(text_fuzz SOURCES text_fuzz.cc DEPS fuzz_kvctl fuzz_client kvd::common)
kvd_fuzz(words_fuzz SOURCES words_fuzz.cc DEPS fuzz_formats)
