"""Deliberate faults of the SDK for ../mutations.py, in the form of ../mutations_table.py. Each edits one source file."""

from mutations_table import Mutation

SDK = ("sdk",)
FALLBACK = ("sdk_fallback",)
SCENARIOS = ("sdk_scenarios",)
PICKS = ("sdk_picks",)
SRC = "sdk/cpp/src/"

TABLE = [
    # --- Locks
    Mutation("cleanup_deletes_any_key", "the late cleanup of a failed acquisition deletes the session's next key", FALLBACK, [
        (SRC + "lock/removal.cc", "    if (key.created == 0) {", "    if (key.created < 0) {"),
        (SRC + "lock/removal.cc", "  txn.when(compare::create_revision(key.key) == key.created).then(op::del(key.key));",
         "  if (key.created != 0) txn.when(compare::create_revision(key.key) == key.created);\n  txn.then(op::del(key.key));"),
    ]),
    Mutation("hold_adopts_any_key", "an acquisition takes over the key of an earlier one", FALLBACK, [
        (SRC + "lock/hold.cc", "  return unanswered_ && found.value == value_ && found.version == 1 &&\n",
         "  return found.version > 0 ||\n"),
    ]),
    Mutation("late_key_stays", "a key that a late request has created again is never deleted", FALLBACK, [
        (SRC + "lock/key_audit.cc", "bool KeyAudit::was_released(const KeyValue& kv) {\n",
         "bool KeyAudit::was_released(const KeyValue& kv) {\n  if (kv.version > 0) return false;\n"),
    ]),
    Mutation("final_commit_without_witness", "commit_and_unlock takes another client's deletion for its own", FALLBACK, [
        (SRC + "fallback/marked_writer.cc",
         "    if (!always_puts(branch)) return op::put(marker_key(first_.key), \"\", {.lease = session_->lease()});\n",
         "    (void)branch;\n"),
    ]),
    Mutation("deletion_search_ignores_gap", "a commit waits out its timeout if a compaction hides its outcome", FALLBACK, [
        (SRC + "fallback/receipts.cc", "    if (batch && wanted && !wanted(*batch)) {",
         "    if (batch && (wanted ? !wanted(*batch) : batch->gap && !options.puts)) {"),
        (SRC + "fallback/receipts.cc", "++silent_searches == kSilentSearchesMax",
         "options.puts && ++silent_searches == kSilentSearchesMax"),
    ]),
    Mutation("witness_takes_a_permit", "try_acquire counts a commit's witness as a holder", FALLBACK, [
        (SRC + "lock/permit_waiter.cc", " - std::ranges::count_if((*all)->kvs, is_marker_key)", ""),
    ]),
    Mutation("commit_after_key_is_gone", "a commit takes the previous commit's write for its own", SCENARIOS, [
        (SRC + "fallback/marked_writer.cc", "    if (gone_) co_return fail(key_gone_);\n", ""),
    ]),
    Mutation("lost_fires_in_sequence", "a blocked lost() callback of one lock delays those of its session's others", SCENARIOS, [
        (SRC + "lock/ownership.cc", "  session_->core().firing().fire(lost_);\n  end();", "  lost_.request_stop();\n  end();"),
    ]),
    Mutation("session_shares_its_token", "a blocked callback on Session::lost() delays the locks' lost()", SDK, [
        (SRC + "session/session.cc", "impl_->session()->lost_for_application()", "impl_->session()->lost()"),
    ]),
    Mutation("fence_ignores_older_keys", "a holder that a restore has made a waiter commits", SCENARIOS, [
        (SRC + "lock/grant_proof.cc", "  for (const Compare& oldest : oldest_) txn.when(oldest);\n", ""),
    ]),
    Mutation("marker_ignores_older_keys", "a reader that a restore has made a waiter commits for the first time", SCENARIOS, [
        (SRC + "lock/grant_proof.cc", ">= marked_->limit", "< 0"),
    ]),
    Mutation("earlier_names_not_confirmed", "a MultiMutex is granted without a name that it lost while it waited", SCENARIOS, [
        (SRC + "lock/claimant.cc", "  if (holds.size() == 1 || BootClock::now() < confirm_after) co_return",
         "  if (!holds.empty() || BootClock::now() < confirm_after) co_return"),
    ]),
    Mutation("only_first_name_watched", "a MultiLock does not report the deletion of its later keys in time", SCENARIOS, [
        (SRC + "lock/ownership.cc", "    watches_.push_back({.key = hold->key(),",
         "    if (watches_.empty()) watches_.push_back({.key = hold->key(),"),
        (SRC + "lock/ownership.cc", "i < keys_.size(); ++i", "i < watches_.size(); ++i"),
    ]),
    # --- Sessions
    Mutation("ttl_counted_from_response", "a session is held after its lease can have expired", SDK, [
        (SRC + "session/session_core.cc", "std::max(deadline_, reply->sent_at + ", "std::max(deadline_, now + "),
    ]),
    Mutation("failed_keepalive_ends_session", "a session is lost before the end of its TTL", SCENARIOS + SDK, [
        (SRC + "session/session_core.cc", "if (!gone) return keep_alive_at(", "if (!gone && false) return keep_alive_at("),
    ]),
    Mutation("keepalive_sent_once", "a session expires although its client can reach a healthy member", SDK, [
        (SRC + "session/session_core.cc", "    if (!gone) return keep_alive_at(now + BootClock::duration(ttl_) / 6);",
         "    if (!gone) return;"),
        (SRC + "session/session_core.cc", "lease_request(method::kLeaseKeepAlive, lease_),",
         "json_request(method::kLeaseKeepAlive, lease_body(lease_), Effect::kOnce),"),
    ]),
    Mutation("no_requeue_after_reopening", "a waiter fails with the lease of a session that reopens", SDK, [
        (SRC + "lock/claimant.cc", "    if (holds || ((*session)->held() && !source->requeues_after(holds.error()))) break;",
         "    break;"),
    ]),
    # --- Queues, counters and barriers
    Mutation("pop_without_grace", "a timeout abandons the deletion of an item", SDK, [
        (SRC + "recipes/queue_pop.cc", "change_once(core_, change, grace.limit())", "change_once(core_, change, limit)"),
    ]),
    Mutation("pop_takes_claimed_item", "a pop does not look for the claim of the first item", SDK, [
        (SRC + "recipes/queue_items.cc", "is_item(order_, first) && first.version == 1", "is_item(order_, first)"),
    ]),
    Mutation("claim_ignores_its_item", "a claim commits although its item was deleted or rewritten", SCENARIOS, [
        (SRC + "lock/fenced_writer.cc", "  if (item_) txn.when(compare::mod_revision(item_->key) == first_.created);\n", ""),
    ]),
    Mutation("claim_takes_rewritten_item", "two consumers that have read the same item both claim it", SDK, [
        (SRC + "recipes/queue_claim.cc", "compare::mod_revision(item.key) == item.mod_revision", "compare::exists(item.key)"),
    ]),
    Mutation("overdue_lock_stays", "the key of a lock outlasts its max_hold", SCENARIOS, [
        (SRC + "lock/held_keys.cc", "  ownership_->gone();\n  finish_release();\n", "  ownership_->gone();\n"),
    ]),
    Mutation("first_add_applied_late", "a late first add recreates a deleted counter", FALLBACK, [
        (SRC + "fallback/receipts.cc", "(change.modified == Revision{}) txn", "(change.modified < Revision{}) txn"),
    ]),
    Mutation("search_outlasts_restore", "a write whose history was restored waits forever", SCENARIOS, [
        (SRC + "fallback/receipts.cc", "++silent_searches == kSilentSearchesMax", "++silent_searches < -kSilentSearchesMax"),
    ]),
    Mutation("push_overwrites_item", "a push that overlaps a restore replaces a restored item", SCENARIOS, [
        (SRC + "recipes/queue.cc",
         'change.when.push_back(compare::create_revision(newest.version != 0 ? key : items).all_with_prefix() == 0);', ""),
    ]),
    Mutation("wait_never_rereads", "a wait hangs if a restore hides the release from its watch", SCENARIOS, [
        (SRC + "watch/changes.cc", "kRereadInterval{1}", "kRereadInterval{60}"),
    ]),
    Mutation("hold_hides_uncertainty", "Barrier::hold reports that nothing happened although it held the barrier", FALLBACK, [
        (SRC + "fallback/fallback_protocol.cc", "done->uncertain ? Outcome::kMayHaveHappened : Outcome::kNothingHappened",
         "Outcome::kNothingHappened"),
    ]),
    Mutation("enter_misses_its_round", "enter waits forever if its round opens before its retry", FALLBACK, [
        (SRC + "recipes/barrier_entry.cc", "  if (is_inside(*state)) co_return state->opened;\n  if (before + 1", "  if (before + 1"),
    ]),
    Mutation("rounds_mix", "a participant of the next round counts those of the last", SDK, [
        (SRC + "recipes/barrier_entry.cc", "compare::missing(own_.key()), compare::mod_revision(ready_) == ended)",
         "compare::missing(own_.key()), compare::mod_revision(ready_) > number(ended) - 1)"),
    ]),
    Mutation("release_spares_restored_key", "a release that overlaps a restore leaves the barrier held", SCENARIOS, [
        (SRC + "recipes/barrier.cc", "create_revision > created) break;", "create_revision != created) break;"),
    ]),
    Mutation("add_overwrites_restored_value", "an add is based on a value from before a restore", SCENARIOS, [
        (SRC + "recipes/counter.cc", "    if (exists) change.when.push_back(compare::value(name) == now->kvs.front().value);\n", ""),
    ]),
    Mutation("enter_applied_late", "a late copy of enter joins the next round", FALLBACK, [
        (SRC + "fallback/fallback_protocol.cc", "marked.when(compare::version(marker->key) == marker->version)",
         "marked.when(compare::version(marker->key) > marker->version - 1)"),
    ]),
    # --- Watches and calls
    Mutation("gap_after_stream_switch", "a compaction during a change of streams repeats events", SDK, [
        (SRC + "watch/watch_core.cc", "    if (next_ > revision) return leave_streams(after);\n", ""),
    ]),
    Mutation("write_overtakes_watch", "a new watch misses a write of its own client", SDK, [
        (SRC + "watch/watch.cc", "if (!has_start) WatchReader", "if (has_start) WatchReader"),
    ]),
    Mutation("events_before_reset", "a watch delivers events of a restored history before its gap", SCENARIOS, [
        (SRC + "watch/watch_core.cc", "notification.\n  on_reset(core_->history().last_reset());\n", "notification.\n"),
    ]),
    Mutation("large_message_ends_stream", "a message above the size limit ends unrelated watches", SDK, [
        (SRC + "watch/stream_reader.cc",
         "  if (const auto watch = watch_of((*head)[\"result\"][\"watch_id\"].integer())) watch->on_oversized(id_);",
         "  refuse_all({.code = Code::kInternal, .outcome = Outcome::kNeverWorks, .message = \"a message is too large\"});"),
    ]),
    Mutation("timeout_blames_member", "a caller's deadline marks a healthy member as failed", SDK, [
        (SRC + "client/calls/pending_call.cc", "core_.connection().unanswered(attempt.endpoint, attempt.started_at);",
         "core_.endpoints().bad(attempt.endpoint, \"timed out\", attempt.started_at);"),
    ]),
    Mutation("refused_copy_is_final", "without retry budget, a read on a silent connection is never repeated", SCENARIOS, [
        (SRC + "client/calls/retry_machine.cc", "overdue = now >= silent_since_ + policy_.overdue_after;", "overdue = false;"),
    ]),
    Mutation("handshake_is_final", "a write waits for a stalled handshake until its deadline", SCENARIOS, [
        (SRC + "client/calls/retry_machine.cc", "actions.abort = Actions::Abort::kIfUnsent;", ""),
    ]),
    Mutation("login_has_no_copy", "all calls wait for a login that was lost", SDK, [
        (SRC + "client/calls/retry_policy.cc", "std::min(2 * usual_delay, std::max<Duration>(timeout / 2, kReadDelayMin))",
         "kLoginMax"),
    ]),
    Mutation("no_free_copies", "without retry budget, a write with a lost response ends with an unknown outcome", SCENARIOS, [
        (SRC + "client/calls/retry_policy.cc", "policy.free_copies = 2;", "policy.free_copies = 0;"),
    ]),
    Mutation("silent_write_never_ends", "a write without a timeout waits forever on a dead connection", SCENARIOS, [
        (SRC + "client/calls/retry_policy.cc", "policy.silence_max = kSilenceMax + upload;", "(void)kSilenceMax;"),
    ]),
    Mutation("revocation_pauses_long", "a session that ends in an outage keeps its keys for seconds after it", SCENARIOS, [
        (SRC + "client/calls/retry_policy.cc", ".pause_max = call.pause_max};", ".pause_max = std::chrono::seconds(2)};"),
    ]),
    Mutation("silent_member_not_probed", "a write that is sent once waits out its timeout on a frozen member", SCENARIOS, [
        (SRC + "client/calls/retry_machine.cc", "actions.probe = others != 0;", ""),
    ]),
    # --- Exactly-once writes
    Mutation("abandoned_list_not_sent", "an abandoned write is applied after a later one", SCENARIOS + SDK, [
        (SRC + "client/identity/identity.cc", "      numbers.abandoned[ticket.sequence] = ++numbers.abandonments;",
         "      ++numbers.abandonments;"),
    ]),
    Mutation("floor_passes_open_number", "a write bars an earlier one that is still in flight", SDK + SCENARIOS, [
        (SRC + "client/identity/identity.cc", "std::min(numbers_.floor, sequence)", "sequence"),
    ]),
    Mutation("forgotten_write_resent", "a write of an evicted client is applied twice", SDK + SCENARIOS, [
        (SRC + "client/identity/once_call.cc", "(is_uncertain(error) && request_.effect == Effect::kOnce) || ", ""),
    ]),
    Mutation("reads_do_not_settle", "a late hold is applied after the release", SCENARIOS + SDK, [
        (SRC + "client/identity/settle.cc", "  if (!ticket) co_return Status();",
         "  if (!ticket || policy.purpose == Purpose::kRecipe) co_return Status();"),
    ]),
    Mutation("refusal_hides_lost_response", "an applied write whose repeat is refused reports that nothing happened",
             SCENARIOS + SDK, [
        (SRC + "client/identity/once_call.cc", "  bool asks = is_uncertain(error) && !is_final();",
         ("  if (error.code == Code::kPermissionDenied) mark_not_applied(error);\n"
          "  bool asks = is_uncertain(error) && !is_final();")),
    ]),
    Mutation("rebuild_reads_wrong_revision", "a rebuilt response has the new values as the previous ones", SDK + SCENARIOS, [
        (SRC + "client/identity/rebuild.cc", "outcome.result) ? 1 : 0)};", "outcome.result) ? 0 : 0)};"),
    ]),
    Mutation("direct_change_is_repeatable", "an add or pop of an evicted client takes its own write for another's", SDK, [
        (SRC + "lock/direct_protocol.cc", "txn, Effect::kOnce, limit", "txn, Effect::kIdempotent, limit"),
    ]),
    # --- Discovery
    Mutation("sync_ignores_deletions", "a view still has a deleted key after sync", SCENARIOS, [
        (SRC + "watch/follower.cc", "  if (summary.count != delivered_.keys) return false;\n", ""),
    ]),
    Mutation("stray_record_stays", "a late request revives a deregistered instance", SCENARIOS, [
        (SRC + "discovery/stray_record_guard.cc", "  if (!record || record->start != start_) return;",
         "  if (!record || !start_.empty()) return;"),
    ]),
    Mutation("drain_forgets_former_lease", "drain succeeds while the record remains under a lost lease", FALLBACK, [
        (SRC + "keeper/key_keeper.cc", "      if (entry->former_leases.empty()) end_entry(", "      end_entry("),
    ]),
    # --- Configuration layers
    Mutation("denied_layer_is_empty", "a snapshot omits a layer that the user may not read", SDK, [
        (SRC + "config/layer_follower.cc", "    if (has_live) continue;\n",
         ("    if (has_live) continue;\n"
          "    if (ConfigView rest = view(); !rest.layers.empty()) {\n"
          "      rest.layers[i].live.clear();\n      set_view(std::move(rest));\n      hooks_.on_view();\n    }\n")),
    ]),
    Mutation("layers_read_separately", "a snapshot has a part of a transaction over two layers", SDK, [
        (SRC + "config/layer_follower.cc", "    if (states[i]) seen.state = state_in(layer, *range++);\n",
         ("    const RangeOptions alone{.key = layer.prefix, .prefix = true};\n"
          "    const auto later = co_await read_range(*core_, alone, read_limit(), Purpose::kRefresh);\n"
          "    if (number != listings_ || ended_.stop_requested()) co_return;\n"
          "    if (later && i == 0) seen.live = ConfigValues::of(layer.prefix, *later).values;\n"
          "    if (states[i]) seen.state = state_in(layer, *range++);\n")),
    ]),
    Mutation("lost_layer_is_empty", "a snapshot omits an inherited layer that was deleted or lost", SDK, [
        (SRC + "config/last_good_config.cc", "  if (hooks_.allow_empty || has_keys", "  if (layer + 1 < layers_.size() || has_keys"),
    ]),
    Mutation("canaries_are_not_added_singly", "two bad canaries keep a good one from running", SDK, [
        (SRC + "config/canary_search.cc", "if (!candidates[i] || chosen[i] ||", "if (!active[i] || chosen[i] ||"),
    ]),
    # --- Picks and expiry protection
    Mutation("zone_outranks_known_health", "an expired instance in the caller's zone is preferred to a live one", PICKS, [
        (SRC + "discovery/picker.cc", "(instance.standby ? 4 : 0)", "(instance.standby ? 1 : 0)"),
    ]),
    Mutation("standby_outlasts_filter", "a filtered snapshot has no usable instance, although picks succeed", PICKS, [
        (SRC + "discovery/discovery_core.cc", "  mark_standby(list->instances);\n", ""),
    ]),
    Mutation("protection_needs_an_event", "a protected instance stays listed until another record changes", PICKS, [
        (SRC + "discovery/registry_feed.cc", "  set_timer(publication.next);", "  set_timer(kNever);"),
    ]),
    Mutation("deregistration_is_protected", "instances that deregister together stay listed", PICKS, [
        (SRC + "discovery/instance_table.cc", ").draining) return;", ").draining && !record.leased) return;"),
    ]),
]
