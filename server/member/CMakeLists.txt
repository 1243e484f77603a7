find_package(OpenSSL REQUIRED)
find_package(absl REQUIRED)
conclave_library(member
  SOURCES active_store.cc apply_stage.cc checkpoint_stage.cc compactor.cc data_folder.cc forward.cc founding.cc generation.cc
          housekeeping.cc lease_keeper.cc local_view.cc loop.cc loop_requests.cc member.cc member_network.cc member_requests.cc
          parked.cc reconfig.cc restore.cc saved_snapshot.cc snapshot_chunk.cc snapshot_fetch.cc snapshot_files.cc
          snapshot_install.cc snapshot_make.cc snapshot_receive.cc snapshot_switch.cc space.cc stage_thread.cc
          waiters.cc wal_stage.cc watch_stage.cc
  DEPS base api raft wal snapshot store mvcc lease watch apply metrics
  LIBS OpenSSL::Crypto absl::flat_hash_map)
conclave_test(member_test SOURCES compactor_test.cc data_folder_test.cc forward_test.cc founding_test.cc
  lease_keeper_test.cc local_view_test.cc loop_test.cc parked_test.cc reconfig_test.cc wal_stage_test.cc DEPS member)
conclave_test(member_snapshot_test
  SOURCES saved_snapshot_test.cc snapshot_chunk_test.cc snapshot_fetch_test.cc snapshot_install_test.cc
          snapshot_make_test.cc snapshot_receive_test.cc
  DEPS member)
conclave_test(member_restore_test SOURCES restore_test.cc DEPS member)
conclave_test(member_snapshot_crash_test SOURCES snapshot_crash_test.cc DEPS member LABELS slow TIMEOUT 300)
