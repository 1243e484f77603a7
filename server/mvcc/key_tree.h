// A B+tree of entries in key order. Each node records how many keys below it are alive and the last revision that
// created or deleted one, so a count at a revision descends only into subtrees where that happened later. Overwriting a
// live key changes neither figure and does not touch the tree.
//
// Nodes allocate only the slots they use, so an entry takes about 10 bytes in any insertion order. The tree does not
// own the entries and is not synchronized: it belongs to KeyIndex and its lock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"

namespace mvcc {

// One traversal of the keys in [from, to). It pauses between two nodes once it has used up its budget.
struct TreeScan {
  std::string_view from;
  std::optional<std::string_view> to;  // none: no upper bound
  bool descending = false;
  int64_t budget = INT64_MAX;              // entries and nodes to look at
  std::optional<std::string> resume = {};  // set by a pause: the next `from`, or the next `to` if descending
};

// Entry has key(), alive() and head().revision().
template <class Entry, size_t kLeafMax = 128, size_t kFanOutMax = 64>
class KeyTree {
 public:
  int64_t live() const { return root_.live; }

  // Replaces the content. The keys are distinct and ascending.
  void assign(std::span<Entry* const> sorted) {
    std::vector<Node> level;
    level.reserve(sorted.size() / kLeafMax + 1);
    for (size_t at = 0; at < sorted.size(); at += kLeafMax) {
      const auto entries = sorted.subspan(at, std::min(kLeafMax, sorted.size() - at));
      Node& leaf = level.emplace_back();
      if (at > 0) leaf.low = separator(*sorted[at - 1], *sorted[at]);
      leaf.entries.assign(entries.begin(), entries.end());
      for (const Entry* entry : entries) note(leaf, entry->alive() ? 1 : 0, entry->head().revision());
    }
    while (level.size() > 1) level = parents_of(std::move(level));
    root_ = level.empty() ? Node() : std::move(level.front());
  }

  // Adds a live entry whose key is not in the tree.
  void insert(Entry* entry) {
    insert(root_, entry);
    if (!overfull(root_)) return;
    Node parent;
    note(parent, root_.live, root_.changed);
    parent.children.push_back(std::move(root_));
    split(parent, 0);
    root_ = std::move(parent);
  }

  // Records that the entry was just deleted or became alive again.
  void toggled(const Entry& entry) {
    for (Node* node = &root_;; node = &node->children[child_for(*node, entry.key())]) {
      note(*node, entry.alive() ? 1 : -1, entry.head().revision());
      if (node->children.empty()) return;
    }
  }

  void erase(const Entry* entry) {
    erase(root_, entry);
    while (root_.children.size() == 1) {
      Node child = std::move(root_.children.front());
      root_ = std::move(child);
    }
  }

  // Calls visit(entry) until it returns false. Before that, skip(live, changed) is offered each subtree that lies
  // wholly within the range, and returns true to pass over it. From revision `changed` on, `live` keys of it are alive.
  template <class Skip, class Visit>
  void scan(TreeScan* scan, Skip&& skip, Visit&& visit) const {
    scan_node(root_, true, scan->to.has_value(), *scan, skip, visit);
  }

 private:
  static constexpr size_t kLeafGrowth = 8;  // slots

  struct Node {
    std::string low;  // above all keys of the previous sibling, and at most this node's first; unused in a first child
    int64_t live = 0;
    int64_t changed = 0;          // an upper bound: a rollback, a split or an erasure does not lower it
    std::vector<Node> children;   // empty in a leaf
    std::vector<Entry*> entries;  // of a leaf
  };

  static size_t size_of(const Node& node) { return node.children.size() + node.entries.size(); }
  static size_t size_max_of(const Node& node) { return node.children.empty() ? kLeafMax : kFanOutMax; }
  static bool overfull(const Node& node) { return size_of(node) > size_max_of(node); }
  static void note(Node& node, int64_t live, int64_t revision) {
    node.live += live;
    node.changed = std::max(node.changed, revision);
  }

  // The shortest string in (before, after].
  static std::string separator(const Entry& before, const Entry& after) {
    const std::string_view key = after.key();
    return {key.begin(), std::ranges::mismatch(key, before.key()).in1 + 1};
  }

  static size_t child_for(const Node& node, std::string_view key) {
    const auto above = std::partition_point(node.children.begin() + 1, node.children.end(),
                                            [key](const Node& child) { return std::string_view(child.low) <= key; });
    return static_cast<size_t>(above - node.children.begin()) - 1;
  }

  // The position of the first entry at or above `key`.
  static ptrdiff_t slot_for(const Node& leaf, std::string_view key) {
    return std::ranges::partition_point(leaf.entries, [key](const Entry* entry) { return entry->key() < key; }) -
           leaf.entries.begin();
  }

