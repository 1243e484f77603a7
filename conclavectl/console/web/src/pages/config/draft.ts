import type { ConfigBase, ConfigChange, ConfigEdit, ConfigStatus, ConfigValue, Content } from "../../api/types";
import type { Versions } from "../../editor/merge";
import type { ConfigDraft } from "../../state/drafts";
import { contentOfValue, sameContent } from "../../text/content";

/** The limit of a release, and of a schema. */
export const MAX_CONFIG_BYTES = 512 << 10;

export function baseOf({ prefix, revision, values }: ConfigStatus): ConfigBase {
  return { prefix, based_on: revision, key_count: values.length };
}

function contentIn(values: ConfigValue[], name: string): Content | null {
  const found = values.find((value) => value.name === name);
  return found ? contentOfValue(found) : null;
}

export function emptyDraft({ revision, values }: ConfigStatus): ConfigDraft {
  return { basedOn: revision, base: values, edits: new Map(), message: "" };
}

/** Drops the edits that change nothing. Returns undefined if none are left. */
function pruned(draft: ConfigDraft): ConfigDraft | undefined {
  const edits = [...draft.edits].filter(([name, content]) => !sameContent(contentIn(draft.base, name), content));
  return edits.length ? { ...draft, edits: new Map(edits) } : undefined;
}

/** Null removes the value, and undefined reverts it. */
export function withEdit(
  draft: ConfigDraft,
  name: string,
  content: Content | null | undefined,
): ConfigDraft | undefined {
  const edits = new Map(draft.edits);
  if (content === undefined) edits.delete(name);
  else edits.set(name, content);
  return pruned({ ...draft, edits });
}

export function versionsOf({ base, edits }: ConfigDraft, { values }: ConfigStatus): [string, Versions][] {
  return [...edits].map(([name, mine]) => [
    name,
    { base: contentIn(base, name), mine, theirs: contentIn(values, name) },
  ]);
}

export function rebased(
  draft: ConfigDraft,
  { revision, values }: ConfigStatus,
  merged: ConfigDraft["edits"],
): ConfigDraft | undefined {
  return pruned({ ...draft, basedOn: revision, base: values, edits: merged });
}

export function requestOf(prefix: string, { basedOn, base, edits }: ConfigDraft, skipSyntax: boolean): ConfigEdit {
  const entries = [...edits];
  return {
    prefix,
    based_on: basedOn,
    key_count: base.length,
    skip_syntax: skipSyntax,
    set: Object.fromEntries(entries.flatMap(([name, content]) => (content === null ? [] : [[name, content]]))),
    remove: entries.flatMap(([name, content]) => (content === null ? [name] : [])),
  };
}

export interface DraftValue {
  name: string;
  content: Content;
  change?: ConfigChange["kind"];
}

/** Includes removed values, with their old content. */
export function valuesOf({ base, edits }: ConfigDraft): DraftValue[] {
  const values = new Map<string, DraftValue>(
    base.map((value) => [value.name, { name: value.name, content: contentOfValue(value) }]),
  );
  for (const [name, content] of edits) {
    const old = values.get(name);
    if (content === null) values.set(name, { name, content: old?.content ?? "", change: "removed" });
    else values.set(name, { name, content, change: old ? "changed" : "added" });
  }
  return [...values.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function changesBetween(before: ConfigValue[], after: ConfigValue[]): ConfigChange[] {
  const old = new Map(before.map((value) => [value.name, value]));
  const changes: ConfigChange[] = [];
  for (const { name, text, base64, encrypted = false } of after) {
    const was = old.get(name);
    old.delete(name);
    if (was?.text === text && was.base64 === base64) continue;
    const kind = was ? "changed" : "added";
    changes.push({ name, kind, before: was?.text ?? null, after: text, encrypted: was?.encrypted || encrypted });
  }
  for (const { name, text, encrypted = false } of old.values())
    changes.push({ name, kind: "removed", before: text, after: null, encrypted });
  return changes;
}
