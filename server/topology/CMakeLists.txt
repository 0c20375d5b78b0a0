kvd_module(server/topology
  SOURCES addressees.cc decision.cc desired_placement.cc explain.cc exposure.cc
          founding.cc group_change.cc hello_answer.cc incarnation_table.cc join_refusals.cc
          job_progress.cc joining.cc messages.cc plan.cc reconciler.cc reports.cc salvage.cc silence.cc
          standbys.cc topology.cc topology_record.cc variants.cc voters.cc
  DEPS kvd::common kvd::raft kvd::ring
  PRIVATE fmt::fmt)