  // Appends the elements from position `first` on to `to`, and leaves both vectors without spare capacity.
  template <class T>
  static void move_tail(std::vector<T>& from, size_t first, std::vector<T>& to) {
    const auto tail = from.begin() + static_cast<ptrdiff_t>(first);
    to.reserve(to.size() + from.size() - first);
    std::move(tail, from.end(), std::back_inserter(to));
    from.erase(tail, from.end());
    from.shrink_to_fit();
  }

  static std::vector<Node> parents_of(std::vector<Node> level) {
    std::vector<Node> parents((level.size() + kFanOutMax - 1) / kFanOutMax);
    for (size_t at = 0; at < level.size(); ++at) {
      Node& parent = parents[at / kFanOutMax];
      if (parent.children.empty()) parent.low = level[at].low;
      note(parent, level[at].live, level[at].changed);
      parent.children.push_back(std::move(level[at]));
    }
    return parents;
  }

  static void insert(Node& node, Entry* entry) {
    note(node, 1, entry->head().revision());
    if (node.children.empty()) {
      const ptrdiff_t at = slot_for(node, entry->key());
      if (node.entries.size() == node.entries.capacity()) node.entries.reserve(node.entries.size() + kLeafGrowth);
      node.entries.insert(node.entries.begin() + at, entry);
      return;
    }
    const size_t at = child_for(node, entry->key());
    insert(node.children[at], entry);
    if (overfull(node.children[at])) split(node, at);
  }

  static void split(Node& parent, size_t at) {
    Node& left = parent.children[at];
    Node right;
    if (left.children.empty()) {
      move_tail(left.entries, left.entries.size() / 2, right.entries);
      right.low = separator(*left.entries.back(), *right.entries.front());
      note(right, std::ranges::count_if(right.entries, &Entry::alive), left.changed);
    } else {
      move_tail(left.children, left.children.size() / 2, right.children);
      right.low = right.children.front().low;
      for (const Node& child : right.children) note(right, child.live, child.changed);
    }
    left.live -= right.live;
    parent.children.reserve(parent.children.size() + 1);
    parent.children.insert(parent.children.begin() + static_cast<ptrdiff_t>(at) + 1, std::move(right));
  }

  static void erase(Node& node, const Entry* entry) {
    if (entry->alive()) --node.live;
    if (node.children.empty()) {
      const auto at = std::ranges::find(node.entries, entry);
      CHECK(at != node.entries.end(), entry->key());
      node.entries.erase(at);
      if (node.entries.capacity() > node.entries.size() + 2 * kLeafGrowth) node.entries.shrink_to_fit();
      return;
    }
    const size_t at = child_for(node, entry->key());
    erase(node.children[at], entry);
    if (size_of(node.children[at]) == 0) {
      node.children.erase(node.children.begin() + static_cast<ptrdiff_t>(at));
      return;
    }
    if (at + 1 < node.children.size()) merge_if_sparse(node, at);
    if (at > 0) merge_if_sparse(node, at - 1);
  }

  // Joins a child and the next one if the result is at most half full.
  static void merge_if_sparse(Node& parent, size_t at) {
    Node& left = parent.children[at];
    Node& right = parent.children[at + 1];
    if (size_of(left) + size_of(right) > size_max_of(left) / 2) return;
    if (!right.children.empty()) right.children.front().low = std::move(right.low);
    move_tail(right.children, 0, left.children);
    move_tail(right.entries, 0, left.entries);
    note(left, right.live, right.changed);
    parent.children.erase(parent.children.begin() + static_cast<ptrdiff_t>(at) + 1);
    parent.children.shrink_to_fit();
  }

  // `has_from`, `has_to`: that end of the range may lie within the node. False: the scan has ended or paused.
  template <class Skip, class Visit>
  static bool scan_node(const Node& node, bool has_from, bool has_to, TreeScan& scan, Skip& skip, Visit& visit) {
    --scan.budget;
    if (!has_from && !has_to && skip(node.live, node.changed)) return true;
    const std::string_view to = scan.to.value_or(std::string_view());
    if (node.children.empty()) {
      const ptrdiff_t begin = has_from ? slot_for(node, scan.from) : 0;
      const ptrdiff_t end = has_to ? slot_for(node, to) : std::ssize(node.entries);
      for (ptrdiff_t i = begin; i < end; ++i, --scan.budget) {
        if (!visit(*node.entries[static_cast<size_t>(scan.descending ? begin + end - 1 - i : i)])) return false;
      }
      return true;
    }
    const size_t first = has_from ? child_for(node, scan.from) : 0;
    const size_t last = has_to ? child_for(node, to) : node.children.size() - 1;
    for (size_t i = first; i <= last; ++i) {
      const size_t at = scan.descending ? first + last - i : i;
      if (i > first && scan.budget <= 0) {
        const std::string& boundary = node.children[scan.descending ? at + 1 : at].low;
        if (!scan.descending || scan.to != boundary) {  // a pause at the starting point would make no progress
          scan.resume = boundary;
          return false;
        }
      }
      if (!scan_node(node.children[at], has_from && at == first, has_to && at == last, scan, skip, visit)) return false;
    }
    return true;
  }

  Node root_;
};

}  // namespace mvcc
