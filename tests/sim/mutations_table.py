"""Deliberate faults for mutations.py: small textual edits, each of which breaks a promise of the server.

A row: name, what it breaks, the suites that may catch it (the first one that does is enough), and edits
(file, old text, new text); the old text is there exactly once. tests/sim/mutations.md describes them.
"""

from collections import namedtuple

Mutation = namedtuple("Mutation", "name what suites edits")

RAFT = ("raft",)  # cores alone, under server/raft/faults_test.cc; and the whole cluster
RAFT_AND_CLUSTER = ("raft", "cluster")
MEMBER = ("power", "cluster", "damage")
CLUSTER = ("cluster",)
READS = ("reads",)
RECORD = ("record",)
LINKS = ("links",)
QUORUM = ("quorum",)
FAILOVER = ("failover",)
MEMBERS = ("members", "cluster")  # with members that come and go, and so with more snapshots
STALL_RULES = "server/member/stages/stall_rules.cc"

TABLE = [
    # --- Elections
    Mutation("vote_not_persisted", "a member forgets at a crash whom it voted for", RAFT, [
        ("server/raft/ready.cc", "    handed_state_ = *ready.hard_state;\n",
         "    handed_state_ = *ready.hard_state;\n    ready.hard_state->vote = kNobody;\n"),
    ]),
    Mutation("votes_twice", "two candidates of a term get the vote", RAFT_AND_CLUSTER, [
        ("server/raft/election.cc",
         "const bool free_to_vote = vote_ == message.from || (vote_ == kNobody && leader_ == kNobody);",
         "const bool free_to_vote = leader_ == kNobody;"),
    ]),
    Mutation("votes_for_shorter_log", "a candidate without all committed entries is elected", RAFT_AND_CLUSTER, [
        ("server/raft/election.cc",
         "reply.reject = !free_to_vote || !log_.is_outdated_by(message.log_index, message.log_term);",
         "reply.reject = !free_to_vote;"),
    ]),
    Mutation("campaign_over_conf_change",
             "campaigns with a membership change between applied and committed", RAFT_AND_CLUSTER, [
        ("server/raft/election.cc", "if (log_.at(index).type == EntryType::kMembership) return false;",
         "if (log_.at(index).index == 0) return false;"),
    ]),
    Mutation("suspicion_without_majority", "one closed connection to the leader starts an election", FAILOVER, [
        ("server/raft/early_election.cc", "  support(config_.id);\n  return true;",
         "  if (may_campaign()) campaign(false);\n  return true;"),
    ]),
    Mutation("reset_fails_writes", "a broken connection fails the writes that the leader has accepted", FAILOVER, [
        ("server/member/runtime/waiters.cc", "sent->connection_lost && sent->term < applied_term_", "sent->connection_lost"),
    ]),
    # --- The log
    Mutation("answer_before_sync", "votes and acknowledgements leave before what they promise is durable",
             RAFT_AND_CLUSTER, [
        ("server/raft/ready.cc",
         "if (handed_ == log_.last_index()) ready.messages_after_sync.swap(messages_after_sync_);",
         "for (Message& message : messages_after_sync_) messages_now_.push_back(std::move(message));\n"
         "  messages_after_sync_.clear();"),
    ]),
    Mutation("leader_counts_unsynced", "the leader counts itself before its own append is durable", RAFT_AND_CLUSTER, [
        ("server/raft/replication.cc",
         "for (const uint64_t voter : membership_.voters) matches.push_back(progress_.at(voter).match);\n"
         "  const uint64_t index",
         "for (const uint64_t voter : membership_.voters) {\n"
         "    matches.push_back(voter == config_.id ? log_.last_index() : progress_.at(voter).match);\n  }\n"
         "  const uint64_t index"),
    ]),
    Mutation("commits_older_term", "an entry of an older term is committed by counting (paper, figure 8)",
             RAFT_AND_CLUSTER, [
        ("server/raft/replication.cc",
         "if (index > commit_ && log_.term_at(index) == term_) advance_commit(index);",
         "if (index > commit_) advance_commit(index);"),
    ]),
    Mutation("conflict_not_truncated", "entries that conflict with the leader's stay", RAFT_AND_CLUSTER, [
        ("server/raft/replication.cc", "if (log_.matches(entry.index, entry.term)) continue;",
         "if (entry.index <= log_.last_index()) continue;"),
    ]),
    Mutation("no_log_matching", "entries are appended behind one that does not match", RAFT_AND_CLUSTER, [
        ("server/raft/replication.cc", "if (!log_.matches(message.log_index, message.log_term)) {",
         "if (message.log_index > log_.last_index()) {"),
    ]),
    Mutation("handed_over_by_index", "a hand-over counts as durable though a conflict rewrote its entries",
             RAFT_AND_CLUSTER, [
        ("server/raft/replication.cc",
         "for (HandOver& hand_over : hand_overs_) hand_over.last_index = std::min(hand_over.last_index, index - 1);",
         ""),
    ]),
    Mutation("applied_ahead_of_sync", "a member applies what its own log does not hold durably", RAFT_AND_CLUSTER, [
        ("server/raft/ready.cc", "const uint64_t to = std::min(commit_, durable_);", "const uint64_t to = commit_;"),
        ("server/raft/node.cc", "CHECK(delivered_ <= durable_, delivered_, durable_);", ""),
    ]),
    Mutation("commit_beyond_append", "a follower takes the leader's commit index for entries it has not compared",
             RAFT_AND_CLUSTER, [
        ("server/raft/replication.cc", "advance_commit(std::min(message.commit, last_new));",
         "advance_commit(std::min(message.commit, log_.last_index()));"),
        # A leader that goes back exactly to where the logs agree never sends less than the first conflict.
        ("server/raft/replication.cc",
         "progress.next = std::max(std::min(message.log_index, agree + 1), progress.match + 1);",
         "progress.next = std::max(std::min(message.log_index, agree), progress.match + 1);"),
    ]),
    Mutation("last_term_zero", "the last term of an emptied log is 0", RAFT_AND_CLUSTER, [
        ("server/raft/log.cc", "    base_term_ = entries_.front().term;\n", "    base_term_ = 0;\n"),
    ]),
    # --- Membership
    Mutation("two_conf_changes", "two membership changes at once", RAFT_AND_CLUSTER, [
        ("server/raft/propose.cc", "if (memberships > 1 || is_membership_pending()) {", "if (memberships > 1) {"),
    ]),
    Mutation("learners_count", "an acknowledgement of a learner counts for the commit index", RAFT_AND_CLUSTER, [
        ("server/raft/replication.cc",
         "for (const uint64_t voter : membership_.voters) matches.push_back(progress_.at(voter).match);\n"
         "  const uint64_t index = majority_value(std::move(matches));",
         "for (const auto& [id, progress] : progress_) matches.push_back(progress.match);\n"
         "  std::sort(matches.begin(), matches.end());\n"
         "  matches.erase(matches.begin(), matches.end() - static_cast<long>(membership_.voters.size()));\n"
         "  const uint64_t index = majority_value(std::move(matches));"),
    ]),
    # --- Reads
    Mutation("read_without_quorum", "ReadIndex without asking whether this member still leads", RAFT_AND_CLUSTER, [
        ("server/raft/reads.cc", "      majority_value(std::move(rounds)),", "      reads_.round(),"),
    ]),
    Mutation("read_confirmed_by_minority", "a follower's own request confirms its read without a quorum", READS, [
        ("server/raft/reads.cc", "majority_value(std::move(in_term)) == 1;", "!in_term.empty();"),
    ]),
    Mutation("follower_read_before_commit", "a follower's read is confirmed before the term's first commit", RAFT_AND_CLUSTER, [
        ("server/raft/reads.cc", "if (!confirmed || !committed_in_term())", "if (!confirmed)"),
    ]),
    Mutation("read_before_first_commit", "ReadIndex before an entry of the own term is committed", RAFT_AND_CLUSTER, [
        ("server/raft/reads.cc", "if (reads_.has_arrived() && committed_in_term()) {", "if (reads_.has_arrived()) {"),
    ]),
    Mutation("read_before_applied", "a linearizable read is served before its index is applied", CLUSTER, [
        ("server/member/consensus/read_indexes.cc", "*index <= applied_index)", "applied_index != UINT64_MAX)"),
    ]),
    Mutation("read_opened_before_index", "a read's view is opened before its index is known", CLUSTER, [
        ("server/member/member_requests.cc",
         "auto later = [this, done, began",
         "auto early = std::make_shared<std::unique_ptr<mvcc::Reader>>(active_.reader());\n"
         "  auto later = [this, done, early, began"),
        ("server/member/member_requests.cc",
         "reads_->push([done, status] { done(status); })",
         "reads_->push([this, done, status, early] {\n"
         "      opened_early_ = std::move(*early);\n"
         "      done(status);\n"
         "      opened_early_.reset();\n"
         "    })"),
        ("server/member/member_of.h", "reader() override { return active_.reader(); }",
         "reader() override { return opened_early_ ? std::move(opened_early_) : active_.reader(); }\n"
         "  std::unique_ptr<mvcc::Reader> opened_early_;"),
    ]),
    Mutation("stale_compare_only_txn", "a transaction without ranges is served as a serializable read", CLUSTER, [
        ("server/apply/shape.cc", "  if (request.success().empty() && request.failure().empty()) return false;\n", ""),
    ]),
    Mutation("slice_without_deadline", "a write waits for the disk reads of a whole slice of compaction", ("slices",), [
        ("server/mvcc/compaction.cc", "    if (time_is_up && time_is_up()) break;\n", "    (void)time_is_up;\n"),
    ]),
    # --- Between members
    Mutation("appends_resent_on_timer", "entries in flight are resent after three heartbeats", LINKS, [
        ("server/raft/heartbeat.cc", "  progress->heartbeats_without_progress = 0;\n  progress->check_due = true;",
         "  progress->begin_probe();"),
    ]),
    Mutation("probe_resent_on_timer", "a probe's entries are resent with every heartbeat", LINKS, [
        ("server/raft/heartbeat.cc", "if (progress->probe_sent) progress->check_due = true;",
         "progress->probe_sent = false;"),
    ]),
    Mutation("pieces_resent_on_timer", "an overdue snapshot piece is requested again in full", LINKS, [
        ("server/member/snapshots/snapshot_fetch.cc", "kLossCheckBytes = 1;", "kLossCheckBytes = kSnapshotPieceBytesMax;"),
    ]),
    Mutation("no_backlog", "entries that do not fit in memory are lost to a member that fetches a snapshot", LINKS, [
        ("server/raft/backlog.cc", ".bytes_left = backlog_bytes_max_}", ".bytes_left = 0}"),
    ]),
    Mutation("backlog_unbounded", "the backlog of a stalled member grows without a limit", LINKS, [
        ("server/raft/backlog.cc", "    backlog_->bytes_left -= run.bytes();\n", ""),
    ]),
    Mutation("joins_by_stale_view", "a joining member trusts the local view of any one member", QUORUM, [
        ("server/member/data/local_view.cc", " || !membership.every_quorum_includes(witnesses)", ""),
    ]),
    Mutation("described_without_read", "who takes part is told from what this member has applied so far", RECORD, [
        ("server/member/member_network.cc",
         "    linearize([this, answer](const Status& status) {\n"
         "      answer(status ? describe(cluster_id(), applier_->members()) : Bytes());\n    });",
         "    answer(describe(cluster_id(), applier_->members()));"),
    ]),
    Mutation("given_up_is_proposed", "a write that waited for a leader happens although its client gave up", CLUSTER, [
        ("server/member/runtime/waiters.cc", "waiter.wanted && !waiter.wanted();", "false;"),
    ]),
    Mutation("forwarded_twice", "a forwarded proposal is proposed twice", CLUSTER, [
        ("server/member/consensus/loop_requests.cc",
         "for (Command& command : asked->proposals) proposals_forwarded_.push_back(std::move(command));",
         "for (Command& command : asked->proposals) proposals_forwarded_.insert(proposals_forwarded_.end(), 2, command);"),
    ]),
    Mutation("snapshot_without_last_entry", "a snapshot says that it contains one entry more than it has", MEMBERS, [
        ("server/member/snapshots/store_copy.cc", "TRY_ASSIGN(store::Meta meta, txn->whole_meta());",
         "TRY_ASSIGN(store::Meta meta, txn->whole_meta());\n  ++meta.applied_index;"),
    ]),
    Mutation("snapshot_without_leases", "the leases are left out of a snapshot", MEMBERS, [
        ("server/member/snapshots/store_copy.cc", "Status StoreCopy::copy_leases(snapshot::Writer& writer) {",
         "Status StoreCopy::copy_leases(snapshot::Writer& writer) {\n  leases_.clear();"),
    ]),
    Mutation("export_without_hold", "compaction deletes rows while a client reads a snapshot", ("exports",), [
        ("server/member/snapshots/snapshot_make.cc", "exports_hold_ || making_holds_", "making_holds_"),
    ]),
    Mutation("snapshot_not_synced", "a snapshot's store is put in force before it is durable", MEMBERS, [
        ("server/member/snapshots/snapshot_install.cc", "  TRY(wal->sync());\n  return disk_.sync_directory(folder);",
         "  return {};"),
        ("server/member/data/generation.cc", "  TRY(file->sync());\n  file.reset();", "  file.reset();"),
    ]),
    Mutation("log_kept_over_snapshot", "a log that ends before the snapshot, or conflicts with it, is kept", MEMBERS, [
        ("server/member/consensus/wal_stage.cc", "  batch_.snapshot = std::move(snapshot.record);\n", ""),
    ]),
    Mutation("log_kept_after_install_crash", "the old log is kept after a crash in a snapshot installation", ("cuts",), [
        ("server/member/data/generation.cc",
         "  if (!in_log && !is_base) batch.snapshot = wal::SnapshotRecord{"
         ".index = index, .term = term, .data = store.membership};\n", ""),
    ]),
    Mutation("snapshot_promises_more", "a snapshot is offered as one entry more than it has", MEMBERS, [
        ("server/member/member_network.cc", "raft::SnapshotPoint{made->at.index, made->at.term}",
         "raft::SnapshotPoint{made->at.index + 1, made->at.term}"),
    ]),
    # --- Disk
    Mutation("log_not_synced", "the log is written and not synced", MEMBER, [
        ("server/wal/wal.cc", "if (Status status = file->sync(); !status) return stop_at(std::move(status.error()));", ""),
    ]),
    Mutation("log_dropped_early", "the log forgets what the store has not got durably", MEMBER, [
        ("server/member/stages/checkpoint_stage.cc", ".store_index = mark_.applied,",
         ".store_index = mark_.applied + 40 + parts_.entries_kept,"),
    ]),
    Mutation("failed_sync_ignored", "a failed sync of the log is taken for done", MEMBER, [
        ("server/wal/wal.cc", "if (Status status = file->sync(); !status) return stop_at(std::move(status.error()));",
         "(void)file->sync();"),
    ]),
    Mutation("store_wal_trusted", "what a failed sync left in the store's -wal counts as durable after a restart",
             ("store", "members"), [
        ("server/store/store.cc", "store->distrust_wal(wal_bytes_of(scan.committed));", ""),
    ]),
    # --- Apply
    Mutation("quota_by_local_size", "apply refuses writes by the size of this member's own store", CLUSTER, [
        ("server/apply/execute.h", "  store::WriteTxn& txn;\n", "  bool is_full = false;\n  store::WriteTxn& txn;\n"),
        ("server/apply/applier.cc", "Batch batch{.txn = *txn,",
         "Batch batch{.is_full = state.parts.store.stats().size_in_use_bytes > 120'000,\n              .txn = *txn,"),
        ("server/apply/execute.cc", "if (filling && batch.alarms.no_space()) return",
         "if (filling && (batch.is_full || batch.alarms.no_space())) return"),
    ]),
    Mutation("applied_index_not_with_data", "the applied index is saved a batch late", MEMBER, [
        ("server/apply/applier.cc", "  TRY(batch.txn.set_meta(batch.meta));\n  return batch.txn.commit();\n}\n\nvoid",
         "  store::Meta meta = batch.meta;\n  meta.applied_index = parts.store.meta().applied_index;\n"
         "  TRY(batch.txn.set_meta(meta));\n  return batch.txn.commit();\n}\n\nvoid"),
    ]),
    Mutation("published_before_commit", "readers see a batch whose transaction is not committed", CLUSTER, [
        ("server/apply/applier.cc", "  TRY(batch.txn.set_meta(batch.meta));\n  return batch.txn.commit();\n}\n\nvoid",
         "  TRY(batch.txn.set_meta(batch.meta));\n"
         "  parts.mvcc.publish({.revision = batch.meta.revision,\n"
         "                      .compacted = batch.meta.compacted,\n"
         "                      .applied_index = batch.meta.applied_index,\n"
         "                      .applied_term = batch.meta.applied_term});\n"
         "  return batch.txn.commit();\n}\n\nvoid"),
    ]),
    Mutation("compare_ignored", "a transaction's compares on the value always hold", CLUSTER, [
        ("server/apply/compare.cc",
         "return kv != nullptr && holds(compare, std::string_view(kv->value) <=> operand);",
         "(void)operand;\n    return kv != nullptr;"),
    ]),
    # --- Stalls
    Mutation("stalled_store_keeps_leadership", "only a stalled log makes a leader transfer leadership", ("liveness",), [
        (STALL_RULES, "unfit_to_lead = verdict.state >= StallState::kSlow;", "unfit_to_lead = log_is_slow(sample, options);"),
    ]),
    Mutation("stalled_member_keeps_clients", "a stalled member accepts clients", ("liveness",), [
        ("server/member/stages/stall_monitor.cc", "refuses_clients_.store(refuses);", ""),
    ]),
    Mutation("background_stall_ignored", "stalls of background stages and of replication go unnoticed", ("liveness",), [
        (STALL_RULES, "kBackgroundLenience = 5;", "kBackgroundLenience = 5000;"),
    ]),
    Mutation("transfer_to_equally_slow", "leadership moves although all members are slow", ("stalls",), [
        (STALL_RULES, "  const bool outpaced =", "  verdict.pace.recent_delay_ticks = 0;\n  const bool outpaced ="),
    ]),
    Mutation("hanging_loop_trusts_peers", "a member whose Raft loop hangs compares itself with stale peer delays", ("stalls",), [
        (STALL_RULES, "loop_hangs(sample, timeout) ||", "(loop_hangs(sample, timeout) && false) ||"),
    ]),
    Mutation("slow_checkpoints_forgotten", "equally slow stores take turns at looking stalled", ("stalls",), [
        (STALL_RULES, "sample.checkpoint_standstill / 2", "sample.checkpoint_standstill * 0"),
    ]),
    Mutation("pre_vote_while_syncing", "a member helps to end the term whose vote it is still syncing", ("combined",), [
        ("server/raft/election.cc", "!is_vote_durable() || ignores_poll(message)", "ignores_poll(message)"),
    ]),
    Mutation("transfer_without_quorum", "a slow leader transfers leadership although its vote is needed", ("combined",), [
        ("server/raft/transfer.cc", "barred ? 0 : try_commit();", "0;"),
    ]),
    # --- Leases
    Mutation("revoked_in_another_term", "what was decided on leases in an earlier term counts in a later one", CLUSTER, [
        # A revocation is proposed in the term that decided it, unless the deadlines outlive their term.
        ("server/member/consensus/loop.cc", "  if (soft_.role != raft::Role::kLeader) leases_.end_term();\n", ""),
        ("server/apply/execute.cc",
         "if (request.term() != 0 && request.term() != term) return refuse(Code::kFailedPrecondition, kErrorOtherTerm);\n"
         "  auto keys", "(void)term;\n  auto keys"),
    ]),
    Mutation("keepalive_unconfirmed", "keepalives are answered without asking whether this member still leads", CLUSTER, [
        ("server/member/consensus/lease_requests.cc", "leads && confirm)", "leads && confirm && asks.empty())"),
    ]),
    Mutation("keepalive_before_revocation", "a keepalive overtakes the committed revocation of its lease", ("costly",), [
        ("server/member/consensus/lease_requests.cc", " && !revocations_.contains(ask.id)", ""),
    ]),
    Mutation("copy_of_any_version_is_small", "a copy that a write in flight may enlarge reserves no margin", ("costly",), [
        ("server/member/alarms/write_growth.cc", " || kv->version != version->version()", ""),
    ]),
    Mutation("keepalive_while_revoking", "a lease whose revocation is under way is kept alive", MEMBER, [
        ("server/member/consensus/lease_keeper.cc", "if (deadlines_.revoking(id)) {  // too late, unless the revocation fails",
         "if (deadlines_.revoking(id)) return done(info->ttl);\n  if (deadlines_.revoking(id)) {"),
    ]),
    Mutation("reset_not_awaited", "the renewal of a checkpointed lease answers before its reset is committed", MEMBER, [
        ("server/member/consensus/lease_keeper.cc", "  if (!reset) return done(info->ttl);\n",
         "  if (reset) resets_.push_back(id);\n  if (!reset || reset) return done(info->ttl);\n"),
    ]),
    Mutation("reset_hides_checkpoint", "a lease's second reset is taken for that of a later checkpoint", CLUSTER, [
        ("server/member/consensus/lease_keeper.cc", "if (reset_indexes_.try_emplace(id, 0).second) resets_",
         "reset_indexes_.try_emplace(id, 0);\n  resets_"),
        ("server/member/consensus/lease_keeper.cc",
         "    if (reset == reset_indexes_.end() || reset->second != index) continue;\n    reset_indexes_.erase(reset);\n",
         "    (void)reset;\n"),
    ]),
    Mutation("lease_shortened_by_election", "a new leader gives a lease two seconds less than it has", CLUSTER, [
        ("server/member/consensus/lease_keeper.cc", "deadlines_.rebuild(table_.list(), now);",
         "deadlines_.rebuild(table_.list(), now - std::chrono::seconds(2));"),
    ]),
    Mutation("lease_forgets_renewal", "a renewal does not move the deadline", MEMBER, [
        ("server/lease/deadlines.cc",
         "  lease.deadline = std::max(lease.deadline, deadline_after(now, seconds(lease.ttl)));\n", ""),
    ]),
    # --- Exactly-once writes
    Mutation("once_result_not_stored", "a write with a large response is applied again when it is repeated", CLUSTER, [
        ("server/apply/once.cc", "    client_->record(identity().sequence(), entry_.request_checksum(),",
         "    if (!outcome) client_->record(identity().sequence(), entry_.request_checksum(),"),
    ]),
    Mutation("once_abandon_does_not_bar", "a write is applied after the verdict that it never will be", CLUSTER, [
        ("server/apply/once.cc", "    if (result == nullptr) client_->bar(identity().sequence());\n", ""),
    ]),
    Mutation("once_list_ignored", "a write is applied after a later one that listed it as abandoned", CLUSTER, [
        ("server/once/client.cc", "if (!used && sequence >= stored_.floor())", "if (!used && sequence == 0)"),
    ]),
    Mutation("once_floor_falls", "a late request lowers its client's floor", CLUSTER, [
        ("server/once/client.cc", "if (identity.floor() > stored_.floor())",
         "if (identity.floor() != stored_.floor())"),
    ]),
    Mutation("once_rollback_keeps_results", "results of a batch that was rolled back are kept", CLUSTER, [
        ("server/apply/applier.cc", "state.clients_stale = state.clients.has_unsaved_changes();",
         "state.clients_stale = false;"),
    ]),
    Mutation("once_values_only_for_caller", "only the member with the caller stores a write's ranges", CLUSTER, [
        ("server/apply/txn.cc", "if (context.stores_values()) return context.writer.range(",
         "if (context.stores_values() && context.answer_wanted) return context.writer.range("),
    ]),
    Mutation("once_order_lost_at_start", "a restarted member evicts other clients than its peers", CLUSTER, [
        ("server/once/table.cc", "return used_index(a) < used_index(b);", "return used_index(a) > 0 && a < b;"),
    ]),
    Mutation("once_survives_forced_start", "a forced start keeps identities that are only in the log", ("once",), [
        ("server/member/data/forced_start.cc", "if (!enabled_in_store && std::ranges::none_of(",
         "if (!enabled_in_store || std::ranges::none_of("),
    ]),
    # --- The revision jump
    Mutation("no_revision_jump", "a recovered cluster uses the lost revisions again", ("jump",), [
        ("server/member/member.cc", "recovery_term == 0 || last_term > recovery_term", "recovery_term == 0 || last_term > 0"),
    ]),
    Mutation("every_leader_jumps", "each election after a recovery makes another jump", ("jump",), [
        ("server/member/member.cc", "recovery_term == 0 || last_term > recovery_term", "recovery_term == 0 || last_term == 0"),
    ]),
    # --- Watches and compaction
    Mutation("watch_joins_one_off", "a watch that caught up joins the tip one revision late", MEMBER, [
        ("server/watch/catch_up.cc", "        to_tip(watcher, cohort.next);", "        to_tip(watcher, cohort.next + 1);"),
    ]),
    Mutation("watch_resumes_one_off", "a watch whose buffer was full goes on one revision late", MEMBER, [
        ("server/watch/hand_out.cc", "to_blocked(watcher, part->first);", "to_blocked(watcher, part->first + 1);"),
    ]),
    Mutation("compaction_takes_newest", "compaction deletes the newest row below it of a key that is alive", MEMBER, [
        ("server/mvcc/key_index.cc", "if (next.revision() > compacted && !at->tombstone()) return drop;",
         "if (next.revision() > compacted + 1 && !at->tombstone()) return drop;"),
    ]),
    Mutation("row_hash_wrong", "the stored hash of a large value differs from its share of the content hash", CLUSTER, [
        ("server/mvcc/row_hashes.cc", "hash != 0 ? hash : row_hash_of(row)", "hash != 0 ? hash + 1 : row_hash_of(row)"),
    ]),
]
