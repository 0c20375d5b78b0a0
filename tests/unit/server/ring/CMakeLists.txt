kvd_test(ring_test EXCEPTIONS
  SOURCES even_choice_test.cc exact_minimum.cc moves_test.cc placement_property_test.cc
          placement_test.cc ring_test.cc zone_rule_test.cc
  DEPS kvd::ring rapidcheck_gtest)
kvd_link_first(ring_test ring)
