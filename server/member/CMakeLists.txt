find_package(OpenSSL REQUIRED)
find_package(absl REQUIRED)
conclave_library(member
  SOURCES runtime/active_store.cc stages/apply_stage.cc stages/checkpoint_stage.cc stages/compactor.cc data/data_folder.cc consensus/forward.cc data/founding.cc data/generation.cc
          housekeeping.cc consensus/lease_keeper.cc data/local_view.cc consensus/loop.cc consensus/loop_requests.cc member.cc member_network.cc member_requests.cc
          consensus/parked.cc consensus/reconfig.cc snapshots/restore.cc snapshots/saved_snapshot.cc snapshots/snapshot_chunk.cc snapshots/snapshot_fetch.cc data/snapshot_files.cc
          snapshots/snapshot_install.cc snapshots/snapshot_make.cc snapshots/snapshot_receive.cc snapshot_switch.cc space.cc runtime/stage_thread.cc
          runtime/waiters.cc consensus/wal_stage.cc stages/watch_stage.cc
  DEPS base api raft wal snapshot store mvcc lease watch apply metrics
  LIBS OpenSSL::Crypto absl::flat_hash_map)
conclave_test(member_test SOURCES stages/compactor_test.cc data/data_folder_test.cc consensus/forward_test.cc data/founding_test.cc
  consensus/lease_keeper_test.cc data/local_view_test.cc consensus/loop_test.cc consensus/parked_test.cc consensus/reconfig_test.cc consensus/wal_stage_test.cc DEPS member)
conclave_test(member_snapshot_test
  SOURCES snapshots/saved_snapshot_test.cc snapshots/snapshot_chunk_test.cc snapshots/snapshot_fetch_test.cc snapshots/snapshot_install_test.cc
          snapshots/snapshot_make_test.cc snapshots/snapshot_receive_test.cc
  DEPS member)
conclave_test(member_restore_test SOURCES snapshots/restore_test.cc DEPS member)
conclave_test(member_snapshot_crash_test SOURCES snapshots/snapshot_crash_test.cc DEPS member LABELS slow TIMEOUT 300)
