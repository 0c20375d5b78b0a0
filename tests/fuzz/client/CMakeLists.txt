kvd_fuzz_part(fuzz_kvctl OF client/kvctl
  SOURCES console.cc contexts.cc diagnosis.cc encoding.cc exit_code.cc failure.cc health.cc layout.cc
          outlook.cc progress.cc render_entry.cc render_jobs.cc render_plan.cc render_ring.cc
          render_status.cc render_top.cc file.cc import_record.cc ttl.cc
  DEPS fuzz_client kvd::common kvd::config fmt::fmt nlohmann_json::nlohmann_json)
kvd_fuzz(answer_fuzz SOURCES answer_fuzz.cc DEPS fuzz_kvctl fuzz_client kvd_proto kvd::common)
kvd_fuzz(text_fuzz SOURCES text_fuzz.cc DEPS fuzz_kvctl fuzz_client kvd::common)
