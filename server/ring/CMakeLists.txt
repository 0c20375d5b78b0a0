kvd_module(server/ring
  SOURCES assignment.cc even_choice.cc member_table.cc moves.cc placement.cc quotas.cc
          replica_choice.cc reroute.cc ring.cc zone_rule.cc
  DEPS kvd::common
  PRIVATE fmt::fmt)
