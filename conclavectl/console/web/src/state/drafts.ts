// Unsaved edits are kept in memory, outside the pages, so that they survive navigation and a new login.
import type { ConfigSchema, ConfigValue, Content, KeyVersion } from "../api/types";
import { Store, useStore } from "./store";

export interface ConfigDraft {
  basedOn: number;
  base: ConfigValue[];
  /** The new content by name. Null removes the value. */
  edits: ReadonlyMap<string, Content | null>;
  message: string;
}

export interface SchemaDraft {
  base: ConfigSchema | null;
  document: string;
  text: string;
}

export interface KeyDraft {
  /** Null creates the key. */
  base: KeyVersion | null;
  encoding: "text" | "hex";
  text: string;
}

type Drafts<T> = Store<ReadonlyMap<string, T>>;

/** By prefix. */
export const configDrafts: Drafts<ConfigDraft> = new Store<ReadonlyMap<string, ConfigDraft>>(new Map());
export const schemaDrafts: Drafts<SchemaDraft> = new Store<ReadonlyMap<string, SchemaDraft>>(new Map());
/** By encoded key. */
export const keyDrafts: Drafts<KeyDraft> = new Store<ReadonlyMap<string, KeyDraft>>(new Map());

export function setDraft<T>(drafts: Drafts<T>, id: string, draft: T | undefined): void {
  const next = new Map(drafts.value);
  if (draft === undefined) next.delete(id);
  else next.set(id, draft);
  drafts.set(next);
}

export function useDraft<T>(drafts: Drafts<T>, id: string): [T | undefined, (draft: T | undefined) => void] {
  return [useStore(drafts).get(id), (draft) => setDraft(drafts, id, draft)];
}

export function hasDrafts(): boolean {
  return configDrafts.value.size + schemaDrafts.value.size + keyDrafts.value.size > 0;
}

export function discardAllDrafts(): void {
  configDrafts.set(new Map());
  schemaDrafts.set(new Map());
  keyDrafts.set(new Map());
}

export function warnAboutDraftsOnUnload(): void {
  addEventListener("beforeunload", (event) => {
    if (hasDrafts()) event.preventDefault();
  });
}
