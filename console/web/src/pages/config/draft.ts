import type { ConfigChange, ConfigEdit, ConfigStatus, ConfigValue } from "../../api/types";
import type { ConfigDraft } from "../../state/drafts";

export function emptyDraft({ revision, values }: ConfigStatus): ConfigDraft {
  return { basedOn: revision, base: values, edits: new Map(), message: "" };
}

/** Drops the edits that change nothing. Returns undefined if none are left. */
function pruned(draft: ConfigDraft): ConfigDraft | undefined {
  const base = new Map(draft.base.map(({ name, text }) => [name, text]));
  const edits = [...draft.edits].filter(([name, text]) => (text === null ? base.has(name) : base.get(name) !== text));
  return edits.length ? { ...draft, edits: new Map(edits) } : undefined;
}

/** Null removes the value, and undefined reverts it. */
export function withEdit(draft: ConfigDraft, name: string, text: string | null | undefined): ConfigDraft | undefined {
  const edits = new Map(draft.edits);
  if (text === undefined) edits.delete(name);
  else edits.set(name, text);
  return pruned({ ...draft, edits });
}

export function rebased(draft: ConfigDraft, { revision, values }: ConfigStatus): ConfigDraft | undefined {
  return pruned({ ...draft, basedOn: revision, base: values });
}

export function requestOf(prefix: string, { basedOn, base, edits }: ConfigDraft): ConfigEdit {
  const entries = [...edits];
  return {
    prefix,
    based_on: basedOn,
    key_count: base.length,
    set: Object.fromEntries(entries.flatMap(([name, text]) => (text === null ? [] : [[name, text]]))),
    remove: entries.flatMap(([name, text]) => (text === null ? [name] : [])),
  };
}

export interface DraftValue {
  name: string;
  text: string | null;
  change?: ConfigChange["kind"];
}

/** Includes removed values, with their old text. */
export function valuesOf({ base, edits }: ConfigDraft): DraftValue[] {
  const values = new Map<string, DraftValue>(base.map((value) => [value.name, value]));
  for (const [name, text] of edits) {
    const old = values.get(name);
    if (text === null) values.set(name, { name, text: old?.text ?? null, change: "removed" });
    else values.set(name, { name, text, change: old ? "changed" : "added" });
  }
  return [...values.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function changesBetween(before: ConfigValue[], after: ConfigValue[]): ConfigChange[] {
  const old = new Map(before.map((value) => [value.name, value]));
  const changes: ConfigChange[] = [];
  for (const { name, text, bytes } of after) {
    const was = old.get(name);
    old.delete(name);
    if (was?.text === text && was.bytes === bytes) continue;
    changes.push({ name, kind: was ? "changed" : "added", before: was?.text ?? null, after: text });
  }
  for (const { name, text } of old.values()) changes.push({ name, kind: "removed", before: text, after: null });
  return changes;
}
