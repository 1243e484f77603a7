conclave_library(apply
  SOURCES alarms.cc applier.cc compare.cc entry_command.cc execute.cc key_set.cc members.cc once.cc read_txn.cc shape.cc txn.cc view.cc
  DEPS base api auth mvcc lease once watch)
conclave_test(apply_test
  SOURCES alarms_test.cc applier_test.cc cost_test.cc entry_command_test.cc key_set_test.cc members_test.cc once_test.cc replay_test.cc shape_test.cc stored_test.cc txn_test.cc
  DEPS apply store LABELS cpu)
