kvd_fuzz_part(fuzz_formats OF client/formats
  SOURCES cursor.cc encoding.cc env_records.cc gzip.cc import_input.cc json.cc json_records.cc
          record.cc table.cc table_records.cc unicode.cc words.cc
  DEPS kvd::common absl::any_invocable absl::strings fmt::fmt PkgConfig::ZLIB)
kvd_fuzz_part(fuzz_kvctl OF client/kvctl
  SOURCES cli/contexts.cc cli/exit_code.cc cli/failure.cc cli/render_entry.cc cli/ttl.cc
          jobs/progress.cc jobs/render_jobs.cc jobs/render_plan.cc
          health/absence.cc health/advice.cc health/crowding.cc
          health/explanation.cc health/health.cc health/link_faults.cc health/node_checks.cc
          health/node_texts.cc health/outlook.cc health/ownership.cc
          health/placement_checks.cc health/preference.cc health/reach_checks.cc
          health/service_hints.cc health/settings_checks.cc health/survey.cc health/time_checks.cc
          status/cluster_activity.cc
          status/render_ring.cc status/render_status.cc status/render_top.cc
          term/console.cc term/escape.cc term/interrupt.cc term/layout.cc
  DEPS fuzz_client fuzz_formats kvd::common kvd::config kvd::files absl::time fmt::fmt
       nlohmann_json::nlohmann_json)
kvd_fuzz(answer_fuzz SOURCES answer_fuzz.cc DEPS fuzz_kvctl fuzz_client kvd_proto kvd::common)
kvd_fuzz(import_fuzz SOURCES import_fuzz.cc DEPS fuzz_formats nlohmann_json::nlohmann_json)
kvd_fuzz(text_fuzz SOURCES text_fuzz.cc DEPS fuzz_kvctl fuzz_client kvd::common)
kvd_fuzz(words_fuzz SOURCES words_fuzz.cc DEPS fuzz_formats)
