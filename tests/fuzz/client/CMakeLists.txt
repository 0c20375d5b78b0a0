kvd_fuzz(answer_fuzz SOURCES answer_fuzz.cc DEPS kvd::kvctl kvd::client kvd_proto kvd::common)
kvd_fuzz(import_fuzz SOURCES import_fuzz.cc DEPS kvd::formats nlohmann_json::nlohmann_json)
kvd_fuzz(text_fuzz SOURCES text_fuzz.cc DEPS kvd::kvctl kvd::client kvd::common)
kvd_fuzz(words_fuzz SOURCES words_fuzz.cc DEPS kvd::formats)
