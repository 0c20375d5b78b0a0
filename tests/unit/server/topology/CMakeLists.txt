kvd_test(topology_test EXCEPTIONS
  SOURCES addressees_test.cc codec_test.cc convergence_test.cc decision_property_test.cc
          decision_test.cc feature_level_test.cc founding_recovery_test.cc founding_test.cc
          held_upgrade_test.cc replication_job_test.cc
          group_change_test.cc incarnation_table_test.cc joining_test.cc lost_node_test.cc
          messages_test.cc model/cluster.cc model/group.cc model/model_test.cc plan_test.cc
          reconciler_test.cc reports_test.cc salvage_test.cc silence_test.cc topology_test.cc
          standbys_test.cc voters_test.cc
  DEPS kvd::topology rapidcheck_gtest)
kvd_link_first(topology_test topology ring)
