kvd_module(server/observability EXCEPTIONS COLD
  SOURCES http_message.cc http_server.cc line_logger.cc line_writer.cc metrics.cc metrics_page.cc
          process_metrics.cc
  DEPS kvd::common absl::synchronization prometheus-cpp::core Threads::Threads
  PRIVATE kvd::machine fmt::fmt nlohmann_json::nlohmann_json)
