find_package(OpenSSL REQUIRED)
find_package(absl REQUIRED)
conclave_library(member
  SOURCES runtime/active_store.cc stages/apply_meter.cc stages/apply_stage.cc stages/checkpoint_stage.cc stages/compactor.cc data/data_folder.cc consensus/forward.cc data/founding.cc data/generation.cc
          housekeeping.cc consensus/lease_keeper.cc data/local_view.cc consensus/loop.cc consensus/loop_requests.cc member.cc member_auth.cc member_network.cc member_requests.cc
          consensus/parked.cc consensus/reconfig.cc snapshots/restore.cc snapshots/saved_snapshot.cc snapshots/snapshot_chunk.cc snapshots/snapshot_fetch.cc data/snapshot_files.cc
          snapshots/snapshot_install.cc snapshots/snapshot_make.cc snapshots/snapshot_receive.cc snapshot_switch.cc space.cc runtime/stage_thread.cc
          runtime/waiters.cc consensus/wal_stage.cc stages/watch_stage.cc member_alarms.cc
          integrity/hash_check.cc integrity/hash_ledger.cc integrity/row_scans.cc
          backup/backup_directory.cc backup/backup_file.cc backup/backups.cc backup/other_histories.cc
          snapshots/snapshot_export.cc snapshots/store_copy.cc snapshots/restore_target.cc data/log_binding.cc
          stages/history_scan.cc stages/quota_compactor.cc data/forced_start.cc
  DEPS base api raft wal snapshot store mvcc lease watch apply metrics
  LIBS OpenSSL::Crypto absl::flat_hash_map)
file(GLOB tests CONFIGURE_DEPENDS */*_test.cc)
conclave_test(member_test PER_FILE member_ SOURCES ${tests} DEPS member LABELS cpu)
if(CONCLAVE_TESTS)
  set_tests_properties(member_snapshot_crash_test PROPERTIES COST 900 LABELS "cpu;slow")
endif()
